// The face of a cluster: submits calls, fetches values, asks questions. Everything here is thin:
// what it does is in the modules that it calls.
import { displayAs } from "@acme/cluster";
import { checkOptions, expectKind, type TaskKey, taskKey } from "@acme/protocol";
import { standardError } from "@acme/runtime";
import {
  type ComputeOptions,
  checkConnectOptions,
  type MapOptions,
  mapNames,
  type SubmitOptions,
  submitNames,
} from "./client-options.js";
import { clusterOfStarter, startLocalCluster } from "./cluster-provider.js";
import { computeGraph } from "./compute-graph.js";
import type { ClientLogEntry } from "./core/index.js";
import type {
  ArgumentLists,
  Delayed,
  Fitting,
  Futures,
  Gathered,
  ParametersFor,
  ParametersForLists,
  Scattered,
} from "./delayed.js";
import { endWithProcess, forget } from "./end-with-process.js";
import { ArgumentError } from "./errors.js";
import {
  type CancelOptions,
  cancelFutures,
  cancelNames,
  Future,
  type KeyLike,
  keysLike,
} from "./future.js";
import { type GatherOptions, gather } from "./gather.js";
import { assertFunction, functionName, mapKeys, uniqueKey, zip } from "./graph/call-keys.js";
import { packerOf } from "./graph/packers.js";
import type { TaskGraph } from "./graph/task-graph.js";
import { clusterOfTask } from "./in-task.js";
import * as inspection from "./inspection.js";
import { report } from "./report.js";
import { type ScatterOptions, scatter } from "./scatter.js";
import type { WaitOptions } from "./shell/limited.js";
import { Session } from "./shell/session.js";
import { submitCalls } from "./shell/submit.js";
import type { ConnectOptions } from "./target.js";
import {
  type ClusterHandle,
  type ConnectTarget,
  configuredAddress,
  findContact,
  handleFor,
  handleOf,
} from "./target.js";

/**
 * A connection to a cluster.
 *
 * @example
 * ```ts
 * const client = await Client.connect("tls://127.0.0.1:8786");
 * try {
 *   const futures = client.map((x: number) => x ** 2, [[1, 2, 3]]);
 *   console.log(await client.gather(futures)); // [1, 4, 9]
 * } finally {
 *   await client.close();
 * }
 * ```
 */
export class Client {
  readonly #session: Session;
  readonly #owned: ClusterHandle | undefined;

  private constructor(session: Session, owned: ClusterHandle | undefined) {
    this.#session = session;
    this.#owned = owned;
  }

  /**
   * Connects to a cluster.
   *
   * @param target - an address, the name of a cluster under `~/.acme/clusters` or the path of its
   *   directory, `{ schedulerFile }`, `{ name }`, or a cluster object; default: inside of a task the
   *   cluster that runs it, elsewhere a new one of the system that started the program (Spark), else the
   *   setting `scheduler-address` (`DASK_SCHEDULER_ADDRESS`), else a new local cluster. `close()` ends new ones.
   *   Credentials are found with the target; those of the user's own clusters also by address
   * @throws ConnectError, HandshakeError, TlsError, RegistrationError, ContactFileError,
   *   NoCredentialsError, CredentialsError, LooseCredentialsError, ArgumentError, TlsRequiredError
   */
  static async connect(target?: ConnectTarget, options: ConnectOptions = {}): Promise<Client> {
    checkConnectOptions(options);
    const around = await clusterOfTask();
    const given = target === undefined ? around && handleFor(around) : target;
    const known = given === undefined ? configuredAddress() : given;
    const fromStarter = given === undefined ? (await clusterOfStarter())?.cluster : undefined;
    const owned = fromStarter ?? (known === undefined ? await startLocalCluster() : undefined);
    try {
      const { onLog = warnOnStandardError, security } = options;
      const warn = (message: string) => onLog({ level: "warn", event: "credentials", message });
      const contact = await findContact(owned ?? (known as ConnectTarget), warn, {
        ...options,
        security,
      });
      const ownTask = contact.address === around?.address ? around.task : undefined;
      const found = { ...contact, ownTask, cluster: owned ?? handleOf(target) };
      const session = await Session.open({
        onLog: warnOnStandardError,
        ...options,
        ...found,
      });
      return new Client(session, owned ?? (options.closesCluster ? handleOf(target) : undefined));
    } catch (error) {
      await owned?.close();
      throw error;
    }
  }

  /** Name under which the scheduler knows this client. */
  get id(): string {
    return this.#session.id;
  }

  get schedulerAddress(): string {
    return this.#session.address;
  }

