// Begins a run in its folder or goes on with the one that is there: becomes its owner, finds the results,
// has the map compared with the run, and refuses it or has the records brought in line with it.

import { randomInt, randomUUID } from "node:crypto";
import { existsSync, statSync } from "node:fs";
import { mkdir, readdir, rm, rmdir, unlink } from "node:fs/promises";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { Wording } from "@acme/runtime/text";
import { mapLimits } from "../../limits.js";
import type { WrittenResult } from "../calls/result-files.js";
import type { StorageRules } from "../calls/result-values.js";
import { type MapPlan, storageRules } from "../compute-options.js";
import { takeOverDetached } from "../detached/take-over.js";
import { InputsChangedError, OutputExistsError } from "../map-errors.js";
import { type Comparison, compareRun, type RunAndMap } from "../rerun/compare-run.js";
import type { HashFiles } from "../rerun/file-records.js";
import { byPosition } from "../rerun/match-calls.js";
import { planText } from "../rerun/plan-text.js";
import { countInside, ownAttributes, resultsInside } from "./container.js";
import {
  damagedText,
  type FoundResults,
  findResults,
  isCopied,
  resultNames,
} from "./found-results.js";
import { Journal } from "./journal.js";
import { earlierAttributes } from "./provenance.js";
import { reviseRun } from "./revise-run.js";
import {
  type EncodedInputs,
  encodeInputs,
  isInContainer,
  type KnownRun,
  knownRun,
  type RunFile,
  readRunFile,
  recordedName,
  storedRules,
} from "./run-description.js";
import { OwnerToken } from "./run-owner.js";
import {
  discardRunFolder,
  fileNameOf,
  givenFolder,
  type RunPaths,
  removeTemporaries,
  runPaths,
} from "./run-paths.js";
import { refuseLinks } from "./run-trust.js";
import { promoteLeftOver, stagedResults } from "./staged-results.js";
import { storedCodeOf } from "./stored-code.js";

/** A map whose results are to be files, and where. */
export interface MapOnDisk extends MapPlan {
  readonly rules: StorageRules;
  readonly cwd: string;
  readonly folder: string;
  /** Of the function in file names. */
  readonly name: string;
  readonly hashElsewhere: HashFiles;
}

/** A run that this process owns, in line with its map. */
export interface OpenRun extends KnownRun, Pick<Comparison, "files" | "products"> {
  readonly owner: OwnerToken;
  readonly journal: Journal;
  /** The results that are there, by position. */
  readonly done: Map<number, WrittenResult>;
  /** Counts how often this run was begun: 1 for a new one. */
  readonly session: number;
  /** Nothing of the run was there before. */
  readonly isNew: boolean;
  /** The container has all results, and the files of the calls may be gone. */
  readonly isInside: boolean;
  /** The container has all results and says all that it would say if it were written again. */
  readonly isSettled: boolean;
  /** What an update does, in words. */
  readonly plan: string | undefined;
  /** What the user should know about what was found. */
  readonly notes: readonly string[];
}

/**
 * @throws OutputExistsError if there are results without records; RunInUseError, RunDetachedError,
 *   InputsChangedError, CodeChangedError, DeclaredFileError, FunctionShipError
 */
export async function openRun(map: MapOnDisk): Promise<OpenRun> {
  const packed = await pack(map);
  const { paths, isGuest } = await placeInFolder(map);
  refuseLinks(paths);
  if (map.coordinator === undefined) await takeOverDetached(paths);
  await mkdir(paths.records, { recursive: true });
  const owner = await OwnerToken.claim(paths.records);
  let journal = new Journal();
  try {
    await removeTemporaries(paths.records);
    await removeTemporaries(map.folder, [paths.container, paths.provenance]);
    const before = await readRunFile(paths.run);
    const known = await knownRun(before ?? newRun(map, packed.inputs), map.folder, isGuest);
    compareOptions(map, known);
    if (before !== undefined) journal = await Journal.read(paths.journal);
    await journal.append(paths.journal);
    await promoteLeftOver(known, journal);
    const opened = await goOn(
      map,
      { ...packed, known, crashedAfterMs: journal.crashedAfterMs },
      journal,
    );
    return {
      ...opened,
      owner,
      journal,
      session: 1 + journal.sessions,
      isNew: before === undefined,
    };
  } catch (error) {
    await journal.close();
    if (existsSync(paths.run)) await owner.release();
    else await removeRecords(paths);
    throw error;
  }
}

