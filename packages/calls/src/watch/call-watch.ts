// Records on a worker what each call uses and writes, whether it is a program, Python or JavaScript. A rerun
// compares these records with the current state to find outdated results. Start at `TaskWatch.begin`, which creates
// a `CallWatch` for each call. Its `succeed` rejects a value that is built on an outdated or overwritten file.
import { relative } from "node:path";
import type { CallRecords, FileActivity, ObservedFiles } from "@acme/changes/records";
import {
  type FileStamp,
  isUsersVariable,
  ProcessReads,
  rerunLimits,
  type StaleOutput,
  stampFrom,
  statOf,
} from "@acme/changes/records";
import { getOrInsert } from "@acme/runtime/values";
import { type CallPathContext, filesOf, fillPatterns } from "../command/declared-files.js";
import { StaleOutputError, VariableLostError } from "../errors.js";
import { type NodeRecorder, nodeRecorder } from "../observe/node-records.js";
import type { OverwriteLogs } from "../observe/overwrites/overwrite-log.js";
import type { CallFiles } from "../task-context.js";
import { type Attempt, AttemptLines, type WatchedCall } from "./attempt-lines.js";
import { staleOutputsUsed } from "./call-outputs.js";
import { commandLine, filesNamedBy } from "./call-paths.js";
import { ProcessWatch } from "./process-watch.js";
import { isNewSession, type SessionWatch, sessionWatch, type WatchRules } from "./session-watch.js";
import { trailsOf } from "./trails.js";
import { type ActivitySoFar, UnfinishedAttempt } from "./unfinished-attempt.js";

const pythonProcesses = new WeakMap<object, ProcessWatch>();

/** What this thread's JavaScript has used in all its maps. */
let executor: { readonly process: ProcessWatch; readonly reads: ProcessReads } | undefined;

interface WatchedTask {
  readonly isJavaScript: boolean;
  /** The arguments that all calls of the map have. */
  readonly sharedArgs?: readonly unknown[];
}

/** Collects the observations of one task's calls. */
export class TaskWatch {
  readonly #session: SessionWatch;
  readonly #recorder: NodeRecorder | undefined;
  readonly #sharedArgs: readonly unknown[];

