// docs/reference/configuration.md: configuration keys and environment variables.
// Keys for batch jobs come from the source; the others are in settings.ts and are checked against it.
import type { DeclarationReflection } from "typedoc";
import { readSource, type SourceFile } from "../code-rules/repository.js";
import { type Context, linkTo } from "./api-entry.js";
import type { Api } from "./api-model.js";
import { code, fenced, type Page, pageText, table } from "./markdown.js";
import { matches } from "./product-source.js";
import * as listed from "./settings.js";

const jobFile = "packages/jobqueue/src/options/resolve-job.ts";
const scheduler = "distributed.scheduler.";
const comm = "distributed.comm.";
const jobqueue = "jobqueue.<system>.";

const found = (prefix: string, text: string, pattern: RegExp): string[] =>
  matches(text, pattern).map((key) => `${prefix}${key}`);

/** Files that compute the keys that they read, and how to find those keys in their text. */
const computedKeys: Readonly<Record<string, (text: string) => string[]>> = {
  "packages/futures/src/clusters/target.ts": (text) =>
    found(`${comm}tls.`, text, /\bsetting\("(.+?)"\)/g),
  "packages/credentials/src/access.ts": (text) =>
    matches(text, /const encryptionSetting = "(.+?)"/g),
  "packages/scheduler/src/configured-settings.ts": (text) => [
    ...found(scheduler, text, /\.\.\.set\(\s*"(.+?)"/g),
    ...found(scheduler, matches(text, /const supportedSettings = ([^;]+)/g).join(), /"(.+?)"/g),
    ...found(`${comm}tls.`, text, /\bpath\("(.+?)"\)/g),
  ],
  "packages/jobqueue/src/options/scheduler-settings.ts": (text) =>
    found(jobqueue, text, /\bfind\("(scheduler-options\..+?)"\)/g),
  // Its keys are listed straight from the source.
  [jobFile]: () => [],
};

const reading = /[cC]onfig(?:\(\))?\.(?:get\w*|has)(?:<.*?>)?\(\s*("[^"]+"|.)/g;

function keyProblems(sources: readonly SourceFile[], described: readonly string[]): string[] {
  const problems: string[] = [];
  const read = new Set<string>();
  for (const { path, text } of sources) {
    if (path.startsWith("packages/config/")) continue;
    const keys = matches(withoutComments(text), reading);
    const literal = keys.filter((key) => key.startsWith('"')).map((key) => key.slice(1, -1));
    const computed = computedKeys[path]?.(text);
    if (literal.length < keys.length && computed === undefined) {
      problems.push(`${path} computes configuration keys: enter it in configuration-page.ts`);
    }
    for (const key of [...literal, ...(computed ?? [])]) read.add(key);
  }
  // The keys of a batch system are described once for all systems.
  const general = [...read].filter((key) => !key.startsWith("jobqueue.slurm."));
  return [...problems, ...differences(general, described)];
}

function variableProblems(sources: readonly SourceFile[], described: readonly string[]): string[] {
  const inPython = ["python/src/acme_js/_node.py", "python/hatch_build.py"];
  // The exemptions have patterns, which are no names.
  const users = sources.filter(({ path }) => !path.includes("/exemptions/"));
  const all = [...users, ...inPython.map((path) => readSource(path))];
  const text = all.map((source) => withoutComments(source.text)).join("\n");
  const ours = matches(text, /\b(ACME_[A-Z\d]\w*)/g).filter(
    (name) => !name.includes("__") && !listed.notForUsers.test(name),
  );
  const others = described.filter((name) => new RegExp(`\\b${name}\\b`).test(text));
  return differences([...new Set([...ours, ...others])], described);
}

const withoutComments = (text: string): string => text.replace(/^\s*(?:\/\/|\/?\*).*$/gm, "");

const differences = (used: readonly string[], described: readonly string[]): string[] => [
  ...used.filter((one) => !described.includes(one)).map((one) => `${one} is not in settings.ts`),
  ...described.filter((one) => !used.includes(one)).map((one) => `${one} is no longer used`),
];

function jobRows(text: string, { project }: Api): string[][] {
  const options = (project.getChildByName("JobOptions") as DeclarationReflection).children ?? [];
  const [settings = ""] = matches(text, /const jobSettings\b.*= \{\n([\s\S]*?)\n\};/g);
  return options.map((option) => {
    const [list = ""] = matches(settings, new RegExp(`^ {2}${option.name}: \\[([^\\]]+)`, "gm"));
    const keys = matches(list, /"(.+?)"/g).map(code);
    return [keys.join(", "), code(option.name)];
  });
}

const isIrregular = ([keys, option = ""]: readonly string[]): boolean =>
  keys !== option.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);

const sourcesOfSettings = `acme reads Dask's configuration files and variables, and its own in the same format.
An option in code or on the command line overrides them all. From lowest to highest precedence:

1. \`/etc/dask\`, \`etc/dask\` in the active conda or virtual environment, \`~/.config/dask\`, \`$DASK_CONFIG\`
2. \`/etc/acme\`, \`etc/acme\` in that environment, \`~/.config/acme\`, \`$ACME_CONFIG\`
3. \`DASK_…\` variables
4. \`ACME_…\` variables

In a folder, every \`.yaml\`, \`.yml\` and \`.json\` file is read, in the order of their names.`;

const example = `# ~/.config/acme/cluster.yaml
jobqueue:
  slurm:
    queue: short
    memory: 8 GB`;

const asVariables = `In a variable, \`__\` separates the levels: \`ACME_JOBQUEUE__SLURM__QUEUE=short\`.
In keys, \`-\` and \`_\` are the same.
Sizes are bytes or have a unit (\`4 GiB\`); durations are seconds or have a unit (\`2min\`).`;

export function configurationPage(
  sources: readonly SourceFile[],
  api: Api,
  context: Context,
): Page {
  const keys: string[] = [];
  const names: string[] = [];
  const settings = (prefix: string, list: typeof listed.clientSettings) => {
    keys.push(...list.map(([key]) => `${prefix}${key}`));
    const rows = list.map(([key, ...rest]) => [code(`${prefix}${key}`), ...rest]);
    return table(["Key", "Default", "Meaning"], rows);
  };
  const variables = (list: typeof listed.readVariables) => {
    names.push(...list.map(([name]) => name));
    const rows = list.map(([name, meaning]) => [code(name), meaning]);
    return table(["Variable", "Meaning"], rows);
  };
  const textOf = (path: string) => sources.find((source) => source.path === path)?.text ?? "";
  const jobs = jobRows(textOf(jobFile), api);
  const drivers = textOf("packages/jobqueue/src/drivers/driver.ts");
  const systems = matches(matches(drivers, /type BatchSystem =([^;]+)/g).join(), /"(\w+)"/g);
  const text = pageText("e2e/src/reference/settings.ts and the type JobOptions", [
    "# Configuration",
    sourcesOfSettings,
    fenced("yaml", example),
    asVariables,
    "## Batch jobs",
    `These keys go below \`jobqueue.<system>\`, where the system is one of ` +
      `${systems.map(code).join(", ")}. ` +
      `They are the defaults for ${linkTo("JobOptions", context)}, which explains them. ` +
      "A key is the option's name with dashes, such as `log-directory` for `logDirectory`, except for those below. " +
      "Of two keys in a row, the first that is set is used.",
    table(["Key", "Option"], jobs.filter(isIrregular)),
    "These say where the scheduler of such a cluster listens:",
    settings(jobqueue, listed.listenSettings),
    "## Clients",
    settings("", listed.clientSettings),
    "## Encryption",
    settings(comm, listed.connectionSettings),
    "## Scheduler",
    settings(scheduler, listed.schedulerSettings),
    "Other keys below `distributed.scheduler` have no effect. At startup the scheduler warns about " +
      "those that differ from Dask's defaults.",
    "## Environment variables",
    variables(listed.readVariables),
    "### Set for each call of a Python function",
    variables(listed.callVariables),
    "### Set for the command of `--then`",
    variables(listed.thenVariables),
  ]);
  const keyless = jobs.filter(([key]) => key === "").map(([, option]) => `${option} has no key`);
  const problems = [...keyless, ...keyProblems(sources, keys), ...variableProblems(sources, names)];
  return { text, problems };
}
