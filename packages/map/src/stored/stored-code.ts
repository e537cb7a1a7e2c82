// Serializes (`serializeCode`), compares (`codeDifferences`) and restores (`restoreFunction`) the function that a
// run stores. JavaScript functions are serialized. Commands and Python functions are stored as plain data, so that
// they do not depend on the acme version. Users who cannot read the stored function get its summary.

import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import type { CommandSpec } from "@acme/calls";
import { isCredential } from "@acme/changes";
import type { AnyFunction, PythonFunctionInfo } from "@acme/futures";
import { getPythonInfo, python, pythonFromText } from "@acme/futures";
import type { PickledFunction } from "@acme/protocol";
import {
  type CodeVersion,
  codePath,
  codeSummaryPath,
  FileRecord,
  isOtherUsers,
  type Move,
  moveBetween,
  type Ownership,
  olderCodeHash,
  olderCommandFrames,
  type RunPaths,
  readFrames,
  refOf,
  type StoredRun,
  writeFrames,
} from "@acme/runs";
import {
  codeChanges,
  codeHash,
  decodeValue,
  encodeValue,
  isUnrelatedSetUp,
  mapTexts,
  packFunction,
  relocate,
  type SavedValues,
  type StoredModules,
  withCurrentModules,
} from "@acme/serialize";
import { commandSpec, createCommandFunction } from "../command/command.js";
import { namedArgumentsMarker } from "../python/shell-inputs.js";
import { type CodeSummary, type StoredData, summarize } from "./code-summary.js";
import { getFormerMap } from "./migrations/former-map.js";
import { changedParts, partialCompareWarning } from "./pickled-changes.js";
import { scriptChanges } from "./script-identity.js";

type Frames = readonly Uint8Array[];

/** The stored form of a function. */
export interface Code {
  /** A hash of the code, independent of its position in the source file. */
  readonly hash: string;
  /** Another hash under which a stored run may have the same code. */
  readonly formerHash?: string | undefined;
  readonly frames: Frames;
  /** For a pickled Python function, its fingerprints in the format of the release that started its run. */
  readonly formerParts?: PickledFunction["parts"] | undefined;
}

const restoredCode = new WeakMap<object, Code>();

/** Whether a function was restored from a run. */
export const isRestored = (fn: AnyFunction): boolean => restoredCode.has(fn);

/** Functions that were restored with the current source of their modules. */
const reloadedFunctions = new WeakSet<object>();

/** Whether calls run the stored version of a function, and not what its files say now. */
export const runsAsStored = (fn: AnyFunction): boolean =>
  isRestored(fn) && !reloadedFunctions.has(fn);

/**
 * Serializes and hashes a function.
 *
 * @param saved - the variables that it had captured when the session was requested
 * @throws FunctionShipError if the function cannot be serialized
 */
export async function serializeCode(fn: AnyFunction, saved?: SavedValues): Promise<Code> {
  const cachedCode = restoredCode.get(fn);
  if (cachedCode !== undefined) return cachedCode;
  const spec = commandSpec(fn);
  if (spec !== undefined) return commandCode(spec);
  const info = getPythonInfo(fn);
  if (info === undefined) return javaScriptCode(fn, saved);
  const code = await pythonCode(info);
  const formerParts = getFormerMap(fn)?.parts;
  if (formerParts === undefined) return code;
  return { ...code, formerParts, formerHash: codeHash((await encodeParts(formerParts)).frames) };
}

async function javaScriptCode(fn: AnyFunction, saved: SavedValues | undefined): Promise<Code> {
  const code = framesToCode((await packFunction(fn, { saved })).frames);
  if (!isUnrelatedSetUp(saved?.setUp ?? [])) return code;
  // A stored run may have the same function without its set-up.
  const { frames } = await packFunction(fn, { saved, isWithoutSetUp: true });
  return { ...code, formerHash: codeHash(frames) };
}

