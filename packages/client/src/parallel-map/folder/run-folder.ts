// The folder of one run while this process computes it: what became of each call goes into its
// journal once, and the container, `failures.json` and `provenance.json` are made from that. How
// calls are made is not known here.
import { mkdir, rm, rmdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type Attributes, encodeFile, file, inspectFile, syncFolder } from "@acme/hdf5";
import { encodeValue } from "@acme/serialize";
import type { Client } from "../../client.js";
import { mapLimits } from "../../limits.js";
import type { CallUsages } from "../call-usages.js";
import { writeFrames } from "../calls/frame-files.js";
import {
  holdsNothing,
  type ResultOrigin,
  type StorePlace,
  type WrittenResult,
} from "../calls/result-files.js";
import type { MapPlan } from "../compute-options.js";
import type { JobSize } from "../core/state.js";
import { type FailureRecord, recordOf } from "../failure-text.js";
import {
  argumentColumns,
  TakenArguments,
  type TakenEntries,
  takenColumns,
} from "../given-arguments.js";
import { askWhoSees } from "../map-cluster.js";
import { InputsChangedError, type MapFailure } from "../map-errors.js";
import type { HashFiles } from "../rerun/file-records.js";
import { FileWatch, hashHere } from "../rerun/file-watch.js";
import { type CallList, taskIdAt } from "../rerun/match-calls.js";
import {
  beginContainer,
  type ContainerFields,
  endContainer,
  fieldsIn,
  isSafeView,
  type LinkReason,
  linkResults,
  ownAttributes,
  removeCopied,
} from "./container.js";
import { type ContainerContent, EarlyGroups } from "./container-results.js";
import { holdsSeveral } from "./describe-run.js";
import { ErrorFiles } from "./error-files.js";
import { callsIn, collectLateResults } from "./found-results.js";
import type { CallFacts } from "./journal.js";
import { tidyRunFolders } from "./maintenance.js";
import { discardRun, type MapOnDisk, mapOnDisk, type OpenRun, openRun } from "./open-run.js";
import {
  earlierAttributes,
  provenanceAttributes,
  type SessionFacts,
  type SessionStart,
  sessionStart,
  writeProvenance,
} from "./provenance.js";
import { readTaken, recordColumns, writeRunFile } from "./run-description.js";
import { FolderWatch } from "./run-owner.js";
import * as paths from "./run-paths.js";
import { removeTemporaries } from "./run-paths.js";
import { promote } from "./staged-results.js";

/** How a session ended; `done` and `failed`: every call has. */
export type RunOutcome = "done" | "failed" | "cancelled";

/** What is known of a run when it has been opened. */
interface Opened {
  readonly map: MapOnDisk;
  readonly run: OpenRun;
  readonly start: SessionStart;
  readonly attributes: Attributes;
  readonly errorFiles: readonly string[];
  readonly taken: TakenEntries | undefined;
}

export class RunFolder {
  /** What there is to tell about the place. */
  notes: readonly string[] = [];
  /** Why the container has only links to the results; undefined if it has them, or is not finished. */
  linkedBecause: LinkReason | undefined;
  /** What the finished container has of the objects that calls returned. */
  fields: ContainerFields | undefined;
  /** The function's name in file names, where the folder holds runs of several. */
  nameInFolder: string | undefined;
  /** For the attributes of results; travels with the calls. */
  readonly origin: ResultOrigin;
  /** Nothing of the run was there before. */
  readonly isNew: boolean;
  /** Counts how often this run was begun: 1 for a new one. */
  readonly session: number;
  /** How many results there were from earlier sessions. */
  readonly found: number;
  readonly #opened: Opened;
  readonly #watch: FolderWatch;
  readonly #errors: ErrorFiles;
  readonly files: FileWatch;
  /** Where workers write: not where the results belong, once those may be outdated ones. */
  readonly #written: string;
  readonly #failures: FailureRecord[] = [];
  #failed = 0;
  #where: SessionFacts | undefined;
  #content: ContainerContent;
  #hasMadeContainer = false;
  #elementsKept = 0;
  /** Of inputs that come only when they are read. */
  readonly #taken: TakenArguments | undefined;
  #holdsNothing: (result: WrittenResult) => boolean = () => false;