  /**
   * Opens the dashboard of the cluster in a browser, as dask's `dashboard_link`; it contains the
   * dashboard's token. Null: the cluster has none, or was found by its address alone and is not one of
   * this user's. Over SSH, `npx @acme/acme status` says how to get there.
   */
  get dashboardLink(): string | null {
    return this.#session.dashboard?.link ?? null;
  }

  /** @internal For parts of this package that send many calls and keep none. */
  get session(): Session {
    return this.#session;
  }

  /**
   * False after `close()`, and when the scheduler is gone for good. A client that has lost its
   * scheduler and looks for it is open: see {@link Client.health}.
   */
  get isOpen(): boolean {
    return this.#session.isOpen;
  }

  /**
   * Runs a function on the cluster. Keep the future: a task whose future is gone may be dropped
   * before it runs, unless it was given to `fireAndForget`.
   *
   * @param fn - any function that can be sent; its results are awaited there
   * @param args - its arguments; futures anywhere inside stand for their values
   * @throws ArgumentError if `args` is no array or there is no such option, ClientClosedError. A call
   *   that cannot be sent fails its future.
   * @example
   * ```ts
   * const future = client.submit((a: number, b: number) => a + b, [1, 2]);
   * await future.result(); // 3
   * ```
   */
  submit<P extends readonly unknown[] | [], R, A extends unknown[] = ParametersFor<P>>(
    fn: (...args: A) => R,
    args: Fitting<P, NoInfer<Futures<A>>>,
    options: SubmitOptions = {},
  ): Future<Awaited<R>> {
    assertFunction("submit", fn);
    if (!Array.isArray(args)) {
      throw new ArgumentError("the arguments of submit() are one array, as in submit(f, [1, 2])");
    }
    checkOptions(submitNames, options);
    const { key, pure = false } = options;
    let keys: TaskKey[] | null = null;
    if (key !== undefined) {
      expectKind(["the option key", key], "text", '{ key: "total" }');
      keys = [taskKey(key)];
    } else if (!pure) keys = [uniqueKey(functionName(fn))];
    const calls = { fn, ownArgs: [args as readonly unknown[]], shared: [] };
    const submission = submitCalls(this.#session, calls, keys, options);
    return new Future<Awaited<R>>(this.#session, submission, 0);
  }

  /**
   * Runs a function once per element of its lists, as one graph.
   *
   * @param lists - for each argument the list of its values; all of one length
   * @param options - `args`: further arguments that all calls share and that are sent once
   * @throws ArgumentError if the lists differ in length or there is no such option, ClientClosedError
   * @example
   * ```ts
   * const futures = client.map((x: number, y: number) => x * y, [[1, 2, 3], [4, 5, 6]]);
   * await client.gather(futures); // [4, 10, 18]
   * ```
   */
  map<P extends readonly ArrayLike<unknown>[] | [], R, A extends unknown[] = ParametersForLists<P>>(
    fn: (...args: A) => R,
    lists: Fitting<P, NoInfer<ArgumentLists<A>>>,
    options?: MapOptions,
  ): Future<Awaited<R>>[];
  map<A extends unknown[], R, B extends unknown[] = []>(
    fn: (...args: [...A, ...B]) => R,
    lists: ArgumentLists<A>,
    options: MapOptions<B>,
  ): Future<Awaited<R>>[];
  map<R>(
    fn: (...args: never[]) => R,
    lists: readonly ArrayLike<unknown>[],
    options: MapOptions<unknown[]> = {},
  ): Future<Awaited<R>>[] {
    assertFunction("map", fn);
    if (Array.isArray(options)) {
      throw new ArgumentError(
        "the lists of map() are one array, a list per argument: map(f, [[1, 2, 3], [4, 5, 6]])",
      );
    }
    checkOptions(mapNames, options);
    if (options.args !== undefined)
      expectKind(["the option args", options.args], "list", "{ args: [5] }");
    const ownArgs = zip(lists);
    if (ownArgs.length === 0) return [];
    const keys = mapKeys(fn, ownArgs.length, options);
    const calls = { fn, ownArgs, shared: (options.args ?? []) as readonly unknown[] };
    packerOf(fn).checkMap?.({
      count: ownArgs.length,
      argumentsOf: (index) => [...(ownArgs[index] as unknown[]), ...calls.shared],
      areNumbered: keys !== null && !Array.isArray(options.key),
    });
    const submission = submitCalls(this.#session, calls, keys, options);
    return ownArgs.map((_, index) => new Future<Awaited<R>>(this.#session, submission, index));
  }

  /**
   * Sends delayed calls with everything below them, or an explicit graph, as one graph.
   *
   * @returns a future per call; for a graph an object of futures by key, of `keys` if those are given
   * @throws ClientClosedError; what is wrong with the graph fails its futures
   * @example
   * ```ts
   * const add = delayed((a: number, b: number) => a + b);
   * const [total] = client.compute([add(add(1, 2), 3)]);
   * const { y } = client.compute({ x: 1, y: [Math.hypot, ref("x"), 2] }, { keys: ["y"] });
   * ```
   */
  compute<T>(call: Delayed<T>, options?: ComputeOptions): Future<T>;
  compute<T>(calls: readonly Delayed<T>[], options?: ComputeOptions): Future<T>[];
  compute<K extends string>(
    graph: TaskGraph,
    options: ComputeOptions & { readonly keys: readonly K[] },
  ): Record<K, Future>;
  compute<G extends TaskGraph>(graph: G, options?: ComputeOptions): { [K in keyof G]: Future };
  compute(
    what: Delayed | readonly Delayed[] | TaskGraph,
    options: ComputeOptions = {},
  ): Future | Future[] | Record<string, Future> {
    return computeGraph(this.#session, what, options);
  }

  /**
   * Fetches the values of all futures in a nested structure with one request.
   *
   * @param nested - a future, or arrays, plain objects, maps and sets that hold some
   * @returns the same structure with values in place of futures; `undefined` for those that are skipped
   * @throws the first error met, unless `errors` is `"skip"`; WaitTimeoutError
   */
  gather<T>(nested: T, options?: WaitOptions & { readonly errors?: "raise" }): Promise<Gathered<T>>;
  gather<T>(nested: T, options: GatherOptions): Promise<Gathered<T, undefined>>;
  gather<T>(nested: T, options: GatherOptions = {}): Promise<Gathered<T, undefined>> {
    return gather(this.#session, nested, options);
  }

  /**
   * Puts values on workers and gives futures for them, to be used as arguments.
   *
   * @param data - an array or plain object of values, which gives as many futures, or one value. Put
   *   an object into an array for one future of the whole. Large buffers are not copied: leave them
   *   as they are until the promise resolves
   * @example
   * ```ts
   * const [table] = await client.scatter([bigTable], { broadcast: true });
   * client.map(lookUp, [ids], { args: [table] });
   * ```
   */
  scatter<T>(data: readonly T[], options?: ScatterOptions): Promise<Future<T>[]>;
  scatter<T extends Record<string, unknown>>(
    data: T,
    options?: ScatterOptions,
  ): Promise<{ [K in keyof T]: Future<T[K]> }>;
  scatter<T>(data: T, options?: ScatterOptions): Promise<Scattered<T>>;
  scatter(data: unknown, options?: ScatterOptions): Promise<unknown> {
    return scatter(this.#session, data, options);
  }

  /** Gives tasks up. @param options - `force`: also for other clients that want them */
  async cancel(futures: KeyLike | Iterable<KeyLike>, options: CancelOptions = {}): Promise<void> {
    checkOptions(cancelNames, options);
    const handles = keysLike("cancel()", futures);
    const keys = handles.filter((each) => typeof each === "string");
    this.#session.cancel(keys.map(taskKey), options.force ?? false);
    const rest = handles.filter((each) => typeof each !== "string");
    await cancelFutures(this.#session, rest, options.force ?? false);
  }

  /** Runs failed tasks once more. */
  async retry(futures: KeyLike | Iterable<KeyLike>): Promise<void> {
    const keys = await inspection.keysOf(keysLike("retry()", futures), "retry()");
    await this.#session.call({ op: "retry", keys, client: this.id });
  }

  /** Addresses of the workers that hold each key. */
  whoHas(
    futures?: KeyLike | Iterable<KeyLike>,
    options?: inspection.AskOptions,
  ): Promise<Map<string, string[]>> {
    return inspection.askAboutKeys(this.#session, "who_has", futures, options);
  }

  /** Keys that each worker holds. */
  hasWhat(
    workers?: readonly string[],
    options?: inspection.AskOptions,
  ): Promise<Map<string, string[]>> {
    return inspection.askAboutWorkers(this.#session, "has_what", workers, options);
  }

  /** Threads of each worker. */
  ncores(
    workers?: readonly string[],
    options?: inspection.AskOptions,
  ): Promise<Map<string, number>> {
    return inspection.askAboutWorkers(this.#session, "ncores", workers, options);
  }

  /** Bytes of each value in memory. */
  nbytes(
    futures?: KeyLike | Iterable<KeyLike>,
    options?: inspection.AskOptions,
  ): Promise<Map<string, number>> {
    return inspection.askAboutKeys(this.#session, "nbytes", futures, options);
  }

  /** Keys of the tasks that each worker has been given. */
  processing(
    workers?: readonly string[],
    options?: inspection.AskOptions,
  ): Promise<Map<string, string[]>> {
    return inspection.askAboutWorkers(this.#session, "processing", workers, options);
  }

  /** What happened to tasks: rows of key, from, to, details, cause and seconds. */
  async story(...futures: KeyLike[]): Promise<unknown[]> {
    const keys = await inspection.keysOf(futures, "story()");
    const question = { op: "get_story", keys_or_stimuli: keys };
    return (await inspection.ask(this.#session, question)) as unknown[];
  }

  /** Why a task is where it is, in words. */
  async explain(future: KeyLike): Promise<string> {
    const [key] = (await inspection.keysOf([future], "explain()")) as string[];
    return String(await inspection.ask(this.#session, { op: "explain", key }));
  }

  /** The scheduler and its workers. @param nWorkers - list at most that many; default all */
  schedulerInfo(
    nWorkers?: number,
    options?: inspection.AskOptions,
  ): Promise<inspection.SchedulerInfo> {
    return inspection.schedulerInfo(this.#session, nWorkers, options);
  }

  /**
   * How the client and its cluster are, for a service that is asked the same. Never fails because of
   * them, and answers within a second, or `timeoutMs`.
   *
   * @example
   * ```ts
   * const { ok, state, workers, waiting } = await client.health();
   * ```
   */
  health(options: inspection.AskOptions = {}): Promise<inspection.ClientHealth> {
    return inspection.health(this.#session, options);
  }

  /**
   * Runs a function, and writes what the cluster did meanwhile into one HTML file that opens without a
   * network: which thread ran what when, which functions took the time, what failed, and how much memory
   * there was. When the function throws, the report is written all the same.
   *
   * @param file - its name ends with `.html`; the folder must exist, and an older file is replaced
   * @param run - whatever is to be looked at; it may wait for maps and futures, of other clients too
   * @returns what the function returns
   * @throws what the function throws; ReportError if there can be no report
   * @example
   * ```ts
   * const total = await client.report("run.html", async () => {
   *   const roots = await client.gather(client.map(Math.sqrt, [[1, 4, 9]]));
   *   return roots.reduce((sum, root) => sum + root); // 6
   * });
   * ```
   */
  report<T>(file: string, run: () => T): Promise<Awaited<T>> {
    return report(this.#session, file, run);
  }

  /** Has workers leave after moving what only they hold. @returns their addresses */
  retireWorkers(options: inspection.RetireOptions = {}): Promise<string[]> {
    return inspection.retireWorkers(this.#session, options);
  }

  /** Restarts all workers and forgets all tasks: every future is cancelled. */
  restart(options: inspection.RestartOptions = {}): Promise<void> {
    return inspection.restart(this.#session, options);
  }

  /**
   * Waits until at least that many workers accept tasks.
   *
   * @throws WaitTimeoutError; WorkersNotStartedError as soon as those who start workers know that so many will
   *   not come, with the batch system's reason
   */
  waitForWorkers(count: number, options: WaitOptions = {}): Promise<void> {
    return inspection.waitForWorkers(this.#session, count, options);
  }

  /** Versions of client, scheduler and workers. A worker that is silent for 10 s is left out. */
  getVersions(): Promise<Record<string, unknown>> {
    return inspection.versions(this.#session);
  }

  /**
   * Lets the process end when the program has nothing left to do, although the client is open: then
   * it closes by itself. Until then results that are waited for keep the process alive, and nothing
   * else of it, nor of a cluster that ends with it. So are the clients of the setup functions.
   */
  unref(): this {
    this.#session.unref();
    this.#owned?.unref?.();
    endWithProcess(this);
    return this;
  }

  /**
   * Ends the connection; pending futures are cancelled and their tasks stopped, but for those that
   * others want and those of `fireAndForget`. A local cluster that `connect()` started ends too, and
   * one that was given with `closesCluster`. An open client keeps the process alive unless {@link unref}
   * was called, a closed one does not.
   */
  async close(): Promise<void> {
    forget(this);
    const { underWay } = this.#session.fired;
    if (underWay !== undefined) await underWay;
    await this.#session.close("closed by close()");
    await this.#owned?.close();
  }

  /** @internal For who wants to send one to a task, or to return one. */
  get [Symbol.for("acme.advice")]() {
    return {
      given:
        "a task gets a client of its own: const client = await Client.connect(), inside of the function",
      returned: "return results, as of await future.result()",
    };
  }

  /** Closes at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

displayAs(Client, ({ schedulerAddress, isOpen, session, dashboardLink: link }) => ({
  name: "Client",
  summary: `${schedulerAddress}${isOpen ? "" : ", closed"}`,
  rows: { "calls that go on": session.pending },
  link,
}));

function warnOnStandardError(entry: ClientLogEntry): void {
  if (entry.level === "warn") standardError.write(`acme client: ${entry.message}\n`);
}
