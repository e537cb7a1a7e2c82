// Manages a run folder during one session (a start or resume): `open` the run, `accept` its plan (which results to
// keep and which calls to run), `begin`, record the outcomes, and `close`. Each call's outcome is recorded once in
// the journal. The container (the HDF5 file with all results), `failures.json` and `provenance.json` are derived
// from those outcomes. In place of `close`, `handOver` passes the run to a coordinator, and `discard` undoes `open`.

import { existsSync } from "node:fs";
import type { CallJob } from "@acme/calls";
import { type CallList, type HashFiles, taskIdAt } from "@acme/changes";
import type { Client } from "@acme/futures";
import {
  type CallMetadata,
  holdsSeveral,
  ownAttributes,
  promote,
  type ResultOrigin,
  type RunPaths,
  readGitState,
  recordColumns,
  removeIfEmpty,
  type SessionLocation,
  type StoredResult,
  type StorePlace,
  sessionStart,
  type WrittenResult,
  warningsOf,
} from "@acme/runs";
import type { JobSize } from "../core/state.js";
import type { MapFailure } from "../errors/map-errors.js";
import type { InputChunk } from "../inputs/call-source.js";
import type { MapDefinition } from "../options/compute-options.js";
import { CallUsages } from "../report/call-usages.js";
import { hashLocally } from "../rerun/hash-files.js";
import { type PlanReport, planReport } from "../rerun/plan-report.js";
import { checkRestorable } from "../stored/restore-run.js";
import { type Closing, closeSession } from "./close-session.js";
import { checkFolderAccess } from "./folder-views.js";
import { settledCalls, skippedCalls } from "./left-out-calls.js";
import { acceptRun } from "./planning/accept-run.js";
import { discardRun, type OwnedRun, openRun } from "./planning/open-run.js";
import { damageWarnings, fileCountWarnings } from "./run-warnings.js";
import { SessionContainer } from "./session-container.js";
import type { SessionFiles } from "./session-files.js";
import { doneEntry, failedEntry } from "./session-records.js";
import { SessionRoom } from "./session-room.js";
import { findMapFolder, readSessionSetup, type SessionSetup } from "./session-setup.js";
import { type SessionOutcome, SessionWriters } from "./session-writers.js";

export class RunSession {
  /** Messages about old run folders, from the cleanup at the start. */
  notes: readonly string[] = [];
  /** The function's name in file names. Set only if the folder holds several runs. */
  nameInFolder: string | undefined;
  /** Sent with the calls, and stored in the attributes of their results. */
  readonly origin: ResultOrigin;
  /** Whether this session created the run. */
  readonly isNew: boolean;
  /** The number of this session, starting at 1. */
  readonly session: number;
  /** The number of results kept from earlier sessions. */
  readonly keptCount: number;
  readonly files: SessionFiles;
  readonly container: SessionContainer;
  readonly room: SessionRoom;
  readonly usages = new CallUsages();
  /** The stored result of each successful call, by position. */
  readonly done = new Map<number, WrittenResult>();
  /** The calls without a result that this session does not compute. `settled` has these and the done ones. */
  readonly skipped: ReadonlySet<number>;
  readonly settled: ReturnType<typeof settledCalls>;
  readonly #setup: SessionSetup;
  readonly #writers: SessionWriters;
  readonly #shownWarnings: Set<string>;

