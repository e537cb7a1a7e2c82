// One run of a map, from the check of its options to the end: folder, cluster, calls, container, in
// that order, and the way back when one of them fails. Its core decides which calls go when;
// whoever asked for the run takes outcomes as they come.
import { displayAs } from "@acme/cluster";
import { TurnLoop } from "@acme/comm";
import type { Client } from "../client.js";
import { commandNotes, refuseCommandCalls } from "../command/command.js";
import { InterruptedError } from "../errors.js";
import { pythonFacts } from "../python/python-function.js";
import type { PythonResult } from "./calls/make-calls.js";
import type { WrittenResult } from "./calls/result-files.js";
import { stackValues } from "./calls/stacked-arrays.js";
import {
  type CallResult,
  leavesFiles,
  type MapPlan,
  mapRules,
  type Output,
  storageRules,
} from "./compute-options.js";
import {
  type MapEnd,
  type MapEvent,
  MapOutbox,
  type MapRules,
  MapState,
  type Outcome,
  validate,
} from "./core/state.js";
import { step } from "./core/step.js";
import { countEnded } from "./folder/describe-run.js";
import { isRestored } from "./folder/run-description.js";
import { RunFolder } from "./folder/run-folder.js";
import { fileNameOf } from "./folder/run-paths.js";
import { callArguments, type Row, rowArguments } from "./inputs.js";
import {
  type CallSender,
  clusterWish,
  type DoneCall,
  type FailedCall,
  ignoredOptions,
  LocalSender,
  localRules,
  type MapTask,
  pythonValue,
  taskOfMap,
  withClient,
} from "./map-cluster.js";
import { ClosedRunError, type MapFailure } from "./map-errors.js";
import { checkLogfile, handleInterrupts, LogFile, logPath, RunPrinter } from "./run-printer.js";
import {
  howToGoOn,
  inWordsOfMap,
  MapNews,
  type MapReport,
  mapError,
  RunningReport,
  storedFunctionText,
  uncomparedText,
} from "./run-report.js";
import { TaskSender } from "./task-sender.js";

/** Where the calls are made. */
interface Place {
  readonly origin: string;
  readonly scheduler: string;
  /** Undefined: in this process. */
  readonly client?: Client;
  /** Lets go of the client, and ends a cluster that was started for the map. */
  readonly leave?: () => Promise<void>;
}

/**
 * The outcomes of a map as they come, in no order; made by {@link ParallelMap.run}.
 *
 * @example
 * ```ts
 * const run = new ParallelMap(simulate, seeds).run({ output: "memory", onError: "continue" });
 * for await (const call of run) {
 *   if (call.status === "done") console.log(call.index, call.value);
 * }
 * console.log(run.report.failed, "failed");
 * ```
 */
