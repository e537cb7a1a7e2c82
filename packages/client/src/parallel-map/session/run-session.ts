// The folder of one run while this process computes it: what became of each call goes into its
// journal once, and the container, `failures.json` and `provenance.json` are made from that. How
// calls are made is not known here.

import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import type { CallJob } from "@acme/calls";
import {
  argumentColumns,
  type CallFacts,
  type CallList,
  type ContainerContent,
  callsIn,
  dropCopied,
  FolderWatch,
  type HashFiles,
  holdsSeveral,
  type Journal,
  makeRunFolder,
  ownAttributes,
  promote,
  type ResultOrigin,
  type RunPaths,
  recordColumns,
  removeIfEmpty,
  removeTemporaries,
  type SessionFacts,
  type StoredResult,
  type StorePlace,
  sessionStart,
  TakenArguments,
  taskIdAt,
  tidyRunFolders,
  type WrittenResult,
  warningsOf,
  writeFrames,
} from "@acme/runs";
import { cleanUp, cleanUpIfEmpty } from "@acme/runtime/files";
import { encodeValue } from "@acme/serialize";
import type { Client } from "../../client.js";
import type { JobSize } from "../core/state.js";
import { InputsChangedError, type MapFailure } from "../errors/map-errors.js";
import type { MapDefinition } from "../options/compute-options.js";
import { CallUsages } from "../report/call-usages.js";
import { planReport } from "../rerun/plan-report.js";
import { checkRestorable } from "../rerun/restore-run.js";
import { type AcceptedPlan, acceptRun } from "./accept-run.js";
import { ErrorFiles } from "./error-files.js";
import { FailuresFile } from "./failures-file.js";
import { askWhoSees } from "./folder-views.js";
import { collectLateResults } from "./late-results.js";
import { discardRun, type OwnedRun, openRun } from "./open-run.js";
import { mapOnDisk } from "./plan-run.js";
import { damageNotes, manyFilesNotes, RunFileWriter } from "./run-warnings.js";
import { SessionContainer } from "./session-container.js";
import { hashHere, type SessionFiles } from "./session-files.js";
import { doneEntry, failedEntry, recordSession } from "./session-records.js";
import { readSessionSetup, type SessionSetup } from "./session-setup.js";

/** How a session ended; `done` and `failed`: every call has. */
export type SessionOutcome = "done" | "failed" | "cancelled";

export class RunSession {
  /** What there is to tell about the place. */
  notes: readonly string[] = [];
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
  readonly files: SessionFiles;
  readonly container: SessionContainer;
  readonly usages = new CallUsages();
  /** What is on disk, whole, of each call that is done; by position. */
  readonly done = new Map<number, WrittenResult>();
  readonly #setup: SessionSetup;
  readonly #watch: FolderWatch;
  readonly #errors: ErrorFiles;
  readonly #runFile: RunFileWriter;
  readonly #shown: Set<string>;
  #accepted: AcceptedPlan | undefined;
  readonly #failures = new FailuresFile();
  #where: SessionFacts | undefined;
  /** The arguments of all calls, where they are known in advance. */
  readonly #columns: ContainerContent["inputs"];
  /** Of inputs that come only when they are read. */
  readonly #taken: TakenArguments | undefined;

  private constructor(setup: SessionSetup) {
    const { map, run, attributes } = setup;
    const { storedRun, state, kept } = run;
    const { calls } = storedRun;
    const { runId, code, fsync, seed = 0 } = storedRun.run;
    this.#setup = setup;
    this.isNew = run.isNew;
    this.session = 1 + state.journal.sessions;
    this.found = kept.size;
    this.files = setup.files;
    this.#runFile = new RunFileWriter(storedRun, setup.warnings, run.owner);
    this.#shown = new Set(map.options.inputWarnings);
    this.#watch = new FolderWatch(run.owner);
    this.#errors = new ErrorFiles(storedRun, setup.errorFiles, run.owner);
    this.usages.kills = state.journal.kills;
    for (const [at, { written, entry }] of kept) {
      this.done.set(at, written);
      this.usages.set(taskIdAt(calls, at), entry);
    }
    const codeHash = code.at(-1)?.sha256 ?? "";
    this.origin = { runId, codeHash, fsync: map.options.fsync ?? fsync, seed };
    const inputs = argumentColumns(map.inputs);
    const taken = inputs === undefined ? new TakenArguments(map.inputs, setup.taken) : undefined;
    const { usages, done } = this;
    this.#columns = inputs;
    this.#taken = taken;
    this.container = new SessionContainer(map, run, { attributes, usages, done, taken, inputs });
  }