  /** @throws the error that moves the task to a new executor, if this one may hold outdated data */
  constructor(rules: WatchRules, { isJavaScript, sharedArgs = [] }: WatchedTask) {
    this.#sharedArgs = sharedArgs;
    const recorder = isJavaScript ? nodeRecorder() : undefined;
    if (recorder !== undefined) {
      const blocker = isNewSession(rules)
        ? recorder.unrecorded(() => executor?.reads.reuseBlocker())
        : undefined;
      if (blocker !== undefined) recorder.replaceExecutor(blocker);
      executor ??= { process: new ProcessWatch(rules.cwd), reads: new ProcessReads() };
      recorder.beginTask();
    }
    this.#recorder = recorder;
    this.#session = sessionWatch(rules);
    // A coordinator that hands over to another deletes the logs.
    this.#session.overwriteLogs.makeFolder();
    trailsOf(this.#session).beginTask();
  }

  /** @param callArgs - the call's arguments that are not shared with other calls */
  begin(
    id: number,
    call: Omit<CallPathContext, "folder">,
    callArgs: readonly unknown[],
  ): CallWatch {
    const { shared, command, declared, cwd } = this.#session.rules;
    const context = { inputs: call.inputs, facts: call.facts, folder: cwd };
    const paths = new Set(shared);
    const line = command && commandLine(command, context);
    const { values = command ? [] : callArgs, folder = cwd } = line ?? {};
    // Watch missing paths too, because they may be outputs.
    const exists = (path: string) => paths.add(path) && statOf(path) !== undefined;
    for (const value of values) filesNamedBy(value, folder, exists);
    const patterns = (kind: "needs" | "makes") => [
      ...(line && command?.files ? fillPatterns(command.files[kind], { ...context, folder }) : []),
      ...(declared ? fillPatterns(declared[kind], context) : []),
    ];
    for (const { path } of patterns("needs")) paths.add(path);
    return new CallWatch(
      this.#session,
      { id, paths, callArgs, sharedArgs: this.#sharedArgs, makes: patterns("makes") },
      this.#recorder,
    );
  }

  /** Writes the collected observations. Results may be published once this has resolved. */
  flush(): Promise<void> {
    return trailsOf(this.#session).removeAfter(this.#session.flush());
  }

  /** Records the start of the calls that have joined a batch. @throws errors of the file system */
  writeStarts(): void {
    this.#session.writeStarts();
  }

  close(): void {
    this.#recorder?.endTask();
  }
}

/**
 * Observes one attempt of a call. After `start`, a program's records arrive through `observeProgram` and Python's
 * through `observe`; JavaScript's come from the recorder. It ends with `succeed`, `fail` or `withdraw`.
 */
export class CallWatch implements CallFiles {
  readonly #session: SessionWatch;
  readonly #call: WatchedCall;
  readonly #recorder: NodeRecorder | undefined;
  /** Undefined before the call starts, and after it has ended. */
  #attempt: Attempt | undefined;
  /** The records of the programs that a JavaScript function has run through `command()`. */
  #programRecords: CallRecords[] = [];
  /** The Python process of the call, once that has imported the function. */
  #python: ProcessWatch | undefined;
  readonly #lines: AttemptLines;
  #unfinished: UnfinishedAttempt | undefined;

  constructor(session: SessionWatch, call: WatchedCall, recorder: NodeRecorder | undefined) {
    this.#session = session;
    this.#call = call;
    this.#recorder = recorder;
    this.#lines = new AttemptLines(session, call);
  }

  /** Made on first use, since most calls of a batch have ended before the task gets to them. */
  get unfinished(): UnfinishedAttempt {
    const evaluate = (all: readonly CallRecords[]) => this.#activitySoFar(all);
    this.#unfinished ??= new UnfinishedAttempt(this.#session, this.#call.id, evaluate);
    return this.#unfinished;
  }

  get replaces(): boolean {
    return this.#session.rules.replaces;
  }

  get preloads(): boolean {
    return this.#session.rules.preloads;
  }

  get overwriteLogs(): OverwriteLogs {
    return this.#session.overwriteLogs;
  }

  /** The existing files that `makes` names. */
  declaredFiles(): string[] {
    return this.#call.makes.flatMap((pattern) => filesOf(pattern) ?? []);
  }

  follow(pid: number | undefined, read: () => CallRecords): () => void {
    const process = this.#recorder ? executor?.process : this.#python;
    if (this.#attempt !== undefined) this.unfinished.start(this.#recorder, process);
    return this.unfinished.follow(pid, read);
  }

  /** Evaluates the records of the running call. Returns undefined if it has not begun. */
  #activitySoFar(ofProcesses: readonly CallRecords[]): ActivitySoFar | undefined {
    const session = this.#session;
    const own = this.#recorder && { text: this.#recorder.peekCall(), env: process.env };
    const all: Omit<CallRecords, "startMs">[] = [...(own ? [own] : []), ...ofProcesses];
    if (this.#attempt === undefined || all[0] === undefined) return undefined;
    const watched = own ? executor?.process : this.#python;
    const records = {
      env: all[0].env,
      text: all.map(({ text }) => text).join(""),
      unavailable: all.find((one) => one.unavailable)?.unavailable,
      startMs: this.#attempt.startMs,
      project: watched?.project,
    };
    const isModule = (path: string) =>
      watched !== undefined && (watched.modules.has(path) || session.rules.sources.has(path));
    const logs = new Set(ofProcesses.flatMap((one) => one.logs ?? []));
    const activity = session.activityOf(records, (path) => isModule(path) || logs.has(path));
    const stale = this.#staleOutputsUsed(activity, watched);
    const declaresOutputs = this.#call.makes.length > 0;
    return {
      activity,
      process: watched,
      stale,
      shownStale: this.#displayPaths(stale),
      declaresOutputs,
    };
  }

  start(python?: object): void {
    this.#python ??= python && pythonProcesses.get(python);
    this.join();
    this.#session.writeStarts();
  }

  /** Like `start`, for a later call of a batch. `TaskWatch.writeStarts` must follow before the batch is sent. */
  join(): void {
    const { revision, replaces, lookedMs } = this.#session.rules;
    if (this.#attempt !== undefined) return;
    if (replaces) this.#session.addStart({ state: "started", i: this.#call.id, revision });
    const named = new Map<string, FileStamp | undefined>();
    for (const path of this.#call.paths) {
      const stats = statOf(path);
      if (stats === undefined) named.set(path, undefined);
      // The plan has the versions of older files, so most calls record none.
      else if (stats.isFile() && stats.ctimeMs >= lookedMs - rerunLimits.clockSkewMs)
        named.set(path, stampFrom(path, stats));
    }
    this.#attempt = { startMs: Date.now(), named };
    if (this.#recorder === undefined || executor === undefined) return;
    this.unfinished.start(this.#recorder, executor.process);
    const text = this.#recorder.takeOutside();
    if (text !== "")
      this.#recordImport(
        executor.process,
        this.#executorActivity([{ text, env: process.env, startMs: Date.now() }]),
      );
    this.#recorder.beginCall(this.overwriteLogs);
  }

  /** Records that the batch ended before this call started, so that its earlier outputs are intact. */
  withdraw(): void {
    this.#unfinished?.stop();
    const { revision, replaces } = this.#session.rules;
    if (this.#attempt && replaces)
      this.#session.record({ state: "untouched", i: this.#call.id, revision });
  }

  beforeProgram(): void {
    this.#unfinished?.beforeProgram();
  }

  observeProgram(records: CallRecords, logs: readonly string[]): void {
    if (this.#attempt === undefined) return;
    this.unfinished.addRecords(records);
    if (this.#session.rules.command === undefined) {
      this.#programRecords.push(records);
      return;
    }
    const logPaths = logs.filter((path) => !path.startsWith("/dev/"));
    const activity = this.#session.activityOf(records, (path) => logPaths.includes(path));
    activity.used.push(...activity.loaded);
    for (const path of logPaths) activity.outputs.push([path, "updated"]);
    Object.assign(this.#attempt, { activity, records });
  }

  observe(python: object, files: ObservedFiles): void {
    const session = this.#session;
    const process = getOrInsert(pythonProcesses, python, () => new ProcessWatch(session.rules.cwd));
    process.project = files.records.project ?? process.project;
    const { text, unavailable, env, startMs } = files.records;
    const records = { text, unavailable, env, startMs, project: process.project };
    if (files.isImport) process.beginMap(this.#call.sharedArgs);
    process.addUses(files.uses ?? []);
    if (files.version !== undefined) process.versions.splice(0, 1, `Python ${files.version}`);
    for (const [path, sha256] of files.modules) {
      if (sha256 === undefined || session.userFilesFor(records).has(path))
        process.addModule(path, sha256);
    }
    const isModule = (path: string) => process.modules.has(path) || session.rules.sources.has(path);
    const isIdle = records.text === "" && records.unavailable === undefined;
    const activity = isIdle ? undefined : session.activityOf(records, isModule);
    if (files.isImport) {
      process.persistent.addImport(files.unrecorded ?? []);
      if (activity !== undefined) this.#recordImport(process, activity);
      trailsOf(session).remove(files.records.trails ?? []);
      trailsOf(session).addPython(process, files.records.name);
    } else if (this.#attempt !== undefined) {
      if (files.records.trails?.length) this.unfinished.addRecords(files.records);
      // Running out of memory starts the call again, in another process.
      const isRestarted = this.#attempt.process !== undefined;
      if (isRestarted) this.#lines.record(this.#attempt, "failed", undefined);
      this.#attempt.activity = activity;
      this.#attempt.process = process;
      this.#attempt.records = records;
      this.#attempt.caches = files.caches;
      this.#attempt.settings = files.settings;
      this.#attempt.wroteNothing = files.wroteNothing && !isRestarted;
    }
  }

  #executorActivity(records: readonly CallRecords[]): FileActivity {
    const [{ startMs }] = records as [CallRecords];
    const text = records.map((one) => one.text).join("");
    const unavailable = records.find((one) => one.unavailable)?.unavailable;
    const activity = this.#session.activityOf({ text, env: process.env, startMs, unavailable });
    executor?.reads.add([...activity.used, ...activity.loaded], startMs);
    return activity;
  }

  /** What an import has used counts for all calls of its process, whether or not this one succeeds. */
  #recordImport(process: ProcessWatch, activity: FileActivity): void {
    const session = this.#session;
    process.add(activity);
    process.persistent.addImport(activity.used);
    process
      .stateIn(session)
      .stale.push(...staleOutputsUsed(activity, session.staleOutputs, this.#call.id));
    const outputs = [...activity.outputs, ...process.takeUpdated(activity.openedForUpdate)];
    if (outputs.length > 0)
      this.#lines.addLine("failed", { outputs, ...process.takePersistent(session) });
  }

  /**
   * Ends the observation of a call that has returned a value, which is about to be stored.
   *
   * @param value - undefined if the call returns nothing
   * @throws StaleOutputError if the value is built on an outdated output, VariableLostError if on a variable's absence,
   *   FileOverwrittenError or JobFileSharedError if on another call's file
   */
  succeed(value: unknown): void {
    const attempt = this.#finish();
    if (attempt === undefined) return;
    const { activity, process } = attempt;
    const { rules } = this.#session;
    const lost = rules.lostVariables.find(
      (name) => isUsersVariable(name) && (activity?.variables.has(name) || process?.hasRead(name)),
    );
    const error = lost === undefined ? attempt.disturbance?.error : new VariableLostError(lost);
    if (error !== undefined) {
      this.#lines.record(attempt, "failed", undefined);
      throw error;
    }
    const stale = this.#staleOutputsUsed(activity, process);
    this.#lines.record(attempt, stale.length === 0 ? "succeeded" : "failed", value, stale);
    const [first] = stale;
    if (first !== undefined) throw new StaleOutputError(this.#displayPaths(stale), first.reason);
    this.#unfinished?.remove();
  }

  #staleOutputsUsed(activity: FileActivity | undefined, process: ProcessWatch | undefined) {
    const { staleOutputs } = this.#session;
    if (staleOutputs.size === 0) return [];
    return [
      ...(process?.stateIn(this.#session).stale ?? []),
      ...(activity ? staleOutputsUsed(activity, staleOutputs, this.#call.id) : []),
    ];
  }

  #displayPaths(outputs: readonly StaleOutput[]): string[] {
    const { cwd } = this.#session.rules;
    return outputs.map(({ path }) => (path.startsWith(`${cwd}/`) ? relative(cwd, path) : path));
  }

  /** Ends the observation of a call that has failed. Returns the likely cause, if that is another call. */
  fail(): Error | undefined {
    const attempt = this.#finish();
    if (attempt === undefined) return undefined;
    const { revision, replaces } = this.#session.rules;
    this.#lines.record(attempt, "failed", undefined);
    if (replaces && attempt.wroteNothing)
      this.#session.record({ state: "untouched", i: this.#call.id, revision });
    return attempt.disturbance?.error;
  }

  #finish(): Attempt | undefined {
    const attempt = this.#attempt;
    this.#attempt = undefined;
    this.#unfinished?.stop();
    if (attempt === undefined) return undefined;
    if (this.#recorder !== undefined) this.#takeExecutorRecords(attempt, this.#recorder);
    if (attempt.records !== undefined)
      attempt.disturbance = this.#session.disturbanceOf(attempt.records, this.#call);
    return attempt;
  }

  #takeExecutorRecords(attempt: Attempt, recorder: NodeRecorder): void {
    const own = { text: recorder.endCall(), env: process.env, startMs: attempt.startMs };
    const text = own.text + this.#programRecords.map((one) => one.text).join("");
    attempt.process = executor?.process;
    attempt.records = { ...own, text };
    if (own.text !== "" || this.#programRecords.length > 0)
      attempt.activity = this.#executorActivity([own, ...this.#programRecords]);
  }
}