async function pythonCode({ target, keywords }: PythonFunctionInfo): Promise<Code> {
  const { [namedArgumentsMarker]: _, ...hashedKeywords } = keywords;
  const stored = await encodeValue({ target, keywords }, { refOf });
  // Hash the fingerprints, since the pickle of a function differs between processes.
  const parts = getPickledFunction({ target })?.parts;
  const identity = await (parts
    ? encodeParts(parts)
    : encodeValue({ target, keywords: hashedKeywords }, { refOf }));
  return { ...framesToCode(identity.frames), frames: stored.frames };
}

/** The hash of a Python function that is sent as the text of a module, without that text. */
export async function hashWithoutText({ target, keywords }: PythonFunctionInfo): Promise<string> {
  const emptied = target.type === "source" && { ...target, source: { ...target.source, text: "" } };
  return (await pythonCode({ target: emptied || target, keywords })).hash;
}

const encodeParts = (parts: PickledFunction["parts"]) =>
  encodeValue(Object.entries(parts).sort(), { refOf });

const getPickledFunction = ({ target }: Partial<PythonFunctionInfo> = {}) =>
  target?.type === "source" ? target.source.pickled : undefined;

export const framesToCode = (frames: Frames): Code => ({
  hash: codeHash(frames),
  formerHash: olderCodeHash(frames),
  frames,
});

/** Serializes a command. Its declared files and credentials do not affect results, and are not hashed. */
async function commandCode(command: CommandSpec): Promise<Code> {
  const { files: _, ...specWithoutFiles } = command;
  const env = command.env.map(([name, value]) => {
    const isLiteral = value.every((part) => typeof part === "string");
    return [name, isLiteral && isCredential(name, value.join("")) ? [] : value];
  });
  const hashedSpec = { ...specWithoutFiles, env, script: command.script?.identity };
  const { frames } = await encodeValue({ command });
  return { hash: createHash("sha256").update(JSON.stringify(hashedSpec)).digest("hex"), frames };
}

/** Reads a version of a run's function, by default the latest. `command` is set if it is a command. */
export async function readCode(
  { run, paths }: Pick<StoredRun, "run" | "paths">,
  move: Move | undefined,
  version = run.code.at(-1),
): Promise<Code & { readonly command?: CommandSpec }> {
  const rawFrames = readFrames(codePath(paths, storedHash(version)));
  return decodeCode(relocate(rawFrames, import.meta.url, move));
}

const storedHash = (version: CodeVersion | undefined): string =>
  version?.stored ?? version?.sha256 ?? "";

async function decodeCode(frames: Frames): Promise<Code & { readonly command?: CommandSpec }> {
  const formerFrames = olderCommandFrames(frames);
  // Decode only data, since comparing a map with a stored run must not execute that run's code.
  const data = await decodeData(formerFrames ?? frames);
  const command = formerFrames ? (data as CommandSpec | undefined) : data?.command;
  if (command !== undefined) return { ...(await commandCode(command)), command };
  const isMarkedPython =
    data?.keywords?.[namedArgumentsMarker] !== undefined || getPickledFunction(data) !== undefined;
  return isMarkedPython
    ? { ...(await pythonCode(data as PythonFunctionInfo)), frames }
    : framesToCode(frames);
}

/** Returns the encoded summary of a function. */
export const encodeSummary = async ({ hash, frames }: Code): Promise<Frames> =>
  (await encodeValue(summarize(hash, await decodeData(frames)))).frames;

/** Writes the summaries that a run lacks. Call it before their functions become private. */
export async function addSummaries(storedRun: StoredRun): Promise<void> {
  for (const version of storedRun.run.code) {
    const path = codeSummaryPath(storedRun.paths, storedHash(version));
    if (existsSync(path) || isOtherUsers(codePath(storedRun.paths, storedHash(version)))) continue;
    const code = await readCode(storedRun, undefined, version).catch(() => undefined);
    if (code !== undefined) await writeFrames(path, await encodeSummary(code));
  }
}

async function readSummary({ paths }: StoredRun, version: CodeVersion | undefined) {
  const frames = readFrames(codeSummaryPath(paths, storedHash(version)));
  return (await decodeValue(frames, { onlyData: true })) as CodeSummary;
}

/** Returns the data of a version of the run's function, or its summary if that is all that can be read. */
const readData = (storedRun: StoredRun, version = storedRun.run.code.at(-1)) =>
  readCode(storedRun, undefined, version).then(
    ({ frames }) => decodeData(frames),
    (): Promise<StoredData> => readSummary(storedRun, version),
  );

