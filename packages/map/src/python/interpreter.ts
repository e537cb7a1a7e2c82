// `findInterpreter` finds the interpreter for a map's Python function, and uses it to check the function's file and
// imports before any worker starts.
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { interpreterLimits } from "@acme/changes";
import type { PythonFunctionInfo } from "@acme/futures";
import { getDisplayPath, modulesByTarget } from "@acme/futures";
import type { PickledFunction, PickledMap } from "@acme/protocol";
import { ArgumentError } from "@acme/protocol";
import { PythonError, pythonArguments } from "@acme/python";
import { wheelInterpreter } from "@acme/runtime";
import { functionWithPackage } from "./package-place.js";

/** Asks whether a function accepts arguments of these shapes. Without `shapes`, asks for its parameter names. */
export interface SignatureQuery {
  readonly shapes?: readonly (readonly unknown[])[];
}

/** The answer of `check_call.py`. Its texts are empty if all is well. */
export interface CallsAnswer {
  readonly problem?: string;
  readonly ambiguity?: string;
  readonly names?: readonly string[];
  /** For each parameter that could get a dict, the keys that are read; null if it is used in other ways too. */
  readonly keys?: Readonly<Record<string, readonly string[] | null>>;
}

interface Interpreter {
  readonly executable: string;
  /** Undefined if there was no question, or if Python cannot answer it on this machine. */
  readonly calls?: CallsAnswer | undefined;
}

/** The imports of each pickled function, as found by the Python process that pickled it. */
export const importsFromKernel = new WeakMap<PickledFunction, PickledMap["searched"]>();

/** The output of check.py. If Python is too old, only its path and version are present. */
interface InterpreterReport extends Interpreter {
  readonly version: readonly [number, number];
  readonly problem: string;
  /** False if there is certainly no module of that name. */
  readonly exists: boolean;
  readonly modules?: readonly (readonly [path: string, isNeighbour: boolean])[];
  readonly parsed?: readonly string[];
}

interface InterpreterSearch {
  /** Whether the workers were started separately, and may have an interpreter that this machine lacks. */
  readonly mayBeRemote: boolean;
  /** Whether the module must exist on this machine. If false, it may exist only on the workers. */
  readonly needsModule: boolean;
  /** Whether the calls run stored sources, so that problems in the current files do not matter. */
  readonly isStored: boolean;
  /** The working directory of the calls. */
  readonly cwd: string;
  readonly query?: SignatureQuery | undefined;
}

/**
 * Finds the interpreter's absolute path, for use by workers on any machine. Also records the function's
 * imports in `modulesByTarget`.
 *
 * @param requestedPython - a path or command, or true for the active environment's interpreter
 * @throws ArgumentError if the interpreter is missing or too old, or the file cannot define the function
 */
export async function findInterpreter(
  requestedPython: string | true,
  info: PythonFunctionInfo,
  { mayBeRemote, needsModule, isStored, cwd, query }: InterpreterSearch,
): Promise<Interpreter> {
  const { target } = info;
  const pickled = target.type === "source" ? target.source.pickled : undefined;
  const kernelImports = pickled && importsFromKernel.get(pickled);
  if (kernelImports?.python === requestedPython && kernelImports.cwd === cwd) {
    recordModules(info, kernelImports);
    return { executable: kernelImports.python };
  }
  const path = findInterpreterPath(requestedPython);
  if (path === undefined && mayBeRemote)
    return { executable: requestedPython === true ? "python3" : requestedPython };
  const makeError = (reason: string, cause?: unknown) =>
    new ArgumentError(
      (spell) =>
        `${reason}: activate an environment with Python 3.${minPythonMinor} or newer, or name its ` +
        `interpreter with ${spell("python")}`,
      { cause },
    );
  if (path === undefined)
    throw makeError(`there is no ${requestedPython === true ? "python3" : requestedPython}`);
  const report = await checkInterpreter(path, info, cwd, query).catch((error: Error) => {
    throw makeError(`${path} does not run as Python 3 (${error.message})`, error);
  });
  const { executable, version, problem, exists } = report;
  if (version[1] < minPythonMinor) throw makeError(`${path} is Python ${version.join(".")}`);
  if (problem !== "" && !isStored) throw new ArgumentError(problem);
  if (target.type === "module" && !exists && needsModule && !isStored) {
    throw new ArgumentError(
      `${path} finds no module ${target.module} from ${cwd}: run acme in the folder that holds ` +
        "its package, set PYTHONPATH, or name its file, as ./analysis.py#compute",
    );
  }
  // By default use the real executable, because pyenv's shims are slow and depend on the folder. Keep an
  // explicitly given path, which may be a script that starts a container.
  return { executable: requestedPython === true ? executable : path, calls: report.calls };
}

