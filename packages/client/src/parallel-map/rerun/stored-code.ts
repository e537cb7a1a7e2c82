// The function of a run as its folder keeps it: packed for JavaScript, and as plain data for a command
// or a Python function, so that these do not depend on the version that stored them.

import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import type { CommandSpec } from "@acme/calls";
import type { PickledFunction } from "@acme/protocol";
import {
  codePath,
  FileRecord,
  type Move,
  olderCodeHash,
  olderCommandFrames,
  type RunPaths,
  readFrames,
  refOf,
  type StoredRun,
} from "@acme/runs";
import {
  codeChanges,
  codeHash,
  decodeValue,
  encodeValue,
  packFunction,
  relocate,
  type Snapshot,
  type StoredModules,
  withCurrentModules,
} from "@acme/serialize";
import { commandOf, commandSpec } from "../../command/command.js";
import type { AnyFunction } from "../../graph/task-batch.js";
import type { PythonFacts } from "../../python/python-facts.js";
import { python, pythonFacts, pythonFromText } from "../../python/python-function.js";
import { namedArgumentsMarker } from "../../python/shell-inputs.js";
import { changedParts } from "./pickled-changes.js";
import { formerMapOf } from "./pickled-map.js";

type Frames = readonly Uint8Array[];

/** A function as a run knows it. */
export interface Code {
  /** Of what it does: its place in its file may change. */
  readonly hash: string;
  /** The hash that an earlier version of acme has recorded for the same code. */
  readonly formerHash?: string | undefined;
  readonly frames: Frames;
  /** Of a function from Python: the fingerprints that version 0.3.0 would have given it. */
  readonly formerParts?: PickledFunction["parts"] | undefined;
}

const restored = new WeakMap<object, Code>();

/** Whether a function came out of the records of a run. */
export const isRestored = (fn: AnyFunction): boolean => restored.has(fn);

/** Restored with the present text of their modules. */
const reloaded = new WeakSet<object>();

/** Whether calls run the stored version of a function, and not what its files say now. */
export const runsAsStored = (fn: AnyFunction): boolean => isRestored(fn) && !reloaded.has(fn);

/**
 * @param snapshot - knows what it had captured when the run was asked for
 * @throws FunctionShipError if it cannot leave the process
 */
export async function storedCodeOf(fn: AnyFunction, snapshot?: Snapshot): Promise<Code> {
  const known = restored.get(fn);
  if (known !== undefined) return known;
  const spec = commandSpec(fn);
  if (spec !== undefined) return commandCode(spec);
  const facts = pythonFacts(fn);
  if (facts === undefined) return codeOf((await packFunction(fn, { snapshot })).frames);
  const code = await pythonCode(facts);
  const formerParts = formerMapOf(fn)?.parts;
  if (formerParts === undefined) return code;
  return { ...code, formerParts, formerHash: codeHash((await encodeParts(formerParts)).frames) };
}

async function pythonCode({ target, keywords }: PythonFacts): Promise<Code> {
  const { [namedArgumentsMarker]: _, ...hashed } = keywords;
  const stored = await encodeValue({ target, keywords }, { refOf });
  // The pickle of a function differs from process to process, and its fingerprints do not.
  const parts = pickledIn({ target })?.parts;
  const identity = await (parts
    ? encodeParts(parts)
    : encodeValue({ target, keywords: hashed }, { refOf }));
  return { ...codeOf(identity.frames), frames: stored.frames };
}

const encodeParts = (parts: PickledFunction["parts"]) =>
  encodeValue(Object.entries(parts).sort(), { refOf });

const pickledIn = ({ target }: Partial<PythonFacts> = {}) =>
  target?.type === "source" ? target.source.pickled : undefined;

const codeOf = (frames: Frames): Code => ({
  hash: codeHash(frames),
  formerHash: olderCodeHash(frames),
  frames,
});

/** Declaring files changes no result, so they are stored but not hashed. */
async function commandCode(command: CommandSpec): Promise<Code> {
  const { files: _, ...rest } = command;
  const { frames } = await encodeValue({ command });
  return { hash: createHash("sha256").update(JSON.stringify(rest)).digest("hex"), frames };
}

/** The function that a run was last computed with; its command, if it is one. */
async function readCode(
  { run, paths }: Pick<StoredRun, "run" | "paths">,
  move: Move | undefined,
): Promise<Code & { readonly command?: CommandSpec }> {
  const { sha256 = "", stored = sha256 } = run.code.at(-1) ?? {};
  const read = readFrames(codePath(paths, stored));
  const frames = relocate(read, import.meta.url, move);
  const bound = olderCommandFrames(frames);
  // Only data: comparing a map with a stored run must not execute anything of that run.
  const data = await dataIn(bound ?? frames);
  const command = bound ? (data as CommandSpec | undefined) : data?.command;
  if (command !== undefined) return { ...(await commandCode(command)), command };
  const isMarked =
    data?.keywords?.[namedArgumentsMarker] !== undefined || pickledIn(data) !== undefined;
  return isMarked ? { ...(await pythonCode(data as PythonFacts)), frames } : codeOf(frames);
}

