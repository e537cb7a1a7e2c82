// Begins a run in its folder or goes on with the one that is there: becomes its owner, refuses what does
// not belong to it, and finds out what became of each call. What is true is in the files of the results;
// the journal `.acme/manifest.ndjson`, a line per event, saves opening each, and a line that was torn by
// a crash is as good as none.
import { randomInt, randomUUID } from "node:crypto";
import { type FileHandle, mkdir, open, readFile, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { isTemporaryName } from "@acme/hdf5";
import { codeChanges } from "@acme/serialize";
import { mapLimits, recordLimits } from "../../limits.js";
import {
  checksum,
  describeResult,
  type WrittenResult,
  writeFrames,
} from "../calls/result-files.js";
import type { StorageRules } from "../calls/result-values.js";
import type { MapPlan } from "../compute-options.js";
import {
  CodeChangedError,
  InputsChangedError,
  OutputExistsError,
  systemCodeOf,
} from "../map-errors.js";
import { newCodeText } from "../run-report.js";
import { resultsInside } from "./container.js";
import {
  type Code,
  compareInputs,
  type EncodedInputs,
  encodeInputs,
  isInContainer,
  type KnownRun,
  knownRun,
  type RunFile,
  readCode,
  readRunFile,
  storedCodeOf,
  storedRules,
  writeRunFile,
} from "./run-description.js";
import {
  codePath,
  forEachFile,
  namesIn,
  OwnerToken,
  type RunPaths,
  removeTemporaries,
  runPaths,
} from "./run-paths.js";

/** A map whose results are to be files. */
export interface MapOnDisk extends MapPlan {
  readonly rules: StorageRules;
}

/** A run that this process owns; its journal says what is done. */
export interface OpenRun extends KnownRun {
  readonly owner: OwnerToken;
  readonly journal: Journal;
  /** Counts how often this run was begun: 1 for a new one. */
  readonly session: number;
  /** Nothing of the run was there before. */
  readonly isNew: boolean;
  /** The container has all results, and the files of the calls may be gone. */
  readonly isInside: boolean;
  /** What the user should know about what was found. */
  readonly notes: readonly string[];
}

interface Packed {
  readonly code: Code;
  readonly inputs: EncodedInputs;
}

/**
 * @param folder - of the run @param name - of the function in file names
 * @throws OutputExistsError if there are results without records; RunInUseError,
 *   InputsChangedError, CodeChangedError, FunctionShipError
 */
export async function openRun(map: MapOnDisk, folder: string, name: string): Promise<OpenRun> {
  const code = await storedCodeOf(map.fn, map.inputs.snapshot);
  const packed = { code, inputs: await encodeInputs(map.inputs) };
  const { paths, isGuest } = await placeOf(map, folder, name);
  const owner = await OwnerToken.claim(paths.records);
  try {
    await removeTemporaries(paths.records);
    await removeTemporaries(folder, [paths.container, paths.provenance]);
    const before = await readRunFile(paths.run);
    const run = before ?? (await beginRun(map, packed, paths));
    const known = knownRun(run, folder, isGuest);
    if (before !== undefined) return { ...(await goOn(map, packed, known)), owner };
    const journal = new Journal();
    await journal.append(paths.journal);
    return { ...known, owner, journal, session: 1, isNew: true, isInside: false, notes: [] };
  } catch (error) {
    await owner.release();
    throw error;
  }
}

/** The records of this function: the main ones unless another function has them. */
async function placeOf({ rules: { kind } }: MapOnDisk, folder: string, name: string) {
  const first = await readRunFile(runPaths(folder, { name }).run);
  const isGuest = first !== undefined && first.name !== name;
  const paths = runPaths(folder, { name, kind, isGuest });
  if ((await readRunFile(paths.run)) === undefined) {
    // Files that a run without a folder of its own would write over.
    const results = kind === "serialized" ? (await resultNames(paths)).files.values() : [];
    const serialized = [...results].map((file) => join(folder, file));
    const places = kind === "serialized" ? serialized : [paths.payload, paths.container];
    for (const path of places) if (await isThere(path)) throw new OutputExistsError(path);
  }
  await mkdir(paths.records, { recursive: true });
  return { paths, isGuest };
}

/** Code and inputs first: a run whose `run.json` is there can be restored. */
async function beginRun(
  { fn, inputs, rules, options: { fsync = true, seed } }: MapOnDisk,
  packed: Packed,
  paths: RunPaths,
): Promise<RunFile> {
  const created = new Date().toISOString();
  const run: RunFile = {
    schema: 1,
    runId: randomUUID(),
    function: fn.name || "anonymous",
    name: paths.name,
    count: Number.isFinite(inputs.count) ? inputs.count : null,
    created,
    ...storedRules(rules),
    fsync,
    seed: seed ?? randomInt(mapLimits.seeds),
    code: [{ sha256: packed.code.hash, since: created }],
    inputs: packed.inputs.facts,
  };
  const how = { replace: true, syncsFolder: false };
  const storing = run.inputs.stored && writeFrames(paths.inputs, packed.inputs.frames, how);
  await Promise.all([storeCode(paths, packed.code), storing]);
  if (!(await writeRunFile(paths.run, run, false))) throw new OutputExistsError(paths.run);
  await mkdir(paths.payload, { recursive: true });
  return run;
}

async function isThere(path: string): Promise<boolean> {
  try {
    await stat(path);
    return true;
  } catch (error) {
    if (systemCodeOf(error) === "ENOENT") return false;
    throw error;
  }
}

/** Its name is flushed with that of `run.json`, which comes after it. */
async function storeCode(paths: RunPaths, { hash, frames }: Code): Promise<void> {
  const path = codePath(paths, hash);
  if (!(await isThere(path))) await writeFrames(path, frames, { syncsFolder: false });
}

async function goOn(map: MapOnDisk, packed: Packed, known: KnownRun) {
  const { run, paths } = known;
  await compareInputs(map.inputs, packed.inputs, known);
  compareOptions(map, known);
  const journal = await Journal.read(paths.journal);
  await refuseOtherCode(map, packed.code, { known, done: journal.done.size });
  await mkdir(paths.payload, { recursive: true });
  const inside = isInContainer(run) ? await resultsInside(known, journal.done) : undefined;
  const copies = map.options.cleanupPayload === true || run.output === "single";
  const found: FoundResults =
    inside === undefined
      ? await findResults(known, journal, { removes: true, copies })
      : { done: inside, adopted: [], damaged: [] };
  // A file that does not say which code made it is of the session before, whose code that was.
  const codeHash = run.code.at(-1)?.sha256 ?? "";
  journal.done = new Map([...found.done].map(([i, result]) => [i, { codeHash, ...result }]));
  const next = await acceptCode(map, packed.code, known);
  await journal.append(paths.journal);
  for (const i of found.adopted) {
    const { codeHash: code = "", ...result } = found.done.get(i) as WrittenResult;
    journal.add({ state: "done", t: Date.now(), i, ...result, code, adopted: true });
  }
  const session = 1 + journal.sessions;
  const isInside = inside !== undefined;
  const notes = found.damaged.length === 0 ? [] : [`${damagedText(found)}: computed again`];
  return { ...known, run: next, journal, session, isNew: false, isInside, notes };
}

/** Results that were stored or made otherwise do not belong together. */
function compareOptions({ rules, options: { seed } }: MapOnDisk, { run, paths }: KnownRun): void {
  const { resultShape, resultDtype, output = "files" } = run;
  // Earlier versions stored float64 unless they were told otherwise; such a run goes on as it began.
  const isOlder = rules.layout !== null && rules.dtype === null && resultDtype === "float64";
  const now = JSON.stringify(storedRules(isOlder ? { ...rules, dtype: "float64" } : rules));
  if (now !== JSON.stringify({ resultShape, resultDtype, output })) {
    const why = "output, resultShape or resultDtype is not what it was";
    throw new InputsChangedError(paths.records, why);
  }
  if (seed === undefined || seed === (run.seed ?? 0)) return;
  throw new InputsChangedError(paths.records, `the seed was ${run.seed ?? 0}, not ${seed}`);
}

/** @throws CodeChangedError if another version made results, unless that is accepted */
async function refuseOtherCode(
  { options: { resume, advice } }: MapOnDisk,
  { hash, formerHash, frames }: Code,
  { known, done }: { readonly known: KnownRun; readonly done: number },
): Promise<void> {
  const { run, paths } = known;
  const recorded = run.code.at(-1)?.sha256;
  const isKnown = recorded === hash || recorded === formerHash;
  if (isKnown || done === 0 || resume?.acceptNewCode === true) return;
  // Where the old version cannot be read it can be said all the same that there is another one.
  const before = await readCode(known).catch(() => undefined);
  let changes: readonly string[] = [];
  try {
    if (before !== undefined) changes = codeChanges(before.frames, frames);
  } catch {}
  throw new CodeChangedError(paths.records, { name: run.name, done, changes }, newCodeText(advice));
}

/** Writes down the new code, if it is new, and a weaker promise of durability, if it is weaker. */
async function acceptCode(
  { options }: MapOnDisk,
  packed: Code,
  { run, paths }: KnownRun,
): Promise<RunFile> {
  const isNewCode = run.code.at(-1)?.sha256 !== packed.hash;
  const fsync = run.fsync && (options.fsync ?? true);
  if (!isNewCode && fsync === run.fsync) return run;
  const since = new Date().toISOString();
  const code = isNewCode ? [...run.code, { sha256: packed.hash, since }] : run.code;
  await storeCode(paths, packed);
  const next = { ...run, code, fsync };
  await writeRunFile(paths.run, next, true);
  return next;
}

/** Where and how one call ran; all that is known of it. */
export interface CallFacts {
  readonly attempt?: number | undefined;
  /** Address or name of the worker. */
  readonly worker?: string | undefined;
  readonly host?: string | undefined;
  /** The batch system's id of the job that the worker belonged to. */
  readonly job?: string | undefined;
}

/** One line. */
export type JournalEntry =
  | { readonly state: "began"; readonly t: number; readonly session: number; readonly code: string }
  | (CallFacts &
      Pick<WrittenResult, "file" | "bytes" | "crc32" | "shapes" | "dtype" | "apart"> & {
        readonly state: "done";
        readonly t: number;
        readonly i: number;
        readonly code: string;
        readonly ms?: number | undefined;
        /** Found on disk by a later session, which had no line about it. */
        readonly adopted?: true | undefined;
      })
  | (CallFacts & {
      readonly state: "failed";
      readonly t: number;
      readonly i: number;
      readonly code: string;
      readonly error: string;
    })
  | { readonly state: "ended"; readonly t: number; readonly outcome: string };

/** Reads a journal and appends to it; entries wait a moment for each other, and no caller for any. */
export class Journal {
  /** The last word on each call that is done; a session corrects it by what the files say. */
  done = new Map<number, WrittenResult>();
  /** The errors of calls that failed before, and were not done since. */
  readonly failed = new Map<number, string>();
  /** How often the run was begun. */
  sessions = 0;
  /** It was begun, and nobody has written that it ended. */
  isOpen = false;
  /** What this session added. */
  readonly #added = { computed: 0, failed: 0, ms: 0, hosts: new Set(), jobs: new Set() };
  #handle: FileHandle | undefined;
  #waiting: string[] = [];
  #isTorn = false;
  #timer: NodeJS.Timeout | undefined;
  #writing: Promise<void> = Promise.resolve();

  /** An absent one is empty, and lines that are no entry are left out. */
  static async read(path: string): Promise<Journal> {
    const journal = new Journal();
    const text = await readFile(path, "utf8").catch((error: unknown) => {
      if (systemCodeOf(error) === "ENOENT") return "";
      throw error;
    });
    for (const line of text.split("\n")) {
      const entry = entryIn(line);
      if (entry !== undefined) journal.#take(entry);
    }
    return journal;
  }

  /** Makes it possible to add entries. The last line may be torn. */
  async append(path: string): Promise<void> {
    this.#handle = await open(path, "a");
    this.#isTorn = (await this.#handle.stat()).size > 0;
  }

  /** Costs no I/O. What cannot be written costs time at the next session and nothing else. */
  add(entry: JournalEntry): void {
    const added = this.#added;
    if ("host" in entry && entry.host !== undefined) added.hosts.add(entry.host);
    if ("job" in entry && entry.job !== undefined) added.jobs.add(entry.job);
    if (entry.state === "failed") added.failed += 1;
    if (entry.state === "done" && !entry.adopted) {
      added.computed += 1;
      added.ms += entry.ms ?? 0;
    }
    this.#waiting.push(JSON.stringify(entry));
    this.#timer ??= setTimeout(() => this.#flush(), recordLimits.manifestBatchMs);
  }

  /** What became of the calls of this session, and where they ran. */
  get summary() {
    const { computed, failed, ms, hosts, jobs } = this.#added;
    const [hostNames, jobIds] = [[...hosts].sort(), [...jobs].sort()];
    return { computed, failed, computeSeconds: ms / 1_000, hosts: hostNames, jobIds };
  }

  /** Everything that was added is on the disk. */
  async sync(): Promise<void> {
    this.#flush();
    await this.#writing;
    await this.#handle?.sync().catch(() => undefined);
  }

  async close(): Promise<void> {
    this.#flush();
    await this.#writing;
    await this.#handle?.close();
  }

  #take(entry: JournalEntry): void {
    if (entry.state === "began") {
      this.sessions = Math.max(this.sessions, entry.session);
      this.isOpen = true;
    } else if (entry.state === "ended") this.isOpen = false;
    else if (entry.state === "failed") this.failed.set(entry.i, entry.error);
    else {
      const { i, file, bytes, crc32, shapes, dtype, apart, code: codeHash } = entry;
      const arrays = {
        ...(shapes && { shapes }),
        ...(dtype && { dtype }),
        ...(apart && { apart }),
      };
      this.done.set(i, { file, bytes, crc32, codeHash, ...arrays });
      this.failed.delete(i);
    }
  }

  #flush(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (this.#waiting.length === 0) return;
    const text = `${this.#waiting.join("\n")}\n`;
    this.#waiting = [];
    this.#writing = this.#writing.then(async () => {
      try {
        // Half a line before these would swallow the first of them.
        await this.#handle?.appendFile(this.#isTorn ? `\n${text}` : text);
        this.#isTorn = false;
      } catch {
        this.#isTorn = true;
      }
    });
  }
}

