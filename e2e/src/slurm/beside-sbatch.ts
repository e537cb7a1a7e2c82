// Runs the scripts of `fixtures/array-scripts.txt` with sbatch and with `acme sbatch`, and compares what they leave.
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { expect } from "vitest";
import { program } from "../harness/acme-command.js";
import type { SlurmFarm } from "./farm.js";

export interface ScriptCase {
  readonly name: string;
  readonly words: string;
  readonly files: Readonly<Record<string, string>>;
}

/** Parses a file in the format of `fixtures/array-scripts.txt`. */
export const readScriptCases = (file: URL): ScriptCase[] =>
  readFileSync(file, "utf8")
    .split(/^=== /m)
    .slice(1)
    .map((section) => {
      const [, name = "", words = "", rest = ""] = /^(.*?): (.*?)\n(.*)$/s.exec(section) ?? [];
      const files = `job.sh\n${rest}`.split(/^--- /m).map((one) => one.split(/\n(.*)/s));
      return { name, words, files: Object.fromEntries(files) };
    });

export const scriptCases = readScriptCases(
  new URL("./fixtures/array-scripts.txt", import.meta.url),
);

/** The files that every case has. */
export const commonFiles = {
  "subjects.txt": "a\nb\nc\n",
  "data/a.dat": "x\n",
  "data/b.dat": "yy\n",
  "data/c.dat": "zzz\n",
};

/** Creates a project folder that the nodes can see. */
export function scriptFolder(farm: SlurmFarm, files: ScriptCase["files"]): string {
  const folder = mkdtempSync(join(farm.shared, "script-"));
  for (const name of ["logs", "out"]) mkdirSync(join(folder, name));
  for (const [name, content] of Object.entries({ ...commonFiles, ...files })) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
  return folder;
}

/**
 * slurmstepd writes this error into a job's output if SLURM's SIGCONT arrives after the script has exited.
 * That can happen, with plain sbatch too, to a script that exits at once on its `--signal`.
 */
const lateSigcont = /^.*error: _handle_signal_container: failed signal 18 .*No such process\n/gm;

/** Returns the name and content of each file, without the job ids and the folder's own path. */
function contentsOf(folder: string): string[] {
  const names = readdirSync(folder, { recursive: true, encoding: "utf8" });
  return names
    .filter((name) => !name.startsWith(".acme-sbatch") && statSync(join(folder, name)).isFile())
    .map((name) => `${name}: ${readFileSync(join(folder, name), "utf8").replace(lateSigcont, "")}`)
    .map((one) => one.replaceAll(folder, "HERE"))
    .map((one) =>
      one.replaceAll(/(?<=slurm-|fit_|results\/|job )\d+|(?<=logs\/)\d+(?=\.out)/g, "ID"),
    )
    .sort();
}

export async function expectSameAsSbatch(
  farm: SlurmFarm,
  { name, words, files }: ScriptCase,
): Promise<void> {
  const run = async (file: string, ...first: string[]) => {
    const cwd = scriptFolder(farm, files);
    const earlier = words.includes("EARLIER")
      ? await farm.sbatch("sleep 8; echo ready > prepared", `--chdir=${cwd}`, "--output=/dev/null")
      : "";
    const given = words.replace("EARLIER", earlier).split(" ");
    const isVariable = (word: string) => word.startsWith("SBATCH_");
    const variables = Object.fromEntries(given.filter(isVariable).map((word) => word.split("=")));
    const env = { ...farm.env, ...variables, "BASH_FUNC_module%%": '() { echo "module $*"; }' };
    const all = [...first, "--wait", ...given.filter((word) => !isVariable(word))];
    const { exitCode, stderr } = await execa(file, all, { cwd, env, reject: false });
    expect(exitCode, `${cwd}: ${stderr}`).toBe(name === "failure" ? 1 : 0);
    return contentsOf(cwd);
  };
  const [expected, actual] = await Promise.all([
    run("sbatch"),
    run(process.execPath, program, "sbatch"),
  ]);
  expect(actual).toEqual(expected);
}