  private constructor(opened: Opened) {
    const { map, run, attributes } = opened;
    const { paths, rules, journal, calls } = run;
    const { runId, code, fsync, seed = 0 } = run.run;
    this.#opened = opened;
    this.isNew = run.isNew;
    this.session = run.session;
    this.found = run.done.size;
    this.files = new FileWatch(run, map.cwd);
    this.#written = run.run.revision || journal.outdated.size > 0 ? paths.staging : paths.payload;
    this.#watch = new FolderWatch(run.owner, paths.payload);
    this.#errors = new ErrorFiles(run, opened.errorFiles);
    const codeHash = code.at(-1)?.sha256 ?? "";
    this.origin = { runId, codeHash, fsync: map.options.fsync ?? fsync, seed };
    const { layout, kind = "files" } = rules;
    const count = Number.isFinite(map.inputs.count) ? map.inputs.count : 0;
    const inputs = argumentColumns(map.inputs);
    this.#taken = inputs === undefined ? new TakenArguments(map.inputs, opened.taken) : undefined;
    const isLinked = map.options.container === "linked";
    this.#content = {
      paths,
      layout,
      kind,
      count,
      calls,
      outdated: journal.outdated,
      usages: journal.usages,
      attributes,
      inputs,
      isLinked,
    };
    const hasGroups = kind !== "serialized" && layout === null && count <= mapLimits.componentsHeld;
    const early = inputs && hasGroups && !isLinked ? new EarlyGroups(this.#content) : undefined;
    this.#content = { ...this.#content, early };
  }

  /**
   * Makes the folder of a run, or goes on with the run that is in it.
   *
   * @throws OutputExistsError if there are results without records; RunInUseError, InputsChangedError,
   *   CodeChangedError, FunctionShipError; ArgumentError, Hdf5Error for attributes that cannot be stored
   */
  static async open(plan: MapPlan, hashElsewhere: HashFiles = hashHere): Promise<RunFolder> {
    const { outputDir, cleanupThresholdDays, advice } = plan.options;
    const named = await mapOnDisk(plan, hashElsewhere);
    const own = ownAttributes(plan.fn, plan.inputs, plan.options);
    const notes = outputDir === undefined ? await tidyRunFolders(cleanupThresholdDays, advice) : [];
    const place = await paths.makeRunFolder(outputDir);
    const map = { ...named, folder: place };
    const starting = sessionStart(plan.coordinator?.command);
    let run: OpenRun | undefined;
    try {
      run = await openRun(map);
      const start = await starting;
      const earlier = run.isNew ? {} : await earlierAttributes(run.paths.attributes);
      const attributes = { ...earlier, ...provenanceAttributes(run.run, start), ...own };
      // Whoever waits for a cluster is not to learn afterwards that they cannot be written.
      encodeFile(file({ attributes }));
      const { frames } = await encodeValue(attributes);
      await writeFrames(run.paths.attributes, frames, { replace: true });
      const errorFiles = await paths.namesIn(run.paths.errors);
      const taken = await readTaken(run.paths);
      const folder = new RunFolder({ map, run, start, attributes, errorFiles, taken });
      folder.notes = notes;
      if (folder.#content.inputs) await recordColumns(run, folder.#content.inputs);
      if (await holdsSeveral(place)) folder.nameInFolder = run.paths.name;
      return folder;
    } catch (error) {
      // A run that is there already, perhaps in other hands, is none of ours to tidy up.
      if (run === undefined) await paths.removeIfEmpty(place);
      else await discardRun(run, { withContainer: false });
      throw error;
    }
  }

  /** What comparing the map with the folder has shown. */
  get findings(): Pick<OpenRun, "plan" | "notes"> {
    return this.#run;
  }

  get usages(): CallUsages {
    return this.#run.journal.usages;
  }

  get calls(): CallList {
    return this.#run.calls;
  }

  get #run(): OpenRun {
    return this.#opened.run;
  }

  get paths(): paths.RunPaths {
    return this.#run.paths;
  }