  /**
   * Makes the folder of a run, or plans how to go on with the run that is in it. Such a run is not changed
   * before its plan is accepted.
   *
   * @throws OutputExistsError if there are results without records; RunInUseError, InputsChangedError,
   *   CodeChangedError, FunctionShipError; ArgumentError, Hdf5Error for attributes that cannot be stored
   */
  static async open(
    definition: MapDefinition,
    hashElsewhere: HashFiles = hashHere,
  ): Promise<RunSession> {
    const { outputDir, cleanupThresholdDays, advice } = definition.options;
    const named = await mapOnDisk(definition, hashElsewhere);
    const own = ownAttributes(definition.fn, definition.inputs, definition.options);
    const notes = outputDir === undefined ? await tidyRunFolders(cleanupThresholdDays, advice) : [];
    const place = await makeRunFolder(outputDir);
    const map = { ...named, folder: place };
    const starting = sessionStart(definition.coordinator?.command);
    let run: OwnedRun | undefined;
    let folder: RunSession | undefined;
    try {
      run = await openRun(map);
      folder = new RunSession(await readSessionSetup(map, run, { start: await starting, own }));
      folder.notes = notes;
      // A new run has nothing to lose, and can be looked at while it waits for its cluster.
      if (run.isNew) await folder.accept();
      if (holdsSeveral(place)) folder.nameInFolder = folder.paths.name;
      return folder;
    } catch (error) {
      // A run that is there already, perhaps in other hands, is none of ours to tidy up.
      if (run === undefined) await removeIfEmpty(place);
      else await (folder?.discard() ?? discardRun(run, { withContainer: false }));
      throw error;
    }
  }

