// Finds the interpreter for the Python function of a map, and has it look at the function's file before
// any worker is started. How calls are made is not known here.
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { PythonError, pythonText } from "@acme/python";
import { ArgumentError } from "../errors.js";
import { pythonProcessLimits } from "../limits.js";
import type { PythonTarget } from "./python-facts.js";
import { placeOf } from "./python-function.js";

/** What check.py prints. */
interface Checked {
  readonly executable: string;
  readonly version: readonly [number, number];
  readonly problem: string;
}

/**
 * The absolute path of an interpreter, under which workers on other machines find it too.
 *
 * @param given - a path or a command; true: that of the active environment
 * @param mayBeElsewhere - the workers were started by others, and may have one that is not here
 * @throws ArgumentError if there is none, it is too old, or the file cannot define the function
 */
export async function findInterpreter(
  given: string | true,
  target: PythonTarget,
  mayBeElsewhere: boolean,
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
  const { executable, version, problem } = await check(path, target).catch((error: Error) => {
    throw refuse(`${path} does not run as Python 3 (${error.message})`, error);
  });
  if (version[1] < oldestMinor) throw refuse(`${path} is Python ${version.join(".")}`);
  if (problem !== "") throw new ArgumentError(problem);
  // A shim of pyenv is slow and depends on the folder; a script that was named may start a container.
  return given === true ? executable : path;
}

const oldestMinor = 9;

/** Links are not followed: a virtual environment is known by the path of its interpreter. */
function placesOf(command: string): string[] {
  if (command.includes("/")) return [resolve(command)];
  return (process.env.PATH ?? "").split(delimiter).map((folder) => resolve(folder, command));
}

function check(executable: string, target: PythonTarget): Promise<Checked> {
  const source = target.type === "source" ? target.source : undefined;
  const names = source ? [placeOf(target) ?? source.filename, source.name.replace(/\..*/, "")] : [];
  const args = ["-c", pythonText("check"), ...names];
  return new Promise((done, fail) => {
    const options = { timeout: pythonProcessLimits.checkMs };
    const child = execFile(executable, args, options, (error, stdout, stderr) => {
      const line = /^\{"executable".*/m.exec(stdout)?.[0];
      const said = stderr.trim().split("\n").at(-1) || `${error?.code ?? "it did not answer"}`;
      if (line === undefined) fail(new PythonError("PYTHON_UNAVAILABLE", said, { cause: error }));
      else done(JSON.parse(line));
    });
    child.stdin?.on("error", () => {}).end(source?.text);
  });
}
