// Implements `acme map` (`mapCommand`) and `acme resume` (`resumeCommand`). Each loads the function and builds a
// map. Both then call `compute`, which runs the map and returns the lines for stdout. Progress messages and
// warnings are printed to stderr.

import { existsSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { Client, python } from "@acme/futures";
import {
  type ComputeMapOptions,
  calledFromShell,
  columnUses,
  command,
  describeRun,
  MapError,
  type OnError,
  type Output,
  ParallelMap,
  storedShellRun,
  type WithPerCall,
  workingFolderOf,
} from "@acme/map";
import { isAcmeError } from "@acme/protocol";
import type { StackedResults } from "@acme/runs";
import { commandText } from "@acme/runtime";
import { definedOnly, isPlainObject, orElse } from "@acme/runtime/values";
import type { FunctionShipError } from "@acme/serialize";
import { importModule } from "@acme/serialize";
import type { Ambiguity } from "@acme/tables";
import { FunctionEditedError, MapUsageError } from "../errors.js";
import { extractRequests, resumedRequests } from "./input-requests.js";
import { countNamedArguments, inputFiles, readInputs } from "./map-inputs.js";
import type { ClusterFlags, MapFlags, ResumeFlags } from "./map-options.js";
import { parseShape, splitWords } from "./map-words.js";
import { resultToJsonLine } from "./memory-output.js";
import { keepsFloatsAsInts, withoutFloats } from "./migrations/floats-as-ints.js";
import { optionsFromFlags } from "./option-flags.js";
import { shellCommand } from "./shell-line.js";
import { checkShellSyntax } from "./shell-signs.js";

type AnyFunction = (...args: unknown[]) => unknown;
type AnyMap = ParallelMap<readonly unknown[], unknown>;
type Warn = (message: string) => void;
type OpenOptions = NonNullable<Parameters<typeof ParallelMap.open>[1]>;

/** The output and exit code of a command. */
export interface MapOutcome {
  /** The lines to print to stdout. */
  readonly lines: readonly string[];
  readonly exitCode: number;
}

/**
 * Runs `acme map`.
 *
 * @throws MapUsageError or ArgumentError for an invalid command line; FunctionShipError and other errors of
 *   a map
 */
export async function mapCommand(target: string | undefined, flags: MapFlags): Promise<MapOutcome> {
  const inputWarnings: string[] = [];
  const warn = (message: string): void => {
    inputWarnings.push(message);
    process.stderr.write(`acme: WARNING: ${message}\n`);
  };
  const fn = await resolveFunction(target, flags, warn);
  const isPython = isPythonTarget(target ?? "");
  if (flags.python !== undefined && !isPython) {
    throw new MapUsageError("--python is for a function of a Python file, as analysis.py#compute");
  }
  if (flags.times === undefined && flags.inputs.every(({ isShared }) => isShared)) {
    throw new MapUsageError(
      "the number of calls is unknown: give --input values or --files, one per call, or --times n",
    );
  }
  const keepAsText = flags.command !== undefined;
  const ambiguities: Ambiguity[] = [];
  const onAmbiguity = (ambiguity: Ambiguity) => void ambiguities.push(ambiguity);
  const rules = { fn, keepAsText, isPython, isGrid: flags.grid, types: flags.type };
  const args = readInputs(flags.inputs, { ...rules, warn, onAmbiguity });
  const { inputs, given, perCall } = await extractRequests(fn, args, flags, onAmbiguity);
  const createMap = (mapFn: AnyFunction, args: readonly unknown[]) =>
    (flags.times === undefined
      ? new ParallelMap(mapFn as never, ...args)
      : ParallelMap.times(flags.times, mapFn as never, ...args)) as unknown as AnyMap;
  let pmap = createMap(fn, inputs);
  if (isPython) {
    const { calls } = pmap;
    pmap = (await keepsFloatsAsInts({ name: fn.name, calls }, flags, warn))
      ? createMap(calledFromShell(fn, calls, undefined), inputs.map(withoutFloats))
      : createMap(calledFromShell(fn, calls, countNamedArguments(given)), inputs);
  }
  const lists = flags.inputs.filter(({ isShared }) => !isShared);
  if (lists.length > 1 && pmap.nInputs > 1 && !flags.grid && !flags.quiet) {
    process.stderr.write("acme: the inputs are paired in order; --grid makes all combinations\n");
  }
  const { resultShape } = flags;
  return compute(pmap, flags, {
    // Request one CPU per MPI rank of a program. An explicit CPU count in `perCall` overrides this.
    ...(flags.command && flags.ranks && { cpusPerCall: flags.ranks }),
    ...perCall,
    output: flags.pack ? "packed" : flags.output,
    inputWarnings,
    inputAmbiguities: await affectingCalls(ambiguities, fn, pmap, flags),
    inputFiles: inputFiles(flags.inputs),
    // Set this for an existing cluster too, so that acme's workers run the calls instead of Dask workers.
    python: isPython ? (flags.python ?? true) : undefined,
    // For a program, these options have already been passed to `command()`.
    ...(flags.command !== undefined && { needs: undefined, makes: undefined, ranks: undefined }),
    resultShape: resultShape === undefined ? undefined : parseShape(resultShape),
  }).catch((error: unknown) => {
    const hasWorkbook = flags.inputs.some(({ text }) => /\.xlsx$/i.test(text));
    if (hasWorkbook && isAcmeError(error, "INPUTS_CHANGED")) warn(workbookNote);
    throw error;
  });
}

/** Returns the texts of the ambiguities, except for columns that the calls do not get or that Python ignores. */
async function affectingCalls(
  ambiguities: readonly Ambiguity[],
  fn: AnyFunction,
  pmap: AnyMap,
  flags: MapFlags,
): Promise<string[]> {
  if (ambiguities.every(({ column }) => column === undefined))
    return ambiguities.map(({ text }) => text);
  const uses = await columnUses(fn, flags.python ?? true);
  const fieldsOf = (value: unknown): string[] =>
    isPlainObject(value)
      ? Object.entries(value).flatMap(([name, field]) =>
          isPlainObject(field) ? fieldsOf(field) : name,
        )
      : [];
  const names = new Set(pmap.calls.flatMap((call) => call.flatMap(fieldsOf)));
  return ambiguities.flatMap(({ text, column }) =>
    column === undefined || (names.has(column) && uses.mayUse(column, names)) ? text : [],
  );
}

const workbookNote =
  "if the workbook has not changed: earlier versions read times and merged cells wrongly, and " +
  "--update computes those rows again";

/** @throws NoRunError, InputsChangedError, CodeChangedError, RunInUseError, … */
export async function resumeCommand(folder: string, flags: ResumeFlags): Promise<MapOutcome> {
  const { name, function: target, update, dryRun, acceptNewCode } = flags;
  const fn = target === undefined ? undefined : await importExport(target);
  const cwd = await workingFolderOf(folder, { name });
  const path = folder.startsWith("~") ? folder : resolve(folder);
  // Modules may read relative paths when they are loaded, here and on the workers that start here.
  if (cwd !== process.cwd()) {
    if (!flags.quiet) process.stderr.write(`acme: working in ${cwd}\n`);
    process.chdir(cwd);
  }
  const reload = update || dryRun || acceptNewCode;
  const openOptions = { name, fn, reload, trust: flags.trust, interactive: flags.interactive };
  if (fn && isPythonTarget(target ?? "")) {
    const { calls } = await openStoredMap(path, folder, openOptions);
    openOptions.fn = calledFromShell(fn, calls, (await storedShellRun(path, name))?.namedArguments);
  }
  const pmap = await openStoredMap(path, folder, openOptions);
  return compute(pmap, flags, resumedRequests(pmap, flags));
}

/**
 * Opens a stored run, and reports an edited function as a FunctionEditedError.
 *
 * @param folder - the path as the user typed it, for the error message
 */
async function openStoredMap(
  path: string,
  folder: string,
  openOptions: OpenOptions,
): Promise<AnyMap> {
  try {
    return await ParallelMap.open(path, openOptions);
  } catch (error) {
    if (!isAcmeError(error, "MODULE_MISMATCH")) throw error;
    const run = await describeRun(path, openOptions);
    const { location = "its file" } = error as FunctionShipError;
    const runArgs =
      openOptions.name === undefined ? folder : `${folder} --name ${openOptions.name}`;
    throw new FunctionEditedError(runArgs, run.function, location, error);
  }
}

async function resolveFunction(
  target: string | undefined,
  flags: MapFlags,
  warn: Warn,
): Promise<AnyFunction> {
  const commandLine = flags.command;
  if (target !== undefined && commandLine !== undefined) {
    throw new MapUsageError(
      `unexpected argument ${target} with --command: separate --input values with commas, and ` +
        "quote the whole --command line. For file names: --files *.nii",
    );
  }
  if (target === undefined && commandLine === undefined) {
    throw new MapUsageError(
      "give a function, as ./analysis.ts#compute or analysis.py#compute, or a program with " +
        `--command; see ${commandText("acme")} map --help`,
    );
  }
  if (target !== undefined) {
    const misplacedFlags = programFlags.filter((name) => flags[name] !== undefined);
    if (misplacedFlags.length === 0 && Object.keys(flags.env).length === 0)
      return importExport(target);
    throw new MapUsageError(
      `${[...misplacedFlags, "env"].join(", ")}: for programs only, see --command`,
    );
  }
  return createCommandFn(commandLine as string, flags, warn);
}

function createCommandFn(commandLine: string, flags: MapFlags, warn: Warn): AnyFunction {
  if (!flags.shell) checkShellSyntax(commandLine, warn);
  if (flags.shell && flags.ranks !== undefined) {
    throw new MapUsageError(
      "with --ranks, every rank would run the whole line of --shell: write mpirun in the line, " +
        "and ask for its tasks with --job-option=--ntasks=N",
    );
  }
  const { words, env: shellEnv } = flags.shell
    ? shellCommand(commandLine)
    : { words: splitWords(commandLine), env: {} };
  const [program = "", ...args] = words;
  const { reads, exitCodes, cwd, stdin, log, inputs, needs, makes, ranks } = flags;
  const env = { ...flags.env, ...shellEnv };
  const fn = command(program, args, {
    output: reads,
    ranks,
    exitCodes,
    env,
    cwd,
    stdin,
    log,
    needs,
    makes,
  });
  const texts = [program, ...args, ...Object.values(env), cwd, stdin];
  if (inputs.length > 0 && !texts.some((text) => /\{[^{}]/.test(text ?? ""))) {
    warn(
      `${commandLine} has no placeholder for the inputs, as in ${commandLine} {0}: all calls are the same`,
    );
  }
  return fn;
}

const pythonFilePattern = /^(.+\.py)(?:[#:](.*))?$/;

const pythonModulePattern = /^([A-Za-z_]\w*(?:\.[A-Za-z_]\w*)*)[#:]([\w.]+)$/;

/** Returns `package.module:function` if the target names a Python module, and undefined otherwise. */
function parseModuleTarget(target: string): string | undefined {
  const [, module, name] = pythonModulePattern.exec(target) ?? [];
  if (module === undefined || /\.[cm]?[jt]sx?$/.test(module)) return undefined;
  const isFile = target.includes("#") && existsSync(module) && !existsSync(`${module}/__init__.py`);
  return isFile ? undefined : `${module}:${name}`;
}

const isPythonTarget = (target: string): boolean =>
  pythonFilePattern.test(target) || parseModuleTarget(target) !== undefined;

const programFlags = ["shell", "reads", "exitCodes", "cwd", "stdin", "log"] as const;

/** Loads the function that a target such as `a.ts#f`, `a.py#f` or `package.module:f` names. */
async function importExport(target: string): Promise<AnyFunction> {
  const [, script, functionName] = pythonFilePattern.exec(target) ?? [];
  if (script !== undefined && !functionName) {
    throw new MapUsageError(
      `name a function of the file, as ${script}#compute; to run it whole: --command "python3 ${script} {0}"`,
    );
  }
  if (script !== undefined) return python(`${script}:${functionName}`);
  const moduleSpec = parseModuleTarget(target);
  if (moduleSpec !== undefined) return python(moduleSpec);
  const at = target.lastIndexOf("#");
  const [file, name] = at < 0 ? [target, "default"] : [target.slice(0, at), target.slice(at + 1)];
  if (!existsSync(file))
    throw new MapUsageError(`${file}: there is no such file in ${process.cwd()}`);
  rejectShellScript(file);
  const namespace = await importModule(pathToFileURL(resolve(file)).href);
  // The exports of a CommonJS module may be available only under `default`.
  const module: Record<string, unknown> = {
    ...(namespace.default as object | undefined),
    ...namespace,
  };
  const nestedDefault = (namespace.default as { readonly default?: unknown } | undefined)?.default;
  const exportedValue =
    name === "default" && typeof nestedDefault === "function" ? nestedDefault : module[name];
  if (typeof exportedValue === "function") return exportedValue as AnyFunction;
  const functions = Object.keys(module).filter((each) => typeof module[each] === "function");
  const availableText = functions.length === 0 ? "no function at all" : functions.join(", ");
  throw new MapUsageError(`${file} exports no function ${name}; it exports ${availableText}`);
}

function rejectShellScript(file: string): void {
  if (/\.[cm]?[jt]sx?$/.test(file)) return;
  const text = orElse(() => readFileSync(file, "latin1"), "");
  if (!/\.(?:sh|bash|slurm|sbatch)$/.test(file) && !/^#!.*sh\b|^#SBATCH/m.test(text)) return;
  throw new MapUsageError(
    `${file} is a shell script. Run an array script with ${commandText("acme")} sbatch ${file}, and any other ` +
      `with --command "bash ${file} {0}"`,
  );
}

/** Computes, detaches or only plans the map, as the flags ask. */
async function compute(
  pmap: AnyMap,
  flags: ClusterFlags,
  options: WithPerCall<ComputeMapOptions, unknown[]>,
): Promise<MapOutcome> {
  const { detach } = flags;
  const detachOptions = optionsFromFlags(flags, "detach");
  if (!detach && Object.keys(detachOptions).length > 0) {
    throw new MapUsageError("--then, --coordinator and --coordinator-option need --detach");
  }
  if (flags.json && !flags.dryRun) {
    throw new MapUsageError(
      `--json needs --dry-run; for a run itself, use ${commandText("acme")} results FOLDER --json`,
    );
  }
  const client = await connectIfRequested(flags);
  let failedCount = 0;
  const onProgress = (progress: { readonly failed: number }) => {
    failedCount = progress.failed;
  };
  const printsValues = options.output === "memory" || options.output === "none";
  const outputLines = (results: readonly unknown[] | StackedResults | string) => {
    if (typeof results === "string") return [results];
    return printsValues ? valueLines(results, options) : resultLocationLines(pmap, flags, results);
  };
  // Drop undefined options, because the checks for conflicting options would count them as given.
  const computeOptions = definedOnly({ ...toComputeOptions(flags), ...options, client });
  try {
    if (detach)
      return {
        lines: [(await pmap.detach({ ...computeOptions, ...detachOptions })).folder],
        exitCode: 0,
      };
    if (flags.json)
      return { lines: [JSON.stringify(await pmap.plan(computeOptions), null, 2)], exitCode: 0 };
    const computed = await pmap.compute<Output, OnError>({ ...computeOptions, onProgress });
    return { lines: outputLines(computed ?? []), exitCode: failedCount === 0 ? 0 : 1 };
  } catch (error) {
    if (!(error instanceof MapError) && !isAcmeError(error, "MAP_FAILED")) throw error;
    process.stderr.write(`acme: ${error.message}\n`);
    return { lines: outputLines((error as MapError).partial), exitCode: 1 };
  } finally {
    await client?.close();
  }
}

function toComputeOptions(flags: ClusterFlags): ComputeMapOptions {
  const resume = optionsFromFlags(flags, "resume");
  return {
    ...optionsFromFlags(flags),
    resume: Object.keys(resume).length > 0 ? resume : undefined,
    interactive: flags.interactive,
    advice: "shell",
    progress: flags.quiet !== true,
  };
}

async function connectIfRequested({
  cluster,
  scheduler,
}: ClusterFlags): Promise<Client | undefined> {
  if (cluster !== undefined && scheduler !== undefined) {
    throw new MapUsageError("give --cluster or --scheduler, not both");
  }
  if (cluster !== undefined) return Client.connect({ name: cluster });
  return scheduler === undefined ? undefined : Client.connect(scheduler);
}

function valueLines(
  results: readonly unknown[] | StackedResults,
  { output, python }: Pick<ComputeMapOptions, "output" | "python">,
) {
  if (output === "none") return [];
  const resultList = Array.isArray(results) ? results : [results];
  return resultList.map((result) => resultToJsonLine(result, python !== undefined));
}

function resultLocationLines(
  pmap: AnyMap,
  { paths }: ClusterFlags,
  results: readonly unknown[] | StackedResults,
): string[] {
  const resultList = Array.isArray(results) ? results : [];
  const files = resultList.filter((path) => typeof path === "string");
  const { resultsContainer } = pmap;
  if (paths || resultsContainer === undefined) return files;
  return [resultsContainer];
}