/** What {@link openRun} would do for an update, in words. Changes nothing, and owns nothing. */
export async function planRun(
  asked: MapPlan,
  hashElsewhere: HashFiles,
): Promise<readonly string[]> {
  // A map without a folder has nothing to compare with, like one whose folder is not there.
  const folder = givenFolder(asked.options.outputDir ?? `ACME_${randomUUID()}`);
  const map = { ...(await mapOnDisk(asked, hashElsewhere)), folder };
  const packed = await pack(map);
  const { paths, isGuest } = await placeInFolder(map);
  const run = (await readRunFile(paths.run)) ?? newRun(map, packed.inputs);
  const known = await knownRun(run, map.folder, isGuest);
  compareOptions(map, known);
  const journal = await Journal.read(paths.journal);
  const found = await resultsOf(known, journal, {
    removes: false,
    checksSinceMs: lastWriteMs(paths),
  });
  const done = new Map([...found.done, ...(await stagedResults(known, journal))]);
  const given = {
    ...packed,
    map,
    known,
    done,
    crashedAfterMs: journal.crashedAfterMs,
    hashElsewhere,
  };
  const { plan, notes } = await compareRun(given);
  return [...notes, planText(plan)];
}

async function pack({ fn, inputs }: MapOnDisk): Promise<Pick<RunAndMap, "code" | "inputs">> {
  return { code: await storedCodeOf(fn, inputs.snapshot), inputs: await encodeInputs(inputs) };
}

/** The records of this function: the main ones unless another function has them. */
async function placeInFolder({ rules: { kind }, folder, name }: MapOnDisk) {
  const first = await readRunFile(runPaths(folder, { name }).run);
  const isGuest = first !== undefined && first.name !== name;
  const paths = runPaths(folder, { name, kind, isGuest });
  if ((await readRunFile(paths.run)) === undefined) {
    // Files that a run without a folder of its own would write over.
    const results = kind === "serialized" ? (await resultNames(paths)).files.values() : [];
    const serialized = [...results].map((file) => join(folder, file));
    const places = kind === "serialized" ? serialized : [paths.payload, paths.container];
    for (const path of places) if (existsSync(path)) throw new OutputExistsError(path);
  }
  return { paths, isGuest };
}

/** Without code: that is added as for any run whose code is new. */
function newRun({ fn, inputs, rules, name, options }: MapOnDisk, encoded: EncodedInputs): RunFile {
  return {
    schema: 1,
    runId: randomUUID(),
    function: fn.name || "anonymous",
    name,
    count: Number.isFinite(inputs.count) ? inputs.count : null,
    created: new Date().toISOString(),
    ...storedRules(rules),
    fsync: options.fsync ?? true,
    seed: options.seed ?? randomInt(mapLimits.seeds),
    code: [],
    inputs: encoded.facts,
  };
}

export async function mapOnDisk(
  plan: MapPlan,
  hashElsewhere: HashFiles,
): Promise<Omit<MapOnDisk, "folder">> {
  const { fn, options, cwd = process.cwd() } = plan;
  const { outputDir } = options;
  const name =
    outputDir === undefined ? fileNameOf(fn) : await recordedName(fn, givenFolder(outputDir));
  return { ...plan, rules: storageRules(options), cwd, name, hashElsewhere };
}

/** Removes what there is of a run that could not begin, unless an earlier session did. */
export async function discardRun(
  { journal, owner, paths: of, isNew }: OpenRun,
  how: { readonly withContainer: boolean },
): Promise<void> {
  await journal.close();
  if (!isNew) return owner.release();
  await rm(of.provenance, { force: true });
  await rm(of.errors, { recursive: true, force: true });
  await removeRecords(of);
  await discardRunFolder(of, how);
}

/** Removes the records of a run that could not begin. Guests keep theirs, which are folders in this one. */
async function removeRecords({ records }: RunPaths): Promise<void> {
  for (const entry of await readdir(records, { withFileTypes: true })) {
    if (entry.isFile()) await unlink(join(records, entry.name));
  }
  await rmdir(records).catch(() => undefined);
}

/** A result that was modified after the run last wrote anything has been changed by somebody else. */
function lastWriteMs({ container, journal }: RunPaths): number {
  const times = [container, journal].map((path) => statSync(path, { throwIfNoEntry: false }));
  return Math.max(...times.map((found) => found?.mtimeMs ?? 0));
}

