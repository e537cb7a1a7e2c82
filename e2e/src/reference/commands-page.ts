// docs/reference/commands.md: the real --help of every command, with subcommands found in that help.
// Runs the built programs, so the page cannot differ from what users see.
import { join } from "node:path";
import { longFlag, mapOptions } from "@acme/runtime/text";
import { execa } from "execa";
import { repositoryRoot } from "../code-rules/repository.js";
import { anchorOf, code, fenced, type Page, pageText } from "./markdown.js";
import { matches } from "./product-source.js";

const programs: Readonly<Record<string, string>> = {
  acme: "packages/acme/bin/acme.js",
  "acme-scheduler": "packages/scheduler/bin/acme-scheduler.js",
  "acme-worker": "packages/worker/bin/acme-worker.js",
};

interface Help {
  readonly name: string;
  readonly text: string;
}

/** The help of a command, followed by those of its subcommands. */
async function helpsOf(name: string): Promise<Help[]> {
  const [program = "", ...words] = name.split(" ");
  const path = join(repositoryRoot, programs[program] as string);
  const env = { NO_COLOR: "1", FORCE_COLOR: undefined };
  const { stdout: text } = await execa(process.execPath, [path, ...words, "--help"], { env });
  const below = await Promise.all(
    subcommandsIn(name, text).map((one) => helpsOf(`${name} ${one}`)),
  );
  return [{ name, text }, ...below.flat()];
}

/** Those in commander's lists, whatever their titles, and those with a usage line of their own. */
function subcommandsIn(name: string, help: string): string[] {
  const lists = help
    .split(/\n\n+/)
    .filter((block) => /^(?!Arguments|Usage|Example|Exit|Environment)\S.*:\n/.test(block));
  const listed = /^Usage:.*\[command\]/.test(help)
    ? matches(lists.join("\n"), /^ {2}([a-z][\w-]*)(?: [[<]| {2})/gm)
    : [];
  const [usage = ""] = help.split("\n\n");
  const apart = matches(usage, new RegExp(`^ +${name} ([a-z][\\w-]*)`, "gm"));
  return [...listed, ...apart].filter((one) => one !== "help");
}

/** The first sentence of the paragraph below the usage. */
function purposeOf({ text }: Help): string {
  const [, paragraph = ""] = text.split("\n\n");
  return /:\n {2}/.test(paragraph) ? "" : (paragraph.split(/(?<=\.)\s/)[0] as string);
}

/** An option with the lines of its description. */
const optionEntry = /^ {2}(?:-\w, )?(--[\w-]+)\S*(?: [[<]\S+)? {2,}\S.*\n(?: {6,}\S.*\n)*/gm;

const optionsIn = (text: string): string[] =>
  Array.from(`${text}\n`.matchAll(optionEntry), ([entry]) => entry.replace(/\s+/g, " "));

const mapFlags = Object.values(mapOptions).flatMap(({ flag }) => (flag ? longFlag(flag) : []));

const introduction = `The \`--help\` of every command, without the flags that [Map options](map-options.md) describes.
After an installation with npm, [put the commands on the PATH](../guide/installing.md#the-commands-on-the-path).

A \`<folder>\` is a run folder or, except for \`acme resume\`, the script of \`acme sbatch\`. If it holds several
runs, \`--name <function>\` selects one.`;

/** What the introduction says once for all commands that take a run folder. */
const folderEntries = /^ {2}(?:folder|--name <function>) {2,}\S.*\n(?: {6,}\S.*\n)*/gm;

/** The help without what the introduction or the page of map options has. */
function helpBlocks({ name, text }: Help, ofMap: readonly string[]): string[] {
  const shared: string[] = [];
  const rest = `${text}\n`
    .replace(folderEntries, "")
    .replace(optionEntry, (entry, flag: string) => {
      if (flag === "--help" || flag === "--version") return "";
      if (!ofMap.includes(entry.replace(/\s+/g, " "))) return entry;
      if (name === "acme map" && !mapFlags.includes(flag)) return entry;
      shared.push(code(flag));
      return "";
    });
  // The subcommands of a subcommand follow it directly.
  const withoutEmptyGroups = rest
    .replace(/^Commands:\n(?: .*\n)+/m, "")
    .replace(/^\S.*:\n(?:\n|(?![\s\S]))/gm, "");
  return [
    `## ${name}`,
    fenced("text", withoutEmptyGroups.trimEnd()),
    shared.length === 0 ? "" : sharedOptions(name, shared),
  ];
}

const sharedOptions = (name: string, flags: readonly string[]): string =>
  name === "acme map"
    ? "It also takes the flags of all [map options](map-options.md)."
    : `It also takes these options of [\`acme map\`](#acme-map): ${flags.join(", ")}.`;

export async function commandsPage(): Promise<Page> {
  const helps = (await Promise.all(Object.keys(programs).map(helpsOf))).flat();
  const ofMap = optionsIn(helps.find(({ name }) => name === "acme map")?.text ?? "");
  // The help of a command that only groups others lists them, as the index does.
  const groups = ["acme", "acme spark", "acme emr"];
  const shown = helps.filter(({ name }) => !groups.includes(name));
  const index = shown.map(({ name }) => `[${code(name)}](#${anchorOf(name)})`);
  const text = pageText("the --help of each command", [
    "# Command reference",
    introduction,
    index.join(", "),
    ...shown.flatMap((help) => helpBlocks(help, ofMap)),
  ]);
  const undescribed = helps.filter((help) => purposeOf(help) === "");
  return { text, problems: undescribed.map(({ name }) => `${name} has no description`) };
}