  private constructor(setup: SessionSetup) {
    const { map, run, attributes } = setup;
    const { storedRun, state, kept } = run;
    const { calls } = storedRun;
    const { runId, code, fsync, seed = 0 } = storedRun.run;
    this.#setup = setup;
    this.isNew = run.isNew;
    this.session = 1 + state.journal.sessions;
    this.keptCount = kept.size;
    this.skipped = skippedCalls(map, kept);
    this.settled = settledCalls(this.done, this.skipped);
    this.files = setup.files;
    this.room = new SessionRoom(run);
    this.#shownWarnings = new Set(map.options.inputWarnings);
    this.usages.kills = state.journal.kills;
    for (const [at, { written, entry }] of kept) {
      this.done.set(at, written);
      this.usages.set(taskIdAt(calls, at), entry);
    }
    const codeHash = code.at(-1)?.sha256 ?? "";
    this.origin = { runId, codeHash, fsync: map.options.fsync ?? fsync, seed };
    this.#writers = new SessionWriters(setup, {
      session: this.session,
      codeHash,
      found: kept.size,
    });
    const sources = { attributes, usages: this.usages, done: this.done, room: this.room };
    this.container = new SessionContainer(map, run, {
      ...sources,
      inputs: this.#writers.arguments,
    });
  }

  /**
   * Creates a run, or plans how to continue an existing run, which stays unchanged until the plan is
   * accepted.
   *
   * @throws OutputExistsError if there are results without records; RunInUseError, InputsChangedError,
   *   CodeChangedError, FunctionShipError; ArgumentError, Hdf5Error for attributes that cannot be stored
   */
  static async open(
    definition: MapDefinition,
    hashOnWorkers: HashFiles = hashLocally,
  ): Promise<RunSession> {
    const own = ownAttributes(definition.fn, definition.inputs, definition.options);
    const { map, notes } = await findMapFolder(definition, hashOnWorkers);
    const start = sessionStart(definition.coordinator?.command);
    const git = readGitState(start.folder);
    let run: OwnedRun | undefined;
    let session: RunSession | undefined;
    try {
      run = await openRun(map);
      session = new RunSession(await readSessionSetup(map, run, { start, git, own }));
      session.notes = notes;
      // Store a new run at once: it has no results to lose, and can then be inspected while it waits for a
      // cluster.
      if (run.isNew) await session.accept();
      if (holdsSeveral(map.folder)) session.nameInFolder = session.paths.name;
      return session;
    } catch (error) {
      // If the run could not be opened, leave its files alone, since another process may own them.
      if (run === undefined) await removeIfEmpty(map.folder);
      else await (session?.discard() ?? discardRun(run, { withContainer: false }));
      throw error;
    }
  }

  /** Stores the plan, unless that has been done. `begin`, `close` and `handOver` call this too. */
  async accept(): Promise<void> {
    if (this.#writers.accepted !== undefined) return;
    await this.opened.owner.refresh();
    const { storedRun } = this.opened;
    await this.#acceptRun();
    if (this.#writers.arguments.known)
      await recordColumns(storedRun, this.#writers.arguments.known);
  }

  async #acceptRun(): Promise<void> {
    const { storedRun, kept } = this.opened;
    const { restored } = this.opened.planned?.compared.plan ?? {};
    const accept = () =>
      acceptRun(this.opened, { ...storedRun, run: this.#writers.runFile.run }, this.#setup);
    // Making room would delete the results that the plan restores.
    this.#writers.accepted = await (restored?.size ? accept() : this.room.write(accept));
    for (const id of restored?.keys() ?? []) this.#writers.errors.remove(id);
    this.#writers.watch.add(storedRun.paths.payload);
    // Refresh the results, since files restored from the container have new checksums.
    for (const at of kept.keys()) {
      const result = this.#writers.accepted.results.get(
        taskIdAt(storedRun.calls, at),
      ) as StoredResult;
      this.done.set(at, result.written);
    }
  }

  /** @throws NoRunError, FunctionShipError if a coordinator could not restore the map from its records */
  async checkRestorable(): Promise<void> {
    const { planned, storedRun } = this.opened;
    if (planned !== undefined) await checkRestorable(planned, storedRun);
  }

  /** The size of the serialized inputs, or 0 for a coordinator. */
  get inputBytes(): number {
    return (this.opened.planned?.inputs.frames ?? []).reduce((sum, one) => sum + one.byteLength, 0);
  }

  get hasStoredInputs(): boolean {
    return this.opened.storedRun.run.inputs.stored;
  }

  /** The plan as text, if an update or redo was requested, or a stop has been answered. */
  get planLines(): PlanReport["inUpdate"] | undefined {
    const { map, run } = this.#setup;
    const { update, redo } = map.options.resume ?? {};
    const { givenUp, inputs } = run.planned?.compared.record.answers ?? {};
    if (!run.planned || !(update || redo || givenUp?.size || inputs?.size)) return undefined;
    return planReport(map, run.planned.compared, run.storedRun.run).inUpdate;
  }

  /** Returns the warnings about results, files and resources that have not been shown yet. */
  drainWarnings(): string[] {
    const notes = [
      ...damageWarnings(this.opened),
      ...fileCountWarnings(this.#setup.map, this.opened),
    ];
    const texts = [...warningsOf(this.#writers.runFile.run), ...notes, ...this.opened.sizeWarnings];
    return texts.filter((text) => !this.#shownWarnings.has(text) && this.#shownWarnings.add(text));
  }

  /** Warnings about habits from batch scripts in the code, and about the changes that options have accepted. */
  get codeWarnings(): readonly string[] {
    return this.#setup.codeWarnings;
  }

  /** Stores a warning about this session's calls. The caller has already printed it. */
  warn(text: string): void {
    this.#shownWarnings.add(text);
    this.#writers.runFile.warn(text);
  }

  /** Stores why calls are waiting or have stopped, replacing any earlier reason. The next plan clears it. */
  setWaitReason(text: string | undefined): void {
    if (text !== undefined) this.#shownWarnings.add(text);
    this.#writers.runFile.replaceWarnings("session", text === undefined ? [] : [text]);
  }

  get calls(): CallList {
    return this.opened.storedRun.calls;
  }

  /** The run as it was when this session opened it, with its plan. */
  get opened(): OwnedRun {
    return this.#setup.run;
  }

  get paths(): RunPaths {
    return this.opened.storedRun.paths;
  }

  /** Whether the container held all results when the run was opened. If so, the per-call files may be gone. */
  get isContainerComplete(): boolean {
    return this.opened.isContainerComplete;
  }

  /** Keeps a pack where it is, because another process has been told to read a result from it. */
  keepPack(pack: string): void {
    this.#writers.packsInUse.add(pack);
  }

  /** Aborted if the folder disappears or another process takes the run over. The reason is the error to throw. */
  get lost(): AbortSignal {
    return this.#writers.watch.lost;
  }

  /** What workers must know to store results. */
  get job(): StorePlace & Pick<CallJob, "run"> {
    const { rules, run: file, paths } = this.opened.storedRun;
    const { origin } = this;
    const run = { run: paths.run, runId: origin.runId };
    const location = { name: paths.name, payload: paths.written };
    return { ...location, ...rules, origin, revision: file.revision, run };
  }

  /**
   * Accepts the plan, records the start of the session, and sees to a container in which results can be
   * read while the map is running.
   *
   * @param client - the client whose workers are checked for access to the folder
   * @throws FolderNotSharedError; OutputExistsError if another process has created the container meanwhile
   */
  async begin(location: SessionLocation, client?: Client): Promise<void> {
    const { session, paths, isNew } = this;
    this.#writers.location = location;
    // A tidied run has no payload folder until the plan is accepted.
    const payload = existsSync(paths.payload) ? paths.payload : paths.folder;
    const marker = { run: paths.run, runId: this.origin.runId, payload };
    // Skip the check after a takeover: the workers passed it under an earlier coordinator, and are busy.
    const isTakeOver = session > (this.#setup.map.coordinator?.session ?? session) + 1;
    const accessCheck = client && !isTakeOver ? await checkFolderAccess(client, marker) : undefined;
    // Change an existing run only after the check has passed. A new run need not wait, since it can be
    // discarded.
    if (!isNew) await accessCheck?.checked;
    // The cluster may have taken hours to start, and the folder may hold another run by now.
    await this.opened.owner.refresh();
    await this.accept();
    this.#writers.journal.add({
      state: "began",
      t: Date.now(),
      session,
      code: this.origin.codeHash,
    });
    const written = [
      this.files.begin(client),
      this.#writers.journal.sync(),
      this.#writers.beginProvenance(),
    ];
    const outcomes = await Promise.allSettled([
      ...written,
      accessCheck?.checked,
      this.container.begin(Promise.all(written)),
    ]);
    for (const one of outcomes) if (one.status === "rejected") throw one.reason;
  }

  /** Records a successful call. The journal is buffered, so this does no I/O unless the result file must be moved. */
  recordResult(index: number, written: WrittenResult, details: CallMetadata = {}): void {
    const { paths, done } = this;
    const i = taskIdAt(this.calls, index);
    const { revision = 0 } = this.opened.storedRun.run;
    const entry = doneEntry({ id: i, codeHash: this.origin.codeHash, revision }, written, details);
    const older = this.#writers.accepted?.results.get(i)?.entry;
    if (paths.written === paths.payload) this.#writers.journal.add(entry);
    else promote(this.opened.state, this.#writers.journal, { folder: paths.written, entry, older });
    this.usages.set(i, entry);
    this.#writers.errors.remove(i);
    done.set(index, this.container.add(index, written, details.ms));
  }

  /** Records a call that has failed and will not be retried. A result that it has is revoked. */
  recordFailure(failure: MapFailure): void {
    const entry = failedEntry(failure, this.origin.codeHash);
    const revokes = this.done.delete(failure.index);
    this.#writers.journal.add(revokes ? { ...entry, revokes } : entry);
    this.#writers.errors.writeFailure(failure);
    this.#writers.failures.add(failure);
    // The call may have failed because the folder is gone, in which case the run should stop.
    this.#writers.watch.lookSoon();
  }

  /** Records that a call was killed and will be retried in a larger job. */
  recordLargerJob(index: number, attempt: number, size: JobSize): void {
    const i = taskIdAt(this.calls, index);
    this.#writers.journal.add({ state: "larger", t: Date.now(), i, attempt, size });
  }

  /** Returns the journal entry of a result that was kept from an earlier session. */
  keptEntry(index: number): CallMetadata | undefined {
    return this.opened.kept.get(index)?.entry;
  }

  /** Returns a call's failure or larger job size under an earlier coordinator. Such failures are not retried. */
  earlierFailure(index: number) {
    const firstSession = this.#setup.map.coordinator?.session ?? Number.POSITIVE_INFINITY;
    const entry = this.opened.state.journal.setbacks.get(taskIdAt(this.calls, index));
    if (entry === undefined || entry.session < firstSession) return undefined;
    if (entry.state === "failed") return this.#writers.errors.restoreFailure(entry);
    return { attempts: entry.attempt, size: entry.size };
  }

  /** Compares lazy inputs with the results. Returns undefined for other inputs. @throws InputsChangedError */
  checkArguments(chunk: InputChunk): Promise<void> | undefined {
    return this.#writers.arguments.check(chunk, (index) => this.opened.kept.has(index));
  }

  /** Records the arguments of a call, if the inputs are lazy. */
  recordArguments(index: number, args: () => readonly unknown[]): void {
    this.#writers.arguments.record(index, args, this.done.has(index));
  }

  /** Path of one result. */
  path(result: WrittenResult): string {
    return this.container.pathOf(result);
  }

  /**
   * Finishes the container, writes `failures.json` and releases the folder. Call this once, however the
   * session ended.
   *
   * @param count - the number of calls, or Infinity if lazy inputs were not read to the end
   */
  async close(
    outcome: SessionOutcome,
    count: number,
    { continues = false, revoke }: Partial<Pick<Closing, "continues" | "revoke">> = {},
  ): Promise<void> {
    const closing = { outcome, count, continues, revoke, git: this.#setup.git };
    await closeSession(this, this.#writers, closing);
  }

  /** Stores the run and releases it, so that a coordinator can run its calls. */
  async handOver(beforeRelease: () => Promise<void>): Promise<void> {
    await this.accept();
    await this.files.save();
    const { session, origin } = this;
    this.#writers.journal.add({ state: "began", t: Date.now(), session, code: origin.codeHash });
    await beforeRelease().finally(() => this.#writers.release("detached"));
  }

  /** Undoes `open` for a session that failed to start. */
  async discard(): Promise<void> {
    await this.container.stop();
    await this.#writers.stop();
    await this.#writers.accepted?.journal.close();
    await discardRun(this.opened, { withContainer: this.container.wasCreatedHere });
  }
}