function entryIn(line: string): JournalEntry | undefined {
  if (line === "") return undefined;
  try {
    const value: unknown = JSON.parse(line);
    return isEntry(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

function isEntry(value: unknown): value is JournalEntry {
  if (typeof value !== "object" || value === null || !("state" in value)) return false;
  if (value.state === "began" || value.state === "ended") return true;
  if (!("i" in value) || !Number.isSafeInteger(value.i)) return false;
  if (value.state === "failed") return true;
  if (value.state !== "done" || !("file" in value) || !("bytes" in value)) return false;
  return typeof value.file === "string" && Number.isSafeInteger(value.bytes);
}

/** How many calls there must be, as far as results tell. */
export function callsIn(...results: readonly ReadonlyMap<number, unknown>[]): number {
  let last = -1;
  for (const one of results) for (const index of one.keys()) last = Math.max(last, index);
  return last + 1;
}

/** What lies in the folder of the results of a run, by name. */
export interface ResultNames {
  /** The file of each call that has one, by index. */
  readonly files: ReadonlyMap<number, string>;
  /** Temporary files, and outputs without the file that tells of them: their processes died. */
  readonly leftOver: readonly string[];
  /** What belongs to no call. */
  readonly others: readonly string[];
}

export async function resultNames({
  payload,
  name,
}: Pick<RunPaths, "payload" | "name">): Promise<ResultNames> {
  const found = new Map<number, string>();
  const [leftOver, others]: [string[], string[]] = [[], []];
  const there = new Set(await namesIn(payload));
  for (const file of there) {
    const index = indexOf(file, name);
    const output = /^(.+)\.result_\d+\.msgpack$/.exec(file)?.[1];
    const isOutput = output !== undefined && indexOf(`${output}.h5`, name) !== undefined;
    if (isTemporaryName(file) || (isOutput && !there.has(`${output}.h5`))) leftOver.push(file);
    else if (index === undefined && !isOutput) others.push(file);
    // Of two forms of one result, by two attempts, the container can show the first.
    else if (index !== undefined && (file.endsWith(".h5") || !found.has(index)))
      found.set(index, file);
  }
  return { files: new Map([...found].sort(([a], [b]) => a - b)), leftOver, others };
}

/** The number of the call that a file name belongs to. */
function indexOf(file: string, name: string): number | undefined {
  if (!file.startsWith(`${name}_`)) return undefined;
  const digits = /^(0|[1-9]\d*)\.(?:h5|msgpack|pickle)$/.exec(file.slice(name.length + 1))?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** Results that are on disk, whole. */
export interface FoundResults {
  readonly done: Map<number, WrittenResult>;
  /** Calls whose files were whole but not in the journal. */
  readonly adopted: readonly number[];
  /** Files whose content has changed since they were written. */
  readonly damaged: readonly string[];
}

export function damagedText({ damaged }: FoundResults): string {
  const more = damaged.length > mapLimits.fallbacksTold ? `, … (${damaged.length} files)` : "";
  return `damaged, with a wrong checksum: ${damaged.slice(0, mapLimits.fallbacksTold).join(", ")}${more}`;
}

/**
 * Looks which results are there. A file that the journal knows must have its size and checksum; every
 * other file is opened. Results too large to be copied into the container are not read again.
 *
 * @param options - `removes`: what is no result is removed, halves of files and temporary ones;
 *   `copies`: the results go into the container, however large they are
 */
export async function findResults(
  { run, paths }: Pick<KnownRun, "run" | "paths">,
  journal: Journal,
  { removes, copies }: { readonly removes: boolean; readonly copies: boolean },
): Promise<FoundResults> {
  const { payload } = paths;
  const { files, leftOver } = await resultNames(paths);
  const remove = async (file: string): Promise<void> => {
    if (removes) await rm(join(payload, file), { force: true });
  };
  for (const file of leftOver) await remove(file);
  const bytes = [...journal.done.values()].reduce((sum, result) => sum + result.bytes, 0);
  const isStacked = run.resultShape !== null && (run.count ?? Infinity) > mapLimits.viewFiles;
  const reads = copies || isStacked || !run.fsync || bytes <= mapLimits.containerBytes;
  const found: [number, WrittenResult, boolean][] = [];
  const damaged: string[] = [];
  await forEachFile(files, async ([index, file]) => {
    if (index >= (run.count ?? Number.POSITIVE_INFINITY)) return;
    const [path, known] = [join(payload, file), journal.done.get(index)];
    if (known?.file === file && (await stat(path)).size === known.bytes) {
      if (!reads || (await checksum(path)) === known.crc32)
        return void found.push([index, known, false]);
      damaged.push(file);
      return remove(file);
    }
    // Nothing was flushed: headers may be there without elements, and only a checksum tells.
    const result = run.fsync ? await describeResult(payload, file) : undefined;
    if (result !== undefined) found.push([index, result, true]);
    else await remove(file);
  });
  found.sort(([a], [b]) => a - b);
  return {
    done: new Map(found.map(([index, result]) => [index, result])),
    adopted: found.filter(([, , isNew]) => isNew).map(([index]) => index),
    damaged: damaged.sort(),
  };
}