/** By the numbers of their calls, wherever they are. */
async function resultsOf(
  known: KnownRun,
  journal: Journal,
  how: Parameters<typeof findResults>[2],
): Promise<FoundResults & { readonly isInside: boolean }> {
  const inside = isInContainer(known.run) ? await resultsInside(known, journal.done) : undefined;
  // Outputs that HDF5 cannot hold have stayed without the files of their calls, and are not left over.
  const found = await findResults(known, journal, { ...how, removes: how.removes && !inside });
  // A file that does not say which code made it is of the session before, whose code that was.
  const codeHash = known.run.code.at(-1)?.sha256 ?? "";
  const all = [...(inside ?? []), ...found.done];
  const done = new Map(
    all.map(([i, result]) => [i, result.codeHash ? result : { ...result, codeHash }]),
  );
  return { ...found, done, isInside: inside !== undefined };
}

async function goOn(
  map: MapOnDisk,
  given: Pick<RunAndMap, "code" | "inputs" | "known" | "crashedAfterMs">,
  journal: Journal,
): Promise<Omit<OpenRun, "owner" | "journal" | "session" | "isNew">> {
  const { known } = given;
  const { resume, cleanupPayload, container } = map.options;
  const recent = { removes: true, checksSinceMs: lastWriteMs(known.paths) };
  const first = await resultsOf(known, journal, recent);
  const compared = await compareRun({
    ...given,
    map,
    done: first.done,
    hashElsewhere: map.hashElsewhere,
  });
  if (compared.refusal !== undefined && !resume?.update) throw compared.refusal;
  const isSame = !compared.calls.isRevised && compared.plan.kept === map.inputs.count;
  const cleansUp = cleanupPayload === true || known.run.output === "single";
  const isSettled = isSame && !cleansUp && (await isContainerCurrent(map, known));
  // Nothing damaged is to be copied over a result that the container has.
  const checksAll = !isSettled && (cleansUp || isCopied(known, journal, container === "linked"));
  const found = checksAll
    ? await resultsOf(known, journal, { ...recent, checksSinceMs: -1 })
    : first;
  for (const i of found.adopted) {
    const { codeHash: code = "", ...result } = found.done.get(i) as WrittenResult;
    journal.add({ state: "done", t: Date.now(), i, ...result, code, adopted: true });
  }
  const next = await reviseRun({ ...given, map, ...found, journal, compared });
  const damaged = [...first.damaged, ...(checksAll ? found.damaged : [])];
  const notes = damaged.length === 0 ? [] : [`${damagedText(damaged)}: computed again`];
  return {
    ...next.known,
    ...{ files: compared.files, products: compared.products, isInside: next.isInside, isSettled },
    done: byPosition(next.known.calls, next.done),
    plan: resume?.update || resume?.redo ? planText(compared.plan) : undefined,
    notes: [...compared.notes, ...notes],
  };
}

async function isContainerCurrent({ fn, inputs, options }: MapOnDisk, known: KnownRun) {
  if ((await countInside(known)) === undefined) return false;
  const earlier = await earlierAttributes(known.paths.attributes);
  const ofSession = ["started", "acme_version", "node_version"];
  return Object.entries(ownAttributes(fn, inputs, options)).every(
    ([name, value]) => ofSession.includes(name) || isDeepStrictEqual(earlier[name], value),
  );
}

/** Results that were stored or made otherwise do not belong together. */
function compareOptions({ rules, options: { seed } }: MapOnDisk, { run, paths }: KnownRun): void {
  const { resultShape, resultDtype, output = "files" } = run;
  // Earlier versions stored float64 unless they were told otherwise; such a run goes on as it began.
  const isOlder = rules.layout !== null && rules.dtype === null && resultDtype === "float64";
  const now = JSON.stringify(storedRules(isOlder ? { ...rules, dtype: "float64" } : rules));
  if (now !== JSON.stringify({ resultShape, resultDtype, output })) {
    const why: Wording = (spell) =>
      `output, ${spell("resultShape")} or ${spell("resultDtype")} has changed`;
    throw new InputsChangedError(paths.records, why);
  }
  if (seed === undefined || seed === (run.seed ?? 0)) return;
  throw new InputsChangedError(paths.records, `the seed was ${run.seed ?? 0}, not ${seed}`);
}