/** Records a function's imports in `modulesByTarget` using the default interpreter, when its own is unavailable. */
export async function findModules(info: PythonFunctionInfo, cwd: string): Promise<void> {
  const path = findInterpreterPath(true);
  if (path !== undefined) await checkInterpreter(path, info, cwd).catch(() => undefined);
}

const minPythonMinor = 9;

export function findInterpreterPath(requestedPython: string | true): string | undefined {
  return (requestedPython === true ? defaultInterpreters() : [requestedPython])
    .flatMap(candidatePaths)
    .find(existsSync);
}

/**
 * Lists the default interpreters in order of preference. An active conda environment is found through PATH.
 * The environment where acme's wheel is installed is used if none is active.
 */
function defaultInterpreters(): string[] {
  const { VIRTUAL_ENV, CONDA_PREFIX } = process.env;
  const onPath = ["python3", "python"];
  if (VIRTUAL_ENV) return [join(VIRTUAL_ENV, "bin", "python"), ...onPath];
  const wheelPython = CONDA_PREFIX ? undefined : wheelInterpreter();
  return wheelPython === undefined ? onPath : [wheelPython, ...onPath];
}

/** Lists a command's possible paths. Symlinks are kept, because the path selects the virtual environment. */
function candidatePaths(command: string): string[] {
  if (command.includes("/")) return [resolve(command)];
  return (process.env.PATH ?? "").split(delimiter).map((folder) => resolve(folder, command));
}

async function checkInterpreter(
  executable: string,
  info: PythonFunctionInfo,
  cwd: string,
  query?: SignatureQuery,
): Promise<InterpreterReport> {
  const { target } = info;
  const request = {
    oldest: [3, minPythonMinor],
    calls: query && { ...query, keywords: info.keywords },
    function: functionWithPackage(info, cwd),
    place:
      target.type === "source" ? (getDisplayPath(target) ?? target.source.filename) : undefined,
  };
  const report = await runCheckScript(executable, JSON.stringify(request), cwd);
  recordModules(info, report);
  return report;
}

function recordModules(
  { target }: PythonFunctionInfo,
  report: Pick<InterpreterReport, "modules" | "parsed">,
): void {
  const modules = report.modules?.map(([path, isNeighbour]) => ({ path, isNeighbour }));
  if (modules !== undefined) modulesByTarget.set(target, { modules, parsed: report.parsed });
}

/** check.py prints one or two lines of JSON, perhaps among the output of a wrapper script. */
function runCheckScript(
  executable: string,
  request: string,
  cwd: string,
): Promise<InterpreterReport> {
  return new Promise((done, fail) => {
    const args = pythonArguments("check");
    const options = {
      timeout: interpreterLimits.answerMs,
      cwd: existsSync(cwd) ? cwd : undefined,
    };
    const child = execFile(executable, args, options, (error, stdout, stderr) => {
      const line = /^\{"executable".*/m.exec(stdout)?.[0];
      const calls = /^\{"calls".*\}$/m.exec(stdout)?.[0] ?? "{}";
      const lastLine = stderr.trim().split("\n").at(-1) || `${error?.code ?? "it did not answer"}`;
      if (line === undefined)
        fail(new PythonError("PYTHON_UNAVAILABLE", lastLine, { cause: error }));
      else done({ ...JSON.parse(line), ...JSON.parse(calls) });
    });
    child.stdin?.on("error", () => {}).end(request);
  });
}