  /** The container had all results when the run was opened: the files of the calls may be gone. */
  get isInside(): boolean {
    return this.#run.isInside;
  }

  /** What is on disk, whole, of each call that is done; by position. */
  get done(): ReadonlyMap<number, WrittenResult> {
    return this.#run.done;
  }

  /**
   * Aborted when going on makes no sense: the folder is gone, or another process has taken the run over.
   * The reason is the error to throw.
   */
  get lost(): AbortSignal {
    return this.#watch.lost;
  }

  /** Undefined where there is none: with `"serialized"`. */
  get container(): string | undefined {
    return this.#content.kind === "serialized" ? undefined : this.paths.container;
  }

  /** What workers must know to store results. */
  get job(): StorePlace {
    return {
      name: this.paths.name,
      payload: this.#written,
      ...this.#run.rules,
      origin: this.origin,
    };
  }

  /** The files of the calls go once the container has everything. */
  get #cleansUp(): boolean {
    return this.#content.kind === "single" || this.#opened.map.options.cleanupPayload === true;
  }

  /**
   * Writes down that calls are about to be sent, and makes the container while workers look for the folder,
   * so that results can be looked at while there are more to come.
   *
   * @param client - its workers are asked
   * @throws FolderNotSharedError; OutputExistsError if somebody else has made the container meanwhile
   */
  async begin(where: SessionFacts, client?: Client): Promise<void> {
    const { session } = this;
    const { journal, run, paths } = this.#run;
    this.#where = where;
    const sign = { run: paths.run, runId: run.runId, payload: paths.payload };
    await mkdir(this.#written, { recursive: true });
    await this.files.recorded;
    this.files.begin(client);
    journal.add({ state: "began", t: Date.now(), session, code: this.origin.codeHash });
    // The workers of an earlier coordinator have answered already, and are busy.
    const isTakeOver = session > (this.#opened.map.coordinator?.session ?? session) + 1;
    const [views] = await Promise.all([
      client && !isTakeOver ? askWhoSees(client, sign) : undefined,
      journal.sync(),
      this.#writeProvenance(),
    ]);
    const both = await Promise.allSettled([views?.checked, this.#makeContainer()]);
    for (const one of both) if (one.status === "rejected") throw one.reason;
  }

  async #makeContainer(): Promise<void> {
    if (this.#content.kind !== "files" || this.isInside) return;
    if (!this.isNew) {
      const count = this.#content.count || callsIn(this.done);
      return linkResults(this.#contentOf(count));
    }
    await beginContainer(this.#content);
    this.#hasMadeContainer = true;
  }

  /** With the results that there are now; of inputs that come as they are read, also their number. */
  #contentOf(count: number): ContainerContent {
    const attributes = { ...this.#content.attributes, n_inputs: BigInt(count) };
    const inputs = this.#taken ? takenColumns(this.#taken.taken, count) : this.#content.inputs;
    const results = Array.from({ length: count }, (_, i) => this.done.get(i));
    return { ...this.#content, count, attributes, inputs, results };
  }

  /** Of each call, by its number. */
  get results(): (WrittenResult | undefined)[] {
    return Array.from({ length: this.#content.count }, (_, i) => this.done.get(i));
  }

  /** A call is done. Unless its file has to be moved, that costs no I/O: the journal is written in batches. */
  finished(index: number, written: WrittenResult, facts: CallFacts = {}): void {
    const { small, ...kept } = written;
    const { codeHash: code = this.origin.codeHash, isRows: _, ...result } = kept;
    const { ms, ...where } = facts;
    const { journal, paths, done } = this.#run;
    const i = taskIdAt(this.calls, index);
    const entry = { state: "done", i, ...result, t: Date.now(), ...where, code, ms } as const;
    if (this.#written === paths.payload) journal.add(entry);
    else promote(paths, { journal, entry }, journal.outdated.get(i));
    this.#errors.forget(i);
    this.files.callEnded();
    const isEncoded = this.#content.early?.add(index, written) === true;
    for (const { values } of isEncoded ? [] : (small?.arrays ?? [])) {
      this.#elementsKept += values.length;
    }
    const isKept = !isEncoded && this.#elementsKept <= mapLimits.elementsKept;
    done.set(index, isKept ? written : kept);
  }

  /** A call failed for good. */
  failed(failure: MapFailure): void {
    const { index, taskId: i = index, error, worker, host, jobId: job, durationMs: ms } = failure;
    const why = { error: `${error.name}: ${error.message}`, t: Date.now() };
    const where = { attempt: failure.attempts, worker, host, job, code: this.origin.codeHash, ms };
    this.#run.journal.add({ state: "failed", i, ...why, ...where });
    this.#errors.keep(failure);
    this.#failed += 1;
    if (this.#failures.length < mapLimits.failuresWritten) this.#failures.push(recordOf(failure));
    // That the folder is gone may be the reason, and then the other calls need not be tried.
    this.#watch.lookSoon();
  }

  /** A call was killed, and goes on in a larger job. */
  grown(index: number, attempt: number, size: JobSize): void {
    const i = taskIdAt(this.calls, index);
    this.#run.journal.add({ state: "larger", t: Date.now(), i, attempt, size });
  }

  /** How a call has fared under the earlier coordinators of a detached run: one that failed is not made again. */
  setback(index: number) {
    const since = this.#opened.map.coordinator?.session ?? Number.POSITIVE_INFINITY;
    const entry = this.#run.journal.setbacks.get(taskIdAt(this.calls, index));
    if (entry === undefined || entry.session < since) return undefined;
    if (entry.state === "failed") return this.#errors.recall(entry);
    return { attempts: entry.attempt, size: entry.size };
  }

  /**
   * What a call was given, where that is not known beforehand.
   *
   * @throws InputsChangedError if the result of an earlier start was made from other arguments
   */
  take(index: number, args: () => readonly unknown[]): void {
    if (this.done.has(index) && this.#taken?.differs(index, args())) {
      throw new InputsChangedError(this.paths.records, `call ${index} has other arguments`, index);
    }
    // A result of an earlier start stays with the arguments that made it.
    if (!this.done.has(index) || !this.#taken?.has(index)) this.#taken?.add(index, args());
  }

  /** Path of one result. */
  path({ file, shapes }: WrittenResult): string {
    const isInside = this.#cleansUp || this.isInside;
    return isInside && shapes !== undefined ? this.paths.container : join(this.paths.payload, file);
  }

  /**
   * Files of values that are in another form than was asked for, `.msgpack` and `.pickle`; after `close`
   * without those that have none.
   */
  get fallbacks(): readonly string[] {
    const usual = this.#content.kind === "serialized" ? ".msgpack" : ".h5";
    return this.results.flatMap((result) => {
      if (result === undefined || this.#holdsNothing(result)) return [];
      return result.file.endsWith(usual) ? (result.apart ?? []) : [result.file];
    });
  }

  /** The container is linked, and has no `result_0` although a shape was given. */
  get lacksView(): boolean {
    const { isLinked, layout, count } = this.#content;
    return isLinked === true && layout !== null && !isSafeView(count, this.results);
  }

  /** Rows and columns of what a call returned that may have been meant as a matrix. */
  get rows(): readonly [number, number] | undefined {
    const shapes = this.results.find((result) => result?.isRows)?.shapes;
    return shapes && [shapes.length, shapes[0]?.[0] as number];
  }

  /**
   * Writes what is there into the container, and what failed beside it, and lets go of the folder: others
   * may go on with the run. Call it once, whatever happened.
   *
   * @param count - calls of the run; Infinity: as many as have ended, if it was cut short
   * @param options - `goesOn`: calls that were cancelled may end all the same
   */
  async close(
    outcome: RunOutcome,
    count: number,
    { goesOn = false }: { readonly goesOn?: boolean } = {},
  ): Promise<void> {
    let isAllInside = false;
    await this.#watch.lookNow();
    try {
      if (!this.lost.aborted) {
        // Only a container has to list late results; without one their files are enough.
        if (goesOn && this.#content.kind === "files") {
          await collectLateResults(this.#run, this.#written, (i, late) => this.finished(i, late));
        }
        await this.files.end({ waits: outcome !== "cancelled" });
        // The files of the calls have everything, and one file for all is not worth much before its end.
        const isCut = outcome === "cancelled" && this.#content.kind === "single";
        if (!isCut) isAllInside = await this.#writeResults(count);
      }
    } finally {
      await this.#letGo(outcome);
    }
    if (outcome !== "cancelled" && this.#cleansUp && isAllInside) {
      await removeCopied(this.#run, { withRemoved: false });
    }
  }

  /** @returns whether the container has the results of all calls, so that their files are not needed */
  async #writeResults(count: number): Promise<boolean> {
    const calls = Number.isFinite(count) ? count : callsIn(this.done);
    const { run, paths, isInside, isSettled } = this.#run;
    const { early, results, ...content } = this.#contentOf(calls);
    this.#content = content;
    // An earlier session may have been stopped while it removed files.
    let isAllInside = isInside && this.done.size === this.found;
    if (!isInside && !isSettled) {
      await syncFolder(paths.payload);
      if (content.kind !== "serialized") {
        const ended = await endContainer({ ...content, results, early }, { holds: this.#cleansUp });
        isAllInside = ended.isWhole;
        this.linkedBecause = ended.linkedBecause;
      }
      if (this.#cleansUp && isAllInside && !run.tidied) {
        await writeRunFile(paths.run, { ...run, tidied: true }, true);
      }
    }
    await this.#writeFailures(calls);
    this.#holdsNothing = await holdsNothing();
    if (this.fallbacks.length > 0) this.fields = fieldsIn(await inspectFile(paths.container, []));
    return isAllInside;
  }

  /** With nothing to tell, the file of an earlier session goes. */
  async #writeFailures(calls: number): Promise<void> {
    const { name, failures: path } = this.paths;
    if (this.#failed === 0) return rm(path, { force: true });
    const failures = this.#failures.sort((a, b) => a.index - b.index);
    const content = { schema: 1, function: name, calls, failed: this.#failed, failures };
    await writeFile(path, `${JSON.stringify(content, null, 2)}\n`);
  }

  /** Lets go of a run that is stored, for a coordinator to make its calls. */
  async handOver(): Promise<void> {
    await this.files.recorded;
    const { session, origin } = this;
    this.#run.journal.add({ state: "began", t: Date.now(), session, code: origin.codeHash });
    await this.#letGo("detached");
  }

  async #letGo(outcome: RunOutcome | "detached"): Promise<void> {
    const { journal, owner, paths } = this.#run;
    await this.#watch.end();
    try {
      if (this.lost.aborted) return;
      await removeTemporaries(paths.payload);
      await removeTemporaries(paths.staging);
      await rmdir(paths.staging).catch(() => undefined);
      if (this.#taken !== undefined) {
        const { frames } = await encodeValue(this.#taken.taken);
        // On a full disk the journal matters more; the next start reads the arguments again.
        await writeFrames(paths.taken, frames, { replace: true }).catch(() => undefined);
      }
      journal.add({ state: "ended", t: Date.now(), outcome });
      await Promise.all([journal.sync(), this.#errors.written()]);
      await this.#writeProvenance({ ended: new Date().toISOString(), outcome });
    } finally {
      await journal.close();
      // Whatever went wrong, such as a full disk: whoever goes on with the run is not to wait.
      if (!this.lost.aborted) await owner.release();
    }
  }

  /** Undoes `open`; for a run that could not begin. */
  async discard(): Promise<void> {
    await this.files.recorded.catch(() => undefined);
    await this.#watch.end();
    await discardRun(this.#run, { withContainer: this.#hasMadeContainer });
  }

  async #writeProvenance(end: { readonly ended?: string; readonly outcome?: string } = {}) {
    const { session } = this;
    const { journal } = this.#run;
    const { client: _, signal: __, attributes: ___, ...options } = this.#opened.map.options;
    await writeProvenance(this.#run, {
      ...{ session, start: this.#opened.start, where: this.#where, options },
      ...{ codeHash: this.origin.codeHash, found: this.found, calls: journal.summary, ...end },
    });
  }
}
