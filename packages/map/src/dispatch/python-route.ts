// A Python function runs either in Python processes that acme workers start, or on Dask's workers.
// `resolveInterpreter` decides which. `jobInProcess` then builds what a task calls in the first case, and
// `functionOnDask` with `storingJob` in the second.

import { hash, randomUUID } from "node:crypto";
import {
  anyCode,
  type CallJob,
  type ContextRules,
  callLimits,
  callPython,
  type PythonResult,
  type PythonSpec,
  startPython,
} from "@acme/calls";
import { readSource, type Source } from "@acme/changes";
import { decodePython, loadConfig } from "@acme/config";
import type { AnyFunction, PythonFunctionInfo } from "@acme/futures";
import {
  currentClient,
  getPickled,
  getPythonInfo,
  isInTask,
  modulesByTarget,
  withMapRules,
} from "@acme/futures";
import { ArgumentError } from "@acme/protocol";
import { type PythonCallRules, readPythonPickle, type ServedFunction } from "@acme/python";
import { programArguments } from "@acme/runtime";
import { orElse } from "@acme/runtime/values";
import { commandSpec } from "../command/command.js";
import { isParsedFile } from "../dependencies/configs.js";
import { isObservationOn } from "../dependencies/observation.js";
import { pythonCodeFiles, runsStoredModules } from "../dependencies/python-files.js";
import { callArguments } from "../inputs/inputs.js";
import { taskResources } from "../options/cluster-options.js";
import {
  type ComputeMapOptions,
  type MapDefinition,
  storageRules,
} from "../options/compute-options.js";
import { findInterpreter, findModules } from "../python/interpreter.js";
import { functionWithPackage } from "../python/package-place.js";
import { checkShellInputs, shellInputsQuery } from "../python/shell-inputs.js";

type PythonMap = Pick<MapDefinition, "fn" | "inputs" | "cwd" | "options" | "isHere">;

/**
 * Finds the interpreter that acme workers start for a map, and the modules that the function imports.
 *
 * @returns undefined if the function is not a Python function, or if it runs on Dask's workers
 * @throws ArgumentError if the interpreter is missing, the file does not define the function, or the
 *   function does not accept the inputs
 */
export async function resolveInterpreter(definition: PythonMap): Promise<string | undefined> {
  const info = getPythonInfo(definition.fn);
  if (info === undefined) return undefined;
  modulesByTarget.delete(info.target);
  try {
    return await findCheckedInterpreter(definition, info);
  } finally {
    // A plan needs the modules even if the calls run on Dask's workers or no calls are left.
    if (!modulesByTarget.has(info.target)) await findModules(info, definition.cwd ?? process.cwd());
  }
}

async function findCheckedInterpreter(definition: PythonMap, info: PythonFunctionInfo) {
  const { inputs, options, isHere, cwd = process.cwd() } = definition;
  if (!isHere && options.python === undefined && (await usesDaskWorkers(options))) {
    if (options.callsPerProcess === undefined) return undefined;
    throw new ArgumentError(
      (spell) =>
        `${spell("callsPerProcess")} cannot replace the processes of Dask's workers: with ` +
        `${spell("python: true", "--python python3")} acme's own workers make the calls`,
    );
  }
  const mayBeRemote = !isHere && options.client !== undefined;
  // The module may be importable only in jobs, since a prologue can set PYTHONPATH. For API callers and
  // resumed runs, that includes the prologue in the configuration.
  const isFromShell = options.advice === "shell" && definition.cwd === undefined;
  const needsModule = isFromShell && !mayBeRemote && options.prologue === undefined;
  const isStored = runsStoredModules(definition);
  const argumentsOf = (position: number) => callArguments(inputs, position);
  const count = inputs.isLazy ? 0 : inputs.count;
  const query = isStored ? undefined : shellInputsQuery(info, { count, argumentsOf });
  const search = { mayBeRemote, needsModule, isStored, cwd, query };
  const { executable, calls } = await findInterpreter(options.python ?? true, info, search);
  checkShellInputs(info, calls);
  return executable;
}

/** @throws ArgumentError for a JavaScript function, which shares its process with the worker */
export function checkCallsPerProcess({ fn, options }: Pick<MapDefinition, "fn" | "options">): void {
  if (options.callsPerProcess === undefined || getPythonInfo(fn) || commandSpec(fn)) return;
  throw new ArgumentError(
    (spell) =>
      `${spell("callsPerProcess")} is for Python functions: leave it out, or run the JavaScript ` +
      `as a program with ${spell("command()", "--command")}, which starts a process for each call`,
  );
}

/**
 * Whether the calls go to Dask's workers. That is the default on an existing cluster. The exception is the
 * current client's cluster, if it is known to have no Dask workers.
 */
async function usesDaskWorkers({ client, local }: ComputeMapOptions): Promise<boolean> {
  const current = local ? undefined : currentClient();
  if (client !== undefined || current === undefined) {
    return client !== undefined || (isInTask() && !local);
  }
  if (current.session.cluster?.startsPython !== false) return true;
  const { workers } = await current.schedulerInfo();
  return Object.values(workers).some(({ lang }) => lang !== "js");
}

/** Returns the form in which Python should return the results of a map. */
function resultForm(options: ComputeMapOptions): PythonCallRules["form"] {
  const { output = "files" } = options;
  if (output === "none") return "nothing";
  if (storageRules(options).layout !== null) return "stacked";
  return output === "memory" || output === "serialized" ? "value" : "datasets";
}