  /** Makes the plan that of the run. Beginning, closing and handing over do so if nobody has. */
  async accept(): Promise<void> {
    if (this.#accepted !== undefined) return;
    await this.#run.owner.refresh();
    const { storedRun } = this.#run;
    const { frames } = await encodeValue(this.#setup.attributes);
    const after = this.#acceptRun();
    await writeFrames(storedRun.paths.attributes, frames, { replace: true, after });
    if (this.#columns) await recordColumns(storedRun, this.#columns);
  }

  async #acceptRun(): Promise<void> {
    const { storedRun, kept } = this.#run;
    this.#accepted = await acceptRun(
      this.#run,
      { ...storedRun, run: this.#runFile.run },
      this.files,
    );
    this.#watch.add(storedRun.paths.payload);
    // Those that were written back from the container have other checksums.
    for (const at of kept.keys()) {
      const result = this.#accepted.results.get(taskIdAt(storedRun.calls, at)) as StoredResult;
      this.done.set(at, result.written);
    }
  }

  /** @throws NoRunError, FunctionShipError unless a coordinator could make the map again from its records */
  async checkRestorable(): Promise<void> {
    const { planned, storedRun } = this.#run;
    if (planned !== undefined) await checkRestorable(planned, storedRun);
  }

  /** The size of its inputs as they are stored; 0 for a coordinator. */
  get inputBytes(): number {
    return (this.#run.planned?.inputs.frames ?? []).reduce((sum, one) => sum + one.byteLength, 0);
  }

  get hasStoredInputs(): boolean {
    return this.#run.storedRun.run.inputs.stored;
  }

  /** The plan in words, if an update was asked for. */
  get planLines(): readonly string[] {
    const { map, run } = this.#setup;
    const { update, redo } = map.options.resume ?? {};
    if (!run.planned || !(update || redo)) return [];
    return planReport(map, run.planned.compared, run.storedRun.run).lines;
  }

  /** What makes the results doubtful, and what was wrong with their files; each only once. */
  takeWarnings(): string[] {
    const notes = [...damageNotes(this.#run), ...manyFilesNotes(this.#setup.map, this.#run)];
    const all = [...warningsOf(this.#runFile.run), ...notes, ...this.#run.sizeNotes];
    return all.filter((text) => !this.#shown.has(text) && this.#shown.add(text));
  }

  /** Warnings about habits from batch scripts in the code. */
  get habits(): readonly string[] {
    return this.#setup.habits;
  }

  /** Stores a warning about the calls of this session, which has been shown. */
  warn(text: string): void {
    this.#shown.add(text);
    this.#runFile.warn(text);
  }

  /** Stores why calls wait or have stopped, in place of the reason before. The next plan drops it. */
  explain(text: string | undefined): void {
    if (text !== undefined) this.#shown.add(text);
    this.#runFile.replaceWarnings("session", text === undefined ? [] : [text]);
  }

  get calls(): CallList {
    return this.#run.storedRun.calls;
  }

  get #run(): OwnedRun {
    return this.#setup.run;
  }

  get #journal(): Journal {
    return (this.#accepted as AcceptedPlan).journal;
  }

  get paths(): RunPaths {
    return this.#run.storedRun.paths;
  }

  /** The container had all results when the run was opened: the files of the calls may be gone. */
  get isInside(): boolean {
    return this.#run.isInside;
  }

  /**
   * Aborted when going on makes no sense: the folder is gone, or another process has taken the run over.
   * The reason is the error to throw.
   */
  get lost(): AbortSignal {
    return this.#watch.lost;
  }

  /** What workers must know to store results. */
  get job(): StorePlace & Pick<CallJob, "run"> {
    const { rules, run: file, paths } = this.#run.storedRun;
    const { origin } = this;
    const run = { run: paths.run, runId: origin.runId };
    return {
      name: paths.name,
      payload: paths.written,
      ...rules,
      origin,
      revision: file.revision,
      run,
    };
  }

  /**
   * Accepts the plan, writes down that calls are about to be sent, and makes the container, so that results
   * can be looked at while there are more to come.
   *
   * @param client - its workers are asked whether they see the folder
   * @throws FolderNotSharedError; OutputExistsError if somebody else has made the container meanwhile
   */
  async begin(where: SessionFacts, client?: Client): Promise<void> {
    const { session, paths, isNew } = this;
    this.#where = where;
    // The payload folder of a tidied run comes back with the plan.
    const payload = existsSync(paths.payload) ? paths.payload : paths.folder;
    const sign = { run: paths.run, runId: this.origin.runId, payload };
    // The workers of an earlier coordinator have answered already, and are busy.
    const isTakeOver = session > (this.#setup.map.coordinator?.session ?? session) + 1;
    const views = client && !isTakeOver ? await askWhoSees(client, sign) : undefined;
    // A new run makes its container meanwhile, since that can be undone.
    if (!isNew) await views?.checked;
    // The cluster may have taken hours to start, and the folder may hold another run by now.
    await this.#run.owner.refresh();
    await this.accept();
    await this.files.save();
    this.files.begin(client);
    this.#journal.add({ state: "began", t: Date.now(), session, code: this.origin.codeHash });
    const recorded = Promise.all([this.#journal.sync(), this.#writeProvenance()]);
    const all = await Promise.allSettled([
      recorded,
      views?.checked,
      this.container.begin(recorded),
    ]);
    for (const one of all) if (one.status === "rejected") throw one.reason;
  }

  /** A call is done. Unless its file has to be moved, that costs no I/O: the journal is written in batches. */
  finished(index: number, written: WrittenResult, facts: CallFacts = {}): void {
    const { paths, done } = this;
    const i = taskIdAt(this.calls, index);
    const { revision = 0 } = this.#run.storedRun.run;
    const entry = doneEntry({ id: i, codeHash: this.origin.codeHash, revision }, written, facts);
    const olderParts = this.#accepted?.results.get(i)?.written.apart ?? [];
    if (paths.written === paths.payload) this.#journal.add(entry);
    else promote(paths, this.#journal, { folder: paths.written, entry, olderParts });
    this.usages.set(i, entry);
    this.#errors.forget(i);
    done.set(index, this.container.add(index, written));
  }

  /** A call failed for good. */
  failed(failure: MapFailure): void {
    this.#journal.add(failedEntry(failure, this.origin.codeHash));
    this.#errors.keep(failure);
    this.#failures.add(failure);
    // That the folder is gone may be the reason, and then the other calls need not be tried.
    this.#watch.lookSoon();
  }

  /** A call was killed, and goes on in a larger job. */
  grown(index: number, attempt: number, size: JobSize): void {
    const i = taskIdAt(this.calls, index);
    this.#journal.add({ state: "larger", t: Date.now(), i, attempt, size });
  }

  /** How a call has fared under the earlier coordinators of a detached run: one that failed is not made again. */
  setback(index: number) {
    const since = this.#setup.map.coordinator?.session ?? Number.POSITIVE_INFINITY;
    const entry = this.#run.state.journal.setbacks.get(taskIdAt(this.calls, index));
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
      throw new InputsChangedError(this.paths.folder, `call ${index} has other arguments`, index);
    }
    // A result of an earlier start stays with the arguments that made it.
    if (!this.done.has(index) || !this.#taken?.has(index)) this.#taken?.add(index, args());
  }

  /** Path of one result. */
  path({ file, shapes }: WrittenResult): string {
    if (this.#run.storedRun.rules.kind === "packed") return this.paths.container;
    const isInside = this.container.replacesFiles || this.isInside;
    return isInside && shapes !== undefined ? this.paths.container : join(this.paths.payload, file);
  }

  /**
   * Writes what is there into the container, and what failed beside it, and lets go of the folder: others
   * may go on with the run. Call it once, whatever happened.
   *
   * @param count - calls of the run; Infinity: as many as have ended, if it was cut short
   * @param options - `goesOn`: calls that were cancelled may end all the same
   */
  async close(
    outcome: SessionOutcome,
    count: number,
    { goesOn = false }: { readonly goesOn?: boolean } = {},
  ): Promise<void> {
    const { kind = "files" } = this.#run.storedRun.rules;
    let isAllInside = false;
    await this.#watch.lookNow();
    try {
      if (!this.lost.aborted) {
        await this.accept();
        // Only a container has to list late results; without one their files are enough.
        if (goesOn && (kind === "files" || kind === "packed")) {
          await collectLateResults(this.#run.storedRun, this.done, (i, late) =>
            this.finished(i, late),
          );
        }
        await this.#reviewFiles({ waits: outcome !== "cancelled" });
        // The files of the calls have everything, and one file for all is not worth much before its end.
        const isCut = outcome === "cancelled" && kind === "single";
        if (!isCut) isAllInside = await this.#writeResults(count);
      }
    } finally {
      const dropsFiles = outcome !== "cancelled" && this.container.replacesFiles && isAllInside;
      await this.#letGo(outcome, dropsFiles);
    }
  }

  /** Says what has changed while calls ran, and drops an older container that is no longer the only copy. */
  async #reviewFiles(how: { readonly waits: boolean }): Promise<void> {
    const { storedRun, kept } = this.#run;
    const made = {
      revision: storedRun.run.revision ?? 0,
      codeHash: this.origin.codeHash,
      endedMs: 0,
    };
    const results = new Map([...this.done.keys()].map((at) => [at, kept.get(at) ?? made]));
    const warnings = await this.files.end(results, how);
    if (warnings === undefined) await this.files.save();
    else this.#runFile.replaceWarnings("files", warnings);
    const { path, ids = [] } = this.#accepted?.keptContainer ?? {};
    if (path === undefined) return;
    const isBack = new Set([...this.done.keys()].map((at) => taskIdAt(storedRun.calls, at)));
    if (ids.every((id) => isBack.has(id))) await cleanUp(path);
    else
      this.#runFile.warn(
        `the files of some results are gone: ${basename(path)} has what is left of them`,
      );
  }

  /** @returns whether the container has the results of all calls, so that their files are not needed */
  async #writeResults(count: number): Promise<boolean> {
    const calls = Number.isFinite(count) ? count : callsIn(this.done);
    const isAllInside = await this.container.finish(calls);
    const isRewritten = !this.#run.isInside && !this.#run.isSettled;
    if (isRewritten && isAllInside && this.container.replacesFiles)
      await this.#runFile.markTidied();
    await this.#failures.write(this.paths, calls);
    return isAllInside;
  }

  /** Lets go of a run that is stored, for a coordinator to make its calls. */
  async handOver(): Promise<void> {
    await this.accept();
    await this.files.save();
    const { session, origin } = this;
    this.#journal.add({ state: "began", t: Date.now(), session, code: origin.codeHash });
    await this.#letGo("detached");
  }

  async #letGo(outcome: SessionOutcome | "detached", dropsFiles = false): Promise<void> {
    const { paths } = this;
    const { owner } = this.#run;
    const journal = this.#accepted?.journal;
    await this.#watch.end();
    try {
      if (this.lost.aborted || journal === undefined) return;
      await removeTemporaries(paths.payload);
      if (paths.written !== paths.payload) {
        await removeTemporaries(paths.written);
        await cleanUpIfEmpty(paths.written);
      }
      if (this.#taken !== undefined) {
        const { frames } = await encodeValue(this.#taken.taken);
        // On a full disk the journal matters more; the next start reads the arguments again.
        await writeFrames(paths.taken, frames, { replace: true }).catch(() => undefined);
      }
      journal.add({ state: "ended", t: Date.now(), outcome });
      const synced = Promise.all([journal.sync(), this.#errors.written(), this.#runFile.written()]);
      await this.#writeProvenance({ ended: new Date().toISOString(), outcome }, synced);
      // While the run is still ours: the next update links to these files. Those that stay do no harm.
      if (dropsFiles) await dropCopied(this.#run.storedRun, { withRemoved: false }).catch(() => 0);
    } finally {
      await journal?.close();
      // Whatever went wrong, such as a full disk: whoever goes on with the run is not to wait.
      await (this.lost.aborted ? owner.abandon() : owner.release());
    }
  }

  /** Undoes `open`; for a run that could not begin. */
  async discard(): Promise<void> {
    await this.#watch.end();
    await this.#accepted?.journal.close();
    await discardRun(this.#run, { withContainer: this.container.isBegunHere });
  }

  async #writeProvenance(end: { ended?: string; outcome?: string } = {}, after?: Promise<unknown>) {
    const { session, found, origin } = this;
    const progress = { codeHash: origin.codeHash, found, calls: this.#journal.summary, ...end };
    await recordSession(this.#setup, { session, where: this.#where, ...progress }, after);
  }
}
