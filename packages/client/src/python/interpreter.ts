// Finds the interpreter for the Python function of a map, and has it look at the function's file before
// any worker is started. How calls are made is not known here.
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { readPythonFile } from "@acme/config";
import { PythonError, pythonText } from "@acme/python";
import { ArgumentError } from "../errors.js";
import { pythonProcessLimits } from "../limits.js";
import type { PythonTarget } from "./python-facts.js";
import { moduleFileOf, placeOf } from "./python-function.js";

/** What check.py prints. */
interface Checked {
  readonly executable: string;
  readonly version: readonly [number, number];
  readonly problem: string;
}

/** What locate.py prints. */
interface Located {
  readonly exists: boolean;
  readonly path: string | null;
}

interface Search {
  /** The workers were started by others, and may have an interpreter that is not here. */
  readonly mayBeElsewhere: boolean;
  /** A module that is not found here is an error; otherwise the workers may still have it. */
  readonly needsModule: boolean;
  /** The working directory of the calls. */
  readonly cwd: string;
}

/**
 * The absolute path of an interpreter, under which workers on other machines find it too. For a function
 * that is named by its module, it also enters the file in `moduleFileOf`.
 *
 * @param given - a path or a command; true: that of the active environment
 * @throws ArgumentError if there is none, it is too old, or the file cannot define the function
 */
export async function findInterpreter(
  given: string | true,
  target: PythonTarget,
  { mayBeElsewhere, needsModule, cwd }: Search,
): Promise<string> {
  const { VIRTUAL_ENV } = process.env;
  const usual = [...(VIRTUAL_ENV ? [join(VIRTUAL_ENV, "bin", "python")] : []), "python3", "python"];
  const path = (given === true ? usual : [given]).flatMap(placesOf).find(existsSync);
  if (path === undefined && mayBeElsewhere) return given === true ? "python3" : given;
  const refuse = (why: string, cause?: unknown) =>
    new ArgumentError(
      (spell) =>
        `${why}: activate an environment with Python 3.${oldestMinor} or newer, or name its ` +
        `interpreter with ${spell("python")}`,
      { cause },
    );
  if (path === undefined) throw refuse(`there is no ${given === true ? "python3" : given}`);
  const isMissing = target.type === "module" && !(await locateModule(path, target, cwd));
  const { executable, version, problem } = await check(path, target).catch((error: Error) => {
    throw refuse(`${path} does not run as Python 3 (${error.message})`, error);
  });
  if (version[1] < oldestMinor) throw refuse(`${path} is Python ${version.join(".")}`);
  if (problem !== "") throw new ArgumentError(problem);
  if (isMissing && needsModule) {
    throw new ArgumentError(
      `${path} finds no module ${target.module} from ${cwd}: run acme in the folder that holds ` +
        "its package, set PYTHONPATH, or name its file, as ./analysis.py#compute",
    );
  }
  // A shim of pyenv is slow and depends on the folder; a script that was named may start a container.
  return given === true ? executable : path;
}

const oldestMinor = 9;

/** Links are not followed: a virtual environment is known by the path of its interpreter. */
function placesOf(command: string): string[] {
  if (command.includes("/")) return [resolve(command)];
  return (process.env.PATH ?? "").split(delimiter).map((folder) => resolve(folder, command));
}

/** @returns false if there is certainly no such module */
async function locateModule(
  executable: string,
  target: Extract<PythonTarget, { type: "module" }>,
  cwd: string,
): Promise<boolean> {
  moduleFileOf.delete(target);
  try {
    const args = ["-c", pythonText("locate"), target.module];
    const { exists, path } = await ask<Located>(executable, args, { cwd });
    if (path !== null) moduleFileOf.set(target, { path, text: readPythonFile(path) });
    return exists;
  } catch {
    // The check reports a broken interpreter, and the first call a module that cannot be imported.
    return true;
  }
}

function check(executable: string, target: PythonTarget): Promise<Checked> {
  const source = checkedSource(target);
  const names = source ? [source.place, source.name.replace(/\..*/, "")] : [];
  return ask(executable, ["-c", pythonText("check"), ...names], { input: source?.text });
}

function checkedSource(target: PythonTarget) {
  if (target.type === "source") {
    return { ...target.source, place: placeOf(target) ?? target.source.filename };
  }
  const file = moduleFileOf.get(target);
  return file && { text: file.text, name: target.name, place: file.path };
}

/** Runs a program that prints one line of JSON, perhaps among the output of a wrapper script. */
function ask<Answer>(
  executable: string,
  args: readonly string[],
  { input, cwd }: { readonly input?: string | undefined; readonly cwd?: string },
): Promise<Answer> {
  return new Promise((done, fail) => {
    const options = { timeout: pythonProcessLimits.checkMs, cwd };
    const child = execFile(executable, args, options, (error, stdout, stderr) => {
      const line = /^\{"(?:executable|exists)".*/m.exec(stdout)?.[0];
      const said = stderr.trim().split("\n").at(-1) || `${error?.code ?? "it did not answer"}`;
      if (line === undefined) fail(new PythonError("PYTHON_UNAVAILABLE", said, { cause: error }));
      else done(JSON.parse(line));
    });
    child.stdin?.on("error", () => {}).end(input);
  });
}
