// `restoreRun` restores a map's function, inputs and options from its run folder, so that it can be resumed even if
// the project has moved. Loading the function executes its code. The run folder is not modified.

import type { AllOptions } from "@acme/futures";
import { expectKind } from "@acme/protocol";
import {
  type EncodedInputs,
  FileRecord,
  fileNameOf,
  findRun,
  type InputsReading,
  isOtherUsers,
  type Move,
  moveBetween,
  NoRunError,
  readInputs,
  type StoredRun,
  type WhichRun,
  workingFolder,
} from "@acme/runs";
import { decodeValue, FunctionShipError, useStoredModules } from "@acme/serialize";
import { type Inputs, makeInputs } from "../inputs/inputs.js";
import type { ComputeMapOptions } from "../options/compute-options.js";
import { earlierOptions } from "../options/earlier-options.js";
import { type StoredProgram, storedProgram, withArguments } from "../options/program-state.js";
import { type Code, getStoredModules, restoreFunction } from "./stored-code.js";
import { storedRequests } from "./stored-requests.js";

/** Selects a run, and the version of its function to resume with. */
export interface WhichMap extends WhichRun {
  /** Function to use instead of the one stored with the run. */
  readonly fn?: ((...args: never[]) => unknown) | undefined;
  /**
   * Whether to load the function's current source files. By default edited files are refused, unless the run is resumed
   * with `update`, `plan` or `acceptNewCode`.
   */
  readonly reload?: boolean | undefined;
  /** Whether to ask on a terminal before the code of another user's run is loaded; default true. */
  readonly interactive?: boolean | undefined;
  /** Whether to load the code of another user's run without asking; default false. */
  readonly trust?: boolean | undefined;
}

export const whichMapNames = Object.keys({
  name: true,
  fn: true,
  reload: true,
  interactive: true,
  trust: true,
} satisfies AllOptions<WhichMap>);

/** A map and where its results go. */
export interface RestoredMap {
  readonly fn: (...args: never[]) => unknown;
  readonly inputs: Inputs;
  /** The working directory of the calls. */
  readonly cwd: string;
  readonly program: StoredProgram | undefined;
  /** Where results go, and the resources, limits and retries that the run had. */
  readonly options: ComputeMapOptions;
}

async function loadStoredFunction(
  storedRun: StoredRun,
  options: Parameters<typeof restoreFunction>[1],
): Promise<RestoredMap["fn"]> {
  const { run, paths } = storedRun;
  const fn = await restoreFunction(storedRun, options).catch((error: unknown) => {
    if (error instanceof FunctionShipError) throw error;
    const advice = "run its program or command again, with this output folder";
    throw new NoRunError(
      paths.folder,
      `its function cannot be read, as in a copy of another user's folder: ${advice}`,
      error,
    );
  });
  // A renamed bound function loses its name in serialization.
  if (fileNameOf(fn) !== run.name) Object.defineProperty(fn, "name", { value: run.function });
  return fn;
}

/**
 * @throws NoRunError if there is no run, or it cannot be restored; FunctionShipError if its
 *   function cannot be loaded here
 */
export async function restoreRun(
  dir: string,
  which: WhichMap,
  { isSubmitted = false, ...readOptions }: InputsReading & { readonly isSubmitted?: boolean } = {},
): Promise<RestoredMap> {
  const storedRun = await findRun(dir, which);
  const cwd = workingFolder(storedRun.run.place, storedRun.paths.folder);
  const move = moveBetween(storedRun.run.place?.cwd, cwd);
  const program = storedProgram(storedRun);
  const inputs = {
    ...(await withArguments(program, () => restoreInputs(storedRun, { ...readOptions, move }))),
    requests: storedRequests(storedRun),
  };
  const load = () =>
    loadStoredFunction(storedRun, { move, reload: which.reload ?? false, isSubmitted });
  const fn = which.fn ?? (await withArguments(program, load));
  const { layout, dtype, kind } = storedRun.rules;
  const shape = layout?.slot.slice() as (number | null)[] | undefined;
  const options = {
    ...(await earlierOptions(storedRun.paths)),
    output: kind,
    outputDir: storedRun.paths.folder,
    resultShape: layout === null ? undefined : shape?.toSpliced(layout.stackAt, 0, null),
    resultDtype: dtype ?? undefined,
  };
  return { fn, inputs, cwd, program, options };
}

/**
 * Like {@link restoreRun}, but uses the module sources stored at submission. Use it only in a dedicated
 * process, which can no longer load the current versions of those modules.
 */
export async function restoreSubmitted(dir: string, which: WhichRun): Promise<RestoredMap> {
  const storedRun = await findRun(dir, which);
  const storedModules = getStoredModules(
    storedRun.paths,
    await FileRecord.read(storedRun, process.cwd()),
  );
  if (storedModules !== undefined) useStoredModules(storedModules);
  return restoreRun(dir, which, { isSubmitted: true });
}

/**
 * The working directory in which a run is resumed: where it was started, or the same place in its
 * project if that has moved.
 *
 * @param dir - the folder of the run
 * @throws NoRunError if there is no run
 * @example
 * ```ts
 * console.log(await workingFolderOf("results"));
 * ```
 */
export async function workingFolderOf(dir: string, which: WhichRun = {}): Promise<string> {
  expectKind(["the folder of a run", dir], "text", 'workingFolderOf("results")');
  const { run, paths } = await findRun(dir, which);
  return workingFolder(run.place, paths.folder);
}

/**
 * Reads the stored inputs of a run.
 *
 * @throws NoRunError if the inputs were too large to store, or are damaged
 */
export async function restoreInputs(
  storedRun: StoredRun,
  options: InputsReading = {},
): Promise<Inputs> {
  const { columns, ...rest } = await readInputs(storedRun, { ...options, from: import.meta.url });
  const namedColumns = columns.map(({ values }, at) => ({ name: `argument ${at + 1}`, values }));
  return makeInputs({ ...rest, columns: namedColumns });
}

/** Reads the stored inputs to compare them. Functions among them are not loaded if another user has stored them. */
export const inputsToCompare = (storedRun: StoredRun, move?: Move): Promise<Inputs> =>
  restoreInputs(storedRun, { move, skipsCode: isOtherUsers(storedRun.paths.inputs) });

/**
 * Checks, before a map is stored, that another process could restore it.
 *
 * @throws NoRunError if its inputs are too large to be stored; FunctionShipError
 */
export async function checkRestorable(
  { code, inputs }: { readonly code: Code; readonly inputs: EncodedInputs },
  { paths }: StoredRun,
): Promise<void> {
  if (!inputs.facts.stored) {
    throw new NoRunError(
      paths.run,
      "its inputs are too large to be kept, which a detached run needs: put them in a file that the calls read",
    );
  }
  await decodeValue(code.frames);
  await decodeValue(inputs.frames);
}