export class MapRun<R, O extends Output = "files">
  implements AsyncIterableIterator<CallResult<R, O>, undefined>
{
  readonly #plan: MapPlan;
  readonly #name: string;
  readonly #rules: MapRules;
  readonly #storage: ReturnType<typeof storageRules>;
  readonly #report: RunningReport;
  readonly #printer: RunPrinter;
  readonly #outcomes = this.#oneByOne();
  /** Batches of outcomes that nobody has taken yet; their length is bounded by the core. */
  #untaken: (readonly CallResult<R, O>[])[] = [];
  /** Nothing follows them, but for an error, which is thrown once. */
  #ended: { readonly error?: unknown } | undefined;
  #wake = () => {};
  readonly #left = new AbortController();
  readonly #interrupt = new AbortController();
  /** Own values of the calls on their way. */
  readonly #rows = new Map<number, Row>();
  readonly #isPython: boolean;
  #driving: Promise<void> | undefined;
  #folder: RunFolder | undefined;
  #sender: CallSender | undefined;
  #loop: TurnLoop<MapEvent, MapOutbox> | undefined;
  #nextIndex = 0;
  #hasBegun = false;

  /** @internal @throws ArgumentError for options that make no sense, and programs that could not be called */
  constructor(plan: MapPlan) {
    const { fn, inputs, options, isHere } = plan;
    const argumentsOf = inputs.isLazy ? undefined : (i: number) => callArguments(inputs, i);
    refuseCommandCalls(fn, { count: inputs.count, argumentsOf, areNumbered: true });
    this.#plan = plan;
    this.#name = fn.name || "anonymous";
    this.#storage = storageRules(options);
    this.#isPython = !isHere && pythonFacts(fn) !== undefined;
    const own = isHere ? localRules : { alone: this.#isPython };
    this.#rules = { ...mapRules(options), ...own };
    this.#report = new RunningReport(inputs.count);
    this.#printer = new RunPrinter(this.#name, this.#report, {
      prints: !isHere && options.progress !== false,
      verbose: options.verbose,
    });
  }

  /** How far it is, and what failed; as of now, whenever it is read. */
  get report(): MapReport {
    return this.#report;
  }

  /** Path of the HDF5 container; undefined before it is there, and with `output: "memory"`. */
  get resultsContainer(): string | undefined {
    return this.#folder?.container;
  }

  /**
   * The next outcome. The first call begins the run.
   *
   * @throws MapError after the last outcome, if calls failed and `onError` is not `"continue"`; the
   *   signal's reason; what `ParallelMap.compute` throws
   */
  next(): Promise<IteratorResult<CallResult<R, O>, undefined>> {
    this.#driving ??= this.#drive().then(
      () => this.#end({}),
      (error: unknown) => this.#end({ error }),
    );
    return this.#outcomes.next();
  }

  /** Cancels what is not done; a loop that is left calls it. Resolves when all is in order. */
  async return(): Promise<IteratorResult<CallResult<R, O>, undefined>> {
    this.#left.abort(new ClosedRunError());
    await this.#driving;
    this.#driving ??= Promise.resolve();
    this.#end({});
    return { done: true, value: undefined };
  }

  #end(how: { readonly error?: unknown }): void {
    this.#ended = how;
    this.#wake();
  }

  async *#oneByOne(): AsyncGenerator<CallResult<R, O>, undefined> {
    for (;;) {
      for (const outcome of this.#untaken.splice(0).flat()) {
        this.#taken();
        yield outcome;
      }
      if (this.#untaken.length > 0) continue;
      if (this.#ended !== undefined) break;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    if ("error" in this.#ended) throw this.#ended.error;
  }

  /** Cancels what is not done, at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** @internal What `compute` gives, from what every call came to, in input order. */
  async conclusion(results: readonly unknown[]): Promise<unknown> {
    const { output } = this.#plan.options;
    const { layout } = this.#storage;
    if (output === "none") return undefined;
    if (output === "single") return [this.resultsContainer];
    if (output !== "memory" || layout === null) return results;
    return stackValues(layout, results as Parameters<typeof stackValues>[1]);
  }

  /** Makes all calls. @throws MapError, OutputExistsError, the reason of the signal that ended it, … */
  async #drive(): Promise<void> {
    const { isHere, options } = this.#plan;
    const { signal, handleSignals } = options;
    signal?.throwIfAborted();
    const signals = [this.#left.signal, this.#interrupt.signal, ...(signal ? [signal] : [])];
    const computing = this.#compute(AbortSignal.any(signals));
    const interrupt = async (name: string) => {
      this.#printer.interrupted(name);
      this.#interrupt.abort(new InterruptedError(name));
      await computing.catch(() => {});
      await this.#tellWhatIsDone();
    };
    const unhandle = isHere || handleSignals === false ? undefined : handleInterrupts(interrupt);
    try {
      await computing;
    } catch (thrown) {
      const error = inWordsOfMap(thrown, this.#plan);
      this.#printer.thrown(error);
      if (!this.#interrupt.signal.aborted) throw error;
    } finally {
      unhandle?.();
      await this.#printer.log?.written();
    }
    // The process ends; whoever waits for results is not to go on as if it did not.
    if (this.#interrupt.signal.aborted) await new Promise<never>(() => {});
  }

  async #compute(stop: AbortSignal): Promise<void> {
    const { fn, inputs, options, isHere, onContainer } = this.#plan;
    const { output = "files", advice } = options;
    const logfile = isHere ? false : options.logfile;
    await checkLogfile(logfile);
    if (leavesFiles(output)) this.#folder = await RunFolder.open({ fn, inputs, options });
    onContainer?.(this.#folder?.container);
    const { folder, name = fileNameOf(fn) } = this.#folder?.paths ?? {};
    const log = logPath({ logfile, folder, name });
    if (log !== undefined) this.#printer.log = new LogFile(log);
    const known = this.#folder?.found ?? 0;
    if (inputs.isLazy && known > 0) this.#printer.say(uncomparedText(known, advice), "WARNING");
    if (inputs.count === 0) {
      this.#printer.say("there are no calls to make: a list without entries was given");
      this.#report.end("complete");
      return this.#close("complete");
    }
    if (known === inputs.count) return this.#handOut();
    if (isRestored(fn)) this.#printer.say(storedFunctionText(fn, advice));
    try {
      if (isHere) await this.#makeCalls({ origin: "this process", scheduler: "" }, stop);
      else await this.#onCluster(stop);
    } catch (error) {
      if (this.#report.status === "waiting") this.#report.end("failed");
      // Nothing was sent: the next try is to find the place as this one did.
      if (!this.#hasBegun) await this.#folder?.discard();
      throw error;
    }
  }

  /** Every result is there from earlier sessions: no cluster is needed to hand them out. */
  async #handOut(): Promise<void> {
    const done = [...(this.#folder?.done ?? [])].map(([index, value]): Outcome => {
      return { index, status: "done", attempts: 0, payload: { value } };
    });
    this.#report.begin();
    this.#printer.say(`all ${done.length} results are there already`);
    try {
      this.#deliver(done);
    } finally {
      this.#report.end("complete");
      await this.#close("complete");
    }
    this.#conclude();
  }

  async #onCluster(stop: AbortSignal): Promise<void> {
    const { fn, inputs, options, estimateMemory } = this.#plan;
    const estimate = inputs.isLazy ? undefined : estimateMemory;
    const wish = clusterWish(options, inputs.count, estimate && this.#printer.estimated(estimate));
    const cluster = { ...options, wish, signal: stop, isPython: this.#isPython };
    await withClient(cluster, async (client, origin, leave) => {
      const scheduler = client.schedulerAddress;
      const odd = [...ignoredOptions(options, origin), ...commandNotes(fn, inputs.count)];
      const notes = [...this.#storage.notes, ...(this.#folder?.notes ?? []), ...odd];
      const known = this.#folder?.found ?? 0;
      const where = `${origin} (${scheduler})`;
      this.#printer.begin(inputs, { where, cluster: client.session, notes, known });
      await this.#makeCalls({ origin, scheduler, client, leave }, stop);
    });
  }

  async #makeCalls({ client, leave, ...where }: Place, stop: AbortSignal): Promise<void> {
    const folder = this.#folder;
    const stopOrLost = folder === undefined ? stop : AbortSignal.any([stop, folder.lost]);
    this.#report.begin();
    await folder?.begin(where, client);
    const run = { name: this.#name, report: this.#report, folder };
    const news = client && new MapNews(client.session, run);
    let end: MapEnd | undefined;
    let unfinished: { readonly error: unknown } | undefined;
    try {
      end = await this.#runCore(await taskOfMap(this.#plan, folder), client, stopOrLost);
    } finally {
      this.#report.end(end ?? "failed");
      news?.end();
      this.#printer.end();
      if (this.#hasBegun || end === "complete") {
        // Workers that are gone make no results that the container would lack; how that went is told later.
        if (this.#sender?.hasGivenUp) await leave?.().catch(() => {});
        unfinished = await this.#close(end).then(
          () => undefined,
          (error: unknown) => ({ error }),
        );
      }
    }
    if (end === "cancelled") throw stopOrLost.reason;
    // What failed first is what people want to know: a disk that is full fails the container too.
    this.#conclude();
    if (unfinished !== undefined) throw unfinished.error;
  }

  /** Has the core decide and carries out what it wants, until it says that this is the end. */
  async #runCore(task: MapTask, client: Client | undefined, signal: AbortSignal): Promise<MapEnd> {
    const source = this.#plan.inputs.open();
    const state = new MapState(this.#rules);
    const validates = process.env.ACME_VALIDATE === "1";
    const cancel = () => this.#loop?.post({ type: "cancel" });
    try {
      return await new Promise<MapEnd>((resolve, reject) => {
        const sender = this.#senderOf(task, client, reject);
        this.#sender = sender;
        this.#loop = new TurnLoop({
          step: (events, nowMs) => {
            const out = new MapOutbox();
            step(state, events, nowMs, out);
            if (validates) validate(state);
            return out;
          },
          act: (out) => {
            if (out.cancel.length > 0) sender.cancel(out.cancel);
            if (out.send.length > 0) sender.send(out.send, (index) => this.#rows.get(index) as Row);
            this.#report.retried += out.retries.length;
            if (out.outcomes.length > 0) this.#deliver(out.outcomes);
            if (out.pull > 0) source.read(out.pull, this.#arrived).catch(reject);
            if (out.end !== null) resolve(out.end);
          },
          onCrash: reject,
        });
        signal.addEventListener("abort", cancel, { once: true });
        if (signal.aborted) cancel();
        this.#loop.wake();
      });
    } finally {
      signal.removeEventListener("abort", cancel);
      this.#loop?.stop();
      this.#sender?.close();
      await source.close();
    }
  }

  #senderOf(
    task: MapTask,
    client: Client | undefined,
    onFatal: (error: unknown) => void,
  ): CallSender {
    const onEvent = (event: MapEvent) => {
      if (event.type === "packed") {
        this.#hasBegun = true;
        this.#printer.log?.begin();
      }
      this.#loop?.post(event);
    };
    const onLog = (index: number, text: string) => this.#printer.callLog(index, text);
    const onMissing = (language: string | null) => {
      const worker = language === null ? "worker" : `${language} worker`;
      this.#printer.say(`there is no ${worker} yet: the calls wait for the first one`, "WARNING");
    };
    const listener = { onEvent, onLog, onFatal, onMissing };
    if (client === undefined) return new LocalSender(task, listener);
    return new TaskSender(client, task, listener);
  }

  /** Calls were read from the inputs; some of them may be done since an earlier session. */
  readonly #arrived = (rows: readonly Row[], isLast: boolean): void => {
    const indexes: number[] = [];
    const ends: { index: number; payload: DoneCall }[] = [];
    for (const row of rows) {
      const index = this.#nextIndex++;
      const value = this.#folder?.done.get(index);
      if (value !== undefined) ends.push({ index, payload: { value } });
      else {
        this.#rows.set(index, row);
        indexes.push(index);
      }
    }
    if (ends.length > 0) this.#loop?.post({ type: "known", ends, pulled: ends.length });
    this.#loop?.post({ type: "arrived", indexes, pulled: indexes.length });
    if (isLast) this.#loop?.post({ type: "source-ended" });
  };

  /** An outcome was taken, so that others may come. */
  #taken(): void {
    const last = this.#loop?.last;
    if (last?.type === "taken") last.count += 1;
    else this.#loop?.post({ type: "taken", count: 1 });
  }

  #deliver(outcomes: readonly Outcome[]): void {
    const results = outcomes.map((one) =>
      one.status === "done" ? this.#done(one) : this.#failed(one),
    );
    this.#untaken.push(results as readonly object[] as readonly CallResult<R, O>[]);
    this.#wake();
    this.#printer.update();
    const { done, failed, resumed, total } = this.#report;
    this.#plan.options.onProgress?.({ done: done + failed, failed, resumed, total });
  }

  /** The own values of a call, for the last time. */
  #letGo(index: number): Row | undefined {
    const row = this.#rows.get(index);
    this.#rows.delete(index);
    if (row !== undefined) this.#folder?.take(index, () => rowArguments(this.#plan.inputs, row));
    return row;
  }

  #failed({ index, attempts, payload }: Outcome): object {
    const row = this.#letGo(index);
    const args = row === undefined ? [] : rowArguments(this.#plan.inputs, row);
    const failure: MapFailure = { index, args, attempts, ...(payload as FailedCall) };
    inWordsOfMap(failure.error, this.#plan);
    this.#report.fail(failure);
    this.#folder?.failed(failure);
    return { status: "failed", ...failure };
  }

  #done({ index, attempts, payload }: Outcome): object {
    const { value, durationMs, where } = payload as DoneCall;
    this.#letGo(index);
    this.#report.done += 1;
    if (attempts === 0) this.#report.resumed += 1;
    const facts = { index, status: "done", attempts, durationMs };
    if (this.#folder !== undefined) {
      const written = value as WrittenResult;
      const { jobId: job, ...place } = where ?? {};
      const how = { attempt: attempts, ...place, job, ms: durationMs };
      if (attempts > 0) this.#folder.finished(index, written, how);
      return { ...facts, path: this.#folder.path(written) };
    }
    if (this.#plan.options.output === "none") return facts;
    // Where results become one array, they come as parts of it.
    const isPickled = this.#isPython && this.#storage.layout === null;
    return { ...facts, value: isPickled ? pythonValue(value as PythonResult) : value };
  }

  /** The container first: with its records the run is let go, and others may go on with it. */
  async #close(end: MapEnd | undefined): Promise<void> {
    this.#printer.log?.begin();
    const { failed, total } = this.#report;
    const complete = failed > 0 ? "failed" : "done";
    const goesOn = this.#sender?.hasGivenUp === true;
    await this.#folder?.close(end === "complete" ? complete : "cancelled", total, { goesOn });
  }

  #conclude(): void {
    if (this.#report.failed > 0) {
      const run = {
        ...this.#report.facts,
        name: this.#name,
        resultsContainer: this.resultsContainer,
        failuresFile: this.#folder?.paths.failures,
        howToGoOn: this.#howToGoOn(),
      };
      if (this.#rules.onError !== "continue") throw mapError(run);
      this.#printer.failures(run);
    }
    if (this.#folder !== undefined) this.#printer.results(this.#folder);
  }

  #howToGoOn(): string {
    if (this.#folder === undefined) return "";
    const { paths, nameInFolder } = this.#folder;
    return howToGoOn(paths.folder, this.#plan.options.advice, nameInFolder);
  }

  /** Calls may end while they are cancelled, so that only their folder knows them all. */
  async #tellWhatIsDone(): Promise<void> {
    const { folder, name } = this.#folder?.paths ?? {};
    const ended = folder && name ? await countEnded(folder, name) : undefined;
    // A run that had not begun is gone again: there is nothing to go on with.
    this.#printer.leaving(ended ?? this.#report, ended === undefined ? "" : this.#howToGoOn());
  }
}

displayAs(MapRun, ({ report, resultsContainer: results = "in the program" }) => {
  const { status, done, failed, total } = report;
  const of = Number.isFinite(total) ? ` of ${total}` : "";
  const failures = failed === 0 ? "" : `, ${failed} failed`;
  return { name: "MapRun", summary: `${status}, ${done}${of} done${failures}`, rows: { results } };
});