/**
 * Returns the parts of a `CallJob` that run the function in a separate Python process.
 *
 * @param sources - the user's modules as stored in the run; by default, the current files
 */
export function jobInProcess(
  definition: Pick<MapDefinition, "fn" | "options" | "cwd" | "program" | "sources">,
  executable: string,
  sources = definition.sources,
): Pick<CallJob, "fn" | "prepare" | "python"> {
  const spec = buildPythonSpec(definition, executable, sources);
  return {
    fn: callPython.bind(null, spec),
    prepare: startPython.bind(null, spec),
    python: "process",
  };
}

/** Builds the spec from which a Python process loads the map's function. */
export function buildPythonSpec(
  {
    fn,
    options,
    program,
    cwd = process.cwd(),
  }: Pick<MapDefinition, "fn" | "options" | "cwd" | "program">,
  executable: string,
  sources?: readonly Source[],
): PythonSpec {
  const info = getPythonInfo(fn) as PythonFunctionInfo;
  const modules = sources ?? currentSources(fn);
  const { args, script } = program ?? programArguments();
  const source = functionWithPackage(info, cwd);
  const pickled = "pickled" in source ? source.pickled : undefined;
  const served = {
    ...source,
    ...(pickled && options.lines && { pickled: { ...pickled, line: options.lines.request } }),
    texts: decodeSources(modules),
    commandLine: { args, script },
    form: getPickled(fn) && options.output === "memory" ? "bytes" : resultForm(options),
    rank: resultRank(storageRules(options).layout?.slot),
  } as const;
  const { slots, memoryBytes } = taskResources(options);
  const reuse = reuseOf(served, options);
  // The files that a kept process has read matter to later maps, and those of a pool's process to later calls.
  const needsFiles =
    reuse !== undefined ||
    pickled?.pool !== undefined ||
    (options.output !== "memory" && options.output !== "none");
  return {
    id: randomUUID(),
    executable,
    cwd,
    served,
    keywords: info.keywords,
    callsPerProcess: options.callsPerProcess,
    slots,
    memoryBytes,
    observes: needsFiles && isObservationOn(options),
    reuse,
  };
}

/**
 * Returns `PythonSpec.reuse`, which is equal for maps that may share a Python process, or undefined if the process is
 * not kept. The process itself compares the modules that it has imported.
 */
function reuseOf(served: ServedFunction, options: ComputeMapOptions): string | undefined {
  const choice = options.reuseProcesses ?? loadConfig().getBoolean("map.reuse-processes", null);
  if (choice !== null) return choice ? anyCode : undefined;
  const { texts: _, form: __, rank: ___, ...code } = served;
  const pickled = "pickled" in served ? served.pickled : undefined;
  // Keeping a process costs time, which is wasted on workers that end with their map.
  const hasCluster = options.client !== undefined || currentClient() !== undefined;
  if (!pickled && !hasCluster && options.stopClient !== false) return undefined;
  return hash("sha256", JSON.stringify(pickled ? [pickled.parts, served.commandLine] : code));
}

/** Reads the user's modules of a Python function, whose interpreter has been resolved. */
export const currentSources = (fn: MapDefinition["fn"]): Source[] =>
  pythonCodeFiles((getPythonInfo(fn) as PythonFunctionInfo).target).modules.flatMap(
    (path) => readSource(path) ?? [],
  );

/** Decodes module sources. Undecodable modules are skipped; Python reports the error if they are imported. */
function decodeSources(modules: readonly Source[]): Record<string, string> {
  const decode = (bytes: Buffer, path: string) =>
    isParsedFile(path) ? bytes.toString("base64") : decodePython(bytes, path);
  const decoded = modules.flatMap(({ path, bytes }) =>
    orElse(() => [[path, decode(Buffer.from(bytes), path)] as const], []),
  );
  return Object.fromEntries(decoded);
}

/** The `CallJob` fields for storing results that Dask's workers have computed. Its function returns its argument. */
export const storingJob: Pick<CallJob, "fn" | "calls" | "python"> = {
  python: "dask",
  fn: (value: unknown) => value,
  calls: { ownCount: 1, arguments: [{ from: "own", at: 0 }] },
};

/** Returns the function that Dask's workers call. */
export function functionOnDask({ fn, options }: MapDefinition, context: ContextRules): AnyFunction {
  const { name, logs, logPacks, isShown } = context;
  const shown = isShown ? callLimits.logShownChars : 0;
  const rules: PythonCallRules = {
    name,
    // With packed output, many calls share a log file, which Python does not write. Instead the log is
    // returned with the result, and appended by the task that stores the result.
    logs: logPacks ? null : logs,
    bytes: callLimits.logBytes,
    tail: callLimits.logTailChars,
    shown: logPacks ? callLimits.logBytes : shown,
    form: resultForm(options),
  };
  return withMapRules(fn, rules);
}

/** Converts a Python result to a JavaScript value. Objects without a JavaScript equivalent become handles. */
export const pythonValue = ([kind, value]: PythonResult): unknown =>
  kind === "pickle" ? readPythonPickle(value as Uint8Array) : value;

/**
 * Returns the number of dimensions that one call's result should have. As in ACME, a scalar is enough if
 * the shape has only one element, however many dimensions it has.
 */
function resultRank(slot: readonly number[] | undefined): number | undefined {
  return slot?.every((size) => size === 1) ? 0 : slot?.length;
}