/** The keyword arguments of a run's Python function; none for any other function. */
export const storedKeywords = async (
  storedRun: StoredRun,
): Promise<PythonFunctionInfo["keywords"]> => (await readData(storedRun))?.keywords ?? {};

/** Returns the pickle files that a run's function and inputs need, or undefined if the function is not pickled. */
export async function storedObjectFiles(
  storedRun: StoredRun,
): Promise<readonly string[] | undefined> {
  if (!existsSync(storedRun.paths.objects)) return undefined;
  return getPickledFunction(await readData(storedRun))?.files;
}

/** Returns the run's pickled function, or undefined if it has none or the record is unreadable. */
export const readPickledFunction = async (
  storedRun: StoredRun,
): Promise<PickledFunction | undefined> =>
  getPickledFunction(await readData(storedRun).catch(() => undefined));

/** Returns the command of a run, or undefined if it has a function. It may be only a summary, so do not run it. */
export const storedCommand = async (storedRun: StoredRun): Promise<CommandSpec | undefined> =>
  (await readData(storedRun))?.command;

/** Returns every command that a run has had. An entry is undefined for a function, or if it cannot be read. */
export async function storedCommands(storedRun: StoredRun): Promise<(CommandSpec | undefined)[]> {
  const byFile = new Map(storedRun.run.code.map((one) => [storedHash(one), one]));
  const reads = [...byFile.values()].map((one) => readData(storedRun, one).catch(() => undefined));
  return (await Promise.all(reads)).map((data) => data?.command);
}

/**
 * Deletes the stored versions of a function except the last two, since a reader may not have seen the latest plan yet.
 * Those of a command stay, for `storedCommands`.
 */
export async function dropEarlierFunctions(owner: Ownership, storedRun: StoredRun): Promise<void> {
  const { run, paths } = storedRun;
  const hashes = [...new Set(run.code.map(storedHash).reverse())].slice(2);
  const files = hashes.flatMap((hash) => [codePath(paths, hash), codeSummaryPath(paths, hash)]);
  const present = files.filter((path) => existsSync(path));
  if (present.length === 0 || (await storedCommand(storedRun)) !== undefined) return;
  for (const path of present) await owner.delete(path);
}

export async function decodeData(frames: Frames): Promise<StoredData | undefined> {
  try {
    return (await decodeValue(frames, { onlyData: true })) as StoredData;
  } catch {
    // The frames contain a JavaScript function, not plain data.
    return undefined;
  }
}

export const unnamedCodeChange = "the function or something it uses changed";

/**
 * Returns phrases that describe how a function differs from the stored version. Moving the project does not
 * count.
 */
export async function codeDifferences(
  code: Code,
  storedRun: StoredRun,
  move: Move | undefined,
): Promise<readonly string[]> {
  const { sha256, stored = sha256 } = storedRun.run.code.at(-1) ?? {};
  if (stored === undefined || stored === code.hash || stored === code.formerHash) return [];
  const genericChange = [unnamedCodeChange];
  try {
    if ((await readCode(storedRun, undefined)).hash === code.hash) return [];
    const storedCode = await readCode(storedRun, move);
    if (storedCode.hash === code.hash) return [];
    const command = storedCode.command?.script && (await decodeData(code.frames))?.command;
    if (storedCode.command && command) return scriptChanges(storedCode.command, command);
    if (storedCode.command !== undefined)
      return ["the command, its options or its directory changed"];
    const changes =
      (await pickledChanges(storedCode, code)) ?? codeChanges(storedCode.frames, code.frames);
    return changes.length === 0 ? genericChange : changes;
  } catch {
    return (await matchesSummary(code, storedRun, move).catch(() => false)) ? [] : genericChange;
  }
}

/** Compares a function with one that cannot be read, by hashing it as if it were in the run's earlier place. */
async function matchesSummary(code: Code, storedRun: StoredRun, move: Move | undefined) {
  const { place, code: versions } = storedRun.run;
  const { hash } = await readSummary(storedRun, versions.at(-1));
  const moveBack = place && move && moveBetween(move(place.cwd), place.cwd);
  if (hash === code.hash || moveBack === undefined) return hash === code.hash;
  return (await decodeCode(mapTexts(code.frames, moveBack))).hash === hash;
}

