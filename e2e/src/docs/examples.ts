// Finds every example in the pages of the project and runs it as shown, in the order of its page and
// in one folder for each: what one example leaves, the next one finds. What a reader has by then, and
// the page does not repeat, stands in a comment in front of the example: `<!-- before: … -->`. One that
// cannot run says why behind the name of its language: ```sh not run: it installs this very package
import { spawn, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { clustersFolder } from "@acme/credentials";
import { execa } from "execa";
import { expect } from "vitest";
import { listPaths, readSource, repositoryRoot } from "../code-rules/repository.js";
import { installShared } from "../harness/python-environments.js";
import { pythonFor } from "../python/site.js";
import { generatedMark } from "../reference/markdown.js";
import { type SkippableContext, skipWithReason } from "../skip-with-reason.js";
import { slurmFarm } from "../slurm/farm.js";

export interface Example {
  /** Line of the page on which it begins. */
  readonly line: number;
  readonly language: string;
  readonly code: string;
  /** Code that the reader has by then. */
  readonly before: string;
  /** Why it is only shown; empty if it runs. */
  readonly reason: string;
}

const languages = new Set(["js", "ts", "sh", "python"]);
const exampleMs = 60_000;

/** Every page that has examples that run, with them. */
export function pagesWithExamples(): ReadonlyMap<string, readonly Example[]> {
  const pages = listPaths().filter((path) => path.endsWith(".md"));
  const found = pages.map((path) => {
    const { text } = readSource(path);
    // The code of generated pages is signatures and excerpts.
    const all = text.startsWith(generatedMark) ? [] : examplesIn(text);
    const examples = all.filter(({ reason }) => reason === "");
    return [path, examples] as const;
  });
  return new Map(found.filter(([, examples]) => examples.length > 0));
}

export function examplesIn(text: string): Example[] {
  const fence =
    /(?:<!-- before:\n([\s\S]*?)-->\n+)?^```(\w+)(?: not run: ([^\n]+))?\n([\s\S]*?)^```$/gm;
  return [...text.matchAll(fence)].flatMap((match) => {
    const [whole, before = "", language = "", reason = "", code = ""] = match;
    if (!languages.has(language)) return [];
    const above = text.slice(0, match.index + whole.lastIndexOf(`\`\`\`${language}`));
    return [{ line: above.split("\n").length, language, code, before, reason }];
  });
}

/** The folder of one page's examples, in which our packages are found as installed ones would be. */
export class ExampleFolder implements Disposable {
  readonly #path: string;
  /** Groups of commands that go on in the background. */
  readonly #groups: number[] = [];
  /** What shell examples have set, as in the reader's terminal. */
  #terminal: NodeJS.ProcessEnv = {};

  constructor() {
    const workspace = join(repositoryRoot, "e2e/dist");
    mkdirSync(workspace, { recursive: true });
    this.#path = mkdtempSync(join(workspace, "examples-"));
  }

  /** Runs an example; the test fails with what it printed, or if that is not what the page says. */
  async run(context: SkippableContext, example: Example): Promise<void> {
    const env = await this.#surroundings(context, example);
    const { language, code, before } = example;
    const [, named] = /^(?:\/\/|#) ([\w-]+\.\w+)\b/.exec(code) ?? [];
    const endings: Record<string, string> = { js: "mjs", ts: "mts", sh: "sh", python: "py" };
    const file = named ?? `example-${example.line}.${endings[language]}`;
    writeFileSync(join(this.#path, file), `${before}${code}`);
    const printed =
      language === "sh" ? await this.#shell(file, env) : await this.#program(file, env);
    let rest = printed;
    for (const value of promised(code)) {
      expect(rest, `it should print ${value}`).toContain(value);
      rest = rest.slice(rest.indexOf(value) + value.length);
    }
  }

  async #program(file: string, env: NodeJS.ProcessEnv): Promise<string> {
    const options = { cwd: this.#path, env, timeout: exampleMs, reject: false, all: true } as const;
    const tsx = /\.m?ts$/.test(file) ? ["--import", "tsx"] : [];
    const ended = file.endsWith(".py")
      ? await execa("python3", [file], options)
      : await execa(process.execPath, [...tsx, file], options);
    expect(ended.exitCode, ended.all).toBe(0);
    return ended.stdout;
  }

  /** What it starts in the background is there for the examples below it. */
  async #shell(file: string, env: NodeJS.ProcessEnv): Promise<string> {
    const kept = join(this.#path, ".environment");
    const script = `trap 'env -0 > "${kept}"' EXIT; . ./${file}`;
    const child = spawn("sh", ["-ec", script], { cwd: this.#path, env, detached: true });
    this.#groups.push(child.pid as number);
    const printed = { stdout: "", all: "" };
    child.stdout.on("data", (text) => {
      printed.stdout += text;
      printed.all += text;
    });
    child.stderr.on("data", (text) => {
      printed.all += text;
    });
    const timer = setTimeout(() => child.kill("SIGKILL"), exampleMs);
    const code = await new Promise((resolve) => child.on("exit", resolve));
    clearTimeout(timer);
    expect(code, printed.all).toBe(0);
    const variables = readFileSync(kept, "utf8").split("\0");
    this.#terminal = Object.fromEntries(variables.map((one) => one.split(/=(.*)/s, 2)));
    const [, cluster] =
      /--name (\S+).*&$/m.exec(readFileSync(join(this.#path, file), "utf8")) ?? [];
    const contact = join(clustersFolder(), cluster ?? "", "scheduler.json");
    await expect.poll(() => cluster === undefined || existsSync(contact)).toBe(true);
    return printed.stdout;
  }

  async #surroundings(
    context: SkippableContext,
    { code, before }: Example,
  ): Promise<NodeJS.ProcessEnv> {
    const text = `${before}${code}`;
    const env: NodeJS.ProcessEnv = { ...process.env, ...this.#terminal, NO_COLOR: "1" };
    const bin = join(repositoryRoot, "e2e/node_modules/.bin");
    const path = [bin, ...(env.PATH ?? "").split(":")];
    if (/\bh5py\b/.test(text)) path.unshift(this.#reader(context, text));
    else if (/\b(sklearn|scipy)\b/.test(text))
      path.unshift(dirname(installShared("scikit-learn").python));
    else if (/python|dask|acme_js/i.test(text)) path.unshift(dirname(pythonFor(context)));
    if (/slurm|srun|sbatch/i.test(text)) {
      const farm = await slurmFarm(context);
      Object.assign(env, farm.env, { PATH: undefined });
      path.unshift(...(farm.env.PATH ?? "").split(":"));
    }
    return { ...env, PATH: path.join(":"), PYTHONPATH: join(repositoryRoot, "python/src") };
  }

  /** A folder with a python3 that has h5py: Debian's belongs to its own. */
  #reader(context: SkippableContext, code: string): string {
    // Debian's interpreter lacks the dependencies of acme_js, and pandas.
    if (/acme_js|pandas/.test(code)) {
      try {
        return dirname(installShared(code.includes("pandas") ? "frames" : "containers").python);
      } catch (error) {
        skipWithReason(context, "h5py cannot be installed here", error);
      }
    }
    const has = (python: string) => spawnSync(python, ["-c", "import h5py"]).status === 0;
    if (has("/usr/bin/python3")) return "/usr/bin";
    if (!has("python3")) skipWithReason(context, "h5py is not installed (python3-h5py)");
    return "";
  }

  [Symbol.dispose](): void {
    for (const group of this.#groups) {
      try {
        process.kill(-group, "SIGTERM");
      } catch {
        // All of it has ended.
      }
    }
    rmSync(this.#path, { recursive: true, force: true, maxRetries: 20, retryDelay: 100 });
  }
}

/** What stands behind `console.log(…)` and `print(…)` is what they print. */
function promised(code: string): string[] {
  const lines = code.matchAll(/^.*(?:console\.log|print)\(.*\);? +(?:\/\/|#) (.+)$/gm);
  return [...lines].map(([, value]) => value as string);
}