/** The keyword arguments of a run's Python function; none for any other function. */
export async function storedKeywords(storedRun: StoredRun): Promise<PythonFacts["keywords"]> {
  return (await dataIn((await readCode(storedRun, undefined)).frames))?.keywords ?? {};
}

/** The files of pickled objects that a run's function and inputs need; undefined for any other function. */
export async function storedObjectFiles(
  storedRun: StoredRun,
): Promise<readonly string[] | undefined> {
  if (!existsSync(storedRun.paths.objects)) return undefined;
  return pickledIn(await dataIn((await readCode(storedRun, undefined)).frames))?.files;
}

/** Undefined unless the run has a function that Python has pickled, and its record can be read. */
export async function storedPickled(storedRun: StoredRun): Promise<PickledFunction | undefined> {
  const code = await readCode(storedRun, undefined).catch(() => undefined);
  return code && pickledIn(await dataIn(code.frames));
}

type StoredData = Partial<PythonFacts> & { readonly command?: CommandSpec };

async function dataIn(frames: Frames): Promise<StoredData | undefined> {
  try {
    return (await decodeValue(frames, { onlyData: true })) as StoredData;
  } catch {
    // It is a function.
    return undefined;
  }
}

/**
 * How a function differs from that of a run, as parts of a sentence; a move of its project is no
 * difference.
 */
export async function codeDifferences(
  code: Code,
  storedRun: StoredRun,
  move: Move | undefined,
): Promise<readonly string[]> {
  const { sha256, stored = sha256 } = storedRun.run.code.at(-1) ?? {};
  if (stored === undefined || stored === code.hash || stored === code.formerHash) return [];
  const unknown = ["the function or something it uses changed"];
  try {
    if ((await readCode(storedRun, undefined)).hash === code.hash) return [];
    const before = await readCode(storedRun, move);
    if (before.hash === code.hash) return [];
    if (before.command !== undefined) return ["the command, its options or its directory changed"];
    const changes = (await pickledChanges(before, code)) ?? codeChanges(before.frames, code.frames);
    return changes.length === 0 ? unknown : changes;
  } catch {
    // Where the old version cannot be read, there is another one all the same.
    return unknown;
  }
}

/** Undefined unless both functions are pickled ones. */
async function pickledChanges(stored: Code, code: Code): Promise<string[] | undefined> {
  const before = pickledIn(await dataIn(stored.frames));
  const now = pickledIn(await dataIn(code.frames));
  if (before === undefined || now === undefined) return undefined;
  if (before.format === now.format) return changedParts({ before, now });
  return code.formerParts ? changedParts({ before, now: { ...now, parts: code.formerParts } }) : [];
}

/** Runs of earlier versions have none, nor have those on Dask's workers. */
async function hasStoredModules(storedRun: StoredRun): Promise<boolean> {
  const { watched } = await FileRecord.read(storedRun, storedRun.run.place?.cwd ?? process.cwd());
  return (watched?.sources.length ?? 0) > 0;
}

/** The JavaScript modules of a run's last accepted plan; undefined if it has none. */
export function storedModulesOf(paths: RunPaths, record: FileRecord): StoredModules | undefined {
  const modules = record.watched?.sources.filter(([path]) => isStorableModule(path)) ?? [];
  return modules.length === 0 ? undefined : { folder: paths.sources, modules };
}

/** Not installed packages, nor what node cannot load from a text, such as an addon. */
export const isStorableModule = (path: string): boolean =>
  /\.(?:[cm]?[jt]sx?|json)$/.test(path) && !path.includes("/node_modules/");

/** How the function of a run is restored. */
interface Restoring {
  readonly move: Move | undefined;
  /** Its files are taken as they are now, and need not be what they were. */
  readonly reload: boolean;
}

/**
 * The function of a run, which is known by what it was stored as from then on.
 *
 * @throws FunctionShipError if it cannot be loaded here; errors of the file system
 */
export async function restoreFunction(
  storedRun: StoredRun,
  { move, reload }: Restoring,
): Promise<AnyFunction> {
  const { command, ...read } = await readCode(storedRun, move);
  if (command !== undefined) return commandOf(command, storedRun.run.function) as AnyFunction;
  const code = reload ? codeOf(withCurrentModules(read.frames)) : read;
  const stored = await decodeValue(code.frames);
  if (typeof stored === "function") {
    restored.set(stored, code);
    if (reload) reloaded.add(stored);
    return stored as AnyFunction;
  }
  const { target, keywords } = stored as PythonFacts;
  if (target.type === "module") {
    const named = python(`${target.module}:${target.name}`).with(keywords);
    if (!reload && (await hasStoredModules(storedRun))) restored.set(named, read);
    return named;
  }
  const { text, name, filename, pickled } = target.source;
  if (pickled !== undefined) {
    // The run folder may have been moved.
    const fn = pythonFromText({
      ...target.source,
      pickled: { ...pickled, folder: storedRun.paths.objects },
    });
    if (!reload) restored.set(fn, read);
    return fn;
  }
  const { pythonFile = "" } = storedRun.run;
  const path = move?.(pythonFile) ?? pythonFile;
  if (reload && existsSync(path)) return python(`${path}:${name}`).with(keywords);
  const fn = pythonFromText({ text, name, filename }, path || undefined).with(keywords);
  restored.set(fn, read);
  return fn;
}