/** Describes the changes between two pickled functions. Returns undefined if either is not pickled. */
async function pickledChanges(stored: Code, code: Code): Promise<string[] | undefined> {
  const before = getPickledFunction(await decodeData(stored.frames));
  const now = getPickledFunction(await decodeData(code.frames));
  if (before === undefined || now === undefined) return undefined;
  if (before.format === now.format) return changedParts({ before, now });
  if (code.formerParts) return changedParts({ before, now: { ...now, parts: code.formerParts } });
  // The parts cannot be compared, but those that the earlier format cannot express are the likely cause.
  return Object.keys(now.parts).flatMap(
    (name) => partialCompareWarning(name, name, { before, now }) ?? [],
  );
}

/** Whether the run stores module sources. Those on Dask's workers do not, for example. */
async function hasStoredModules(storedRun: StoredRun): Promise<boolean> {
  const { watched } = await FileRecord.read(storedRun, storedRun.run.place?.cwd ?? process.cwd());
  return (watched?.sources.length ?? 0) > 0;
}

/** The JavaScript modules of a run's last accepted plan; undefined if it has none. */
export function getStoredModules(paths: RunPaths, record: FileRecord): StoredModules | undefined {
  const modules = record.watched?.sources.filter(([path]) => isStorableModule(path)) ?? [];
  return modules.length === 0 ? undefined : { folder: paths.sources, modules };
}

/** Whether a module's source can be stored. Installed packages and non-text modules, such as addons, are excluded. */
export const isStorableModule = (path: string): boolean =>
  /\.(?:[cm]?[jt]sx?|json)$/.test(path) && !path.includes("/node_modules/");

/** How the function of a run is restored. */
interface RestoreOptions {
  readonly move: Move | undefined;
  /** If true, the current source files are used, even if they were edited. */
  readonly reload: boolean;
  /** Whether the calls run for the program that has submitted them, and not for a later resume. */
  readonly isSubmitted: boolean;
}

/**
 * Restores the function of a run, and remembers its stored form so that it keeps the same hash.
 *
 * @throws FunctionShipError if it cannot be loaded here; file system errors
 */
export async function restoreFunction(
  storedRun: StoredRun,
  { move, reload, isSubmitted }: RestoreOptions,
): Promise<AnyFunction> {
  const { command, ...storedCode } = await readCode(storedRun, move);
  if (command !== undefined)
    return createCommandFunction(command, storedRun.run.function) as AnyFunction;
  const code = reload ? framesToCode(withCurrentModules(storedCode.frames)) : storedCode;
  const stored = await decodeValue(code.frames);
  if (typeof stored === "function") {
    restoredCode.set(stored, code);
    if (reload) reloadedFunctions.add(stored);
    return stored as AnyFunction;
  }
  const { target, keywords } = stored as PythonFunctionInfo;
  if (target.type === "module") {
    const moduleFunction = python(`${target.module}:${target.name}`).with(keywords);
    if (!reload && (await hasStoredModules(storedRun)))
      restoredCode.set(moduleFunction, storedCode);
    return moduleFunction;
  }
  const { text, name, filename, pickled } = target.source;
  if (pickled !== undefined) {
    // The run folder may have been moved. A resume has no kernel, whose packages its calls would have to match.
    const versions = isSubmitted ? pickled.versions : undefined;
    const fn = pythonFromText({
      ...target.source,
      pickled: { ...pickled, folder: storedRun.paths.objects, versions },
    });
    if (!reload) restoredCode.set(fn, storedCode);
    return fn;
  }
  const { pythonFile = "" } = storedRun.run;
  const path = move?.(pythonFile) ?? pythonFile;
  if (reload && existsSync(path)) return python(`${path}:${name}`).with(keywords);
  const fn = pythonFromText({ text, name, filename }, path || undefined).with(keywords);
  restoredCode.set(fn, storedCode);
  return fn;
}
