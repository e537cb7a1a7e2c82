// The public `Client` class, which submits calls, fetches results and queries the cluster. Its methods are
// thin wrappers around the other modules of this package.
import { displayAs } from "@acme/cluster";
import { checkOptions, expectKind, type TaskKey, taskKey } from "@acme/protocol";
import { standardError } from "@acme/runtime";
import {
  type ComputeOptions,
  checkConnectOptions,
  type MapOptions,
  mapOptionNames,
  type SubmitOptions,
  submitOptionNames,
} from "./client-options.js";
import { clusterOfStarter, startLocalCluster } from "./clusters/cluster-provider.js";
import type { ConnectOptions } from "./clusters/target.js";
import {
  asClusterHandle,
  type ClusterHandle,
  type ConnectTarget,
  configuredAddress,
  findContact,
  taskClusterHandle,
} from "./clusters/target.js";
import { computeGraph } from "./compute-graph.js";
import type { ClientLogEntry } from "./core/index.js";
import type {
  ArgumentLists,
  AssignableOr,
  Delayed,
  Futures,
  Gathered,
  ParametersFor,
  ParametersForLists,
  Scattered,
} from "./delayed.js";
import { cancelCloseOnExit, closeOnExit } from "./end-with-process.js";
import { ArgumentError } from "./errors.js";
import {
  type CancelOptions,
  cancelFutures,
  cancelOptionNames,
  Future,
  type KeyLike,
  toKeyLikeList,
} from "./future.js";
import { type GatherOptions, gather } from "./gather.js";
import { assertFunction, functionName, mapKeys, uniqueKey, zip } from "./graph/call-keys.js";
import { getPacker } from "./graph/packers.js";
import type { TaskGraph } from "./graph/task-graph.js";
import { currentTaskCluster } from "./in-task.js";
import * as inspection from "./inspection.js";
import { report } from "./report.js";
import { type ScatterOptions, scatter } from "./scatter.js";
import type { WaitOptions } from "./shell/limited.js";
import { Session } from "./shell/session.js";
import { submitCalls } from "./shell/submit.js";

/**
 * A connection to a cluster, through which tasks are submitted and results fetched, like Dask's `Client`.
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
  readonly #ownedCluster: ClusterHandle | undefined;

  private constructor(session: Session, ownedCluster: ClusterHandle | undefined) {
    this.#session = session;
    this.#ownedCluster = ownedCluster;
  }

  /**
   * Connects to a cluster, or starts one that `close()` shuts down again. Credentials are found from the target.
   *
   * @param target - a scheduler address, a cluster name or directory, `{ schedulerFile }`, `{ name }`, or a cluster
   *   object. Default, in this order: the cluster running the current task, a new cluster of the system that launched
   *   the program (Spark), the setting `scheduler-address` (`DASK_SCHEDULER_ADDRESS`), a new local cluster
   * @throws ConnectError, HandshakeError, TlsError, RegistrationError, ContactFileError, NoCredentialsError,
   *   CredentialsError, LooseCredentialsError, ArgumentError, TlsRequiredError
   */
  static async connect(target?: ConnectTarget, options: ConnectOptions = {}): Promise<Client> {
    checkConnectOptions(options);
    const taskCluster = await currentTaskCluster();
    const explicitTarget =
      target === undefined ? taskCluster && taskClusterHandle(taskCluster) : target;
    const resolvedTarget = explicitTarget === undefined ? configuredAddress() : explicitTarget;
    const launcherCluster =
      explicitTarget === undefined ? (await clusterOfStarter())?.cluster : undefined;
    const ownedCluster =
      launcherCluster ?? (resolvedTarget === undefined ? await startLocalCluster() : undefined);
    try {
      const { onLog = warnOnStandardError, security } = options;
      const warn = (message: string) => onLog({ level: "warn", event: "credentials", message });
      const contact = await findContact(ownedCluster ?? (resolvedTarget as ConnectTarget), warn, {
        ...options,
        security,
      });
      const ownTask = contact.address === taskCluster?.address ? taskCluster.task : undefined;
      const connectionInfo = {
        ...contact,
        ownTask,
        cluster: ownedCluster ?? asClusterHandle(target),
      };
      const session = await Session.open({
        onLog: warnOnStandardError,
        ...options,
        ...connectionInfo,
      });
      return new Client(
        session,
        ownedCluster ?? (options.closesCluster ? asClusterHandle(target) : undefined),
      );
    } catch (error) {
      await ownedCluster?.close();
      throw error;
    }
  }

  /** The id under which the scheduler knows this client. */
  get id(): string {
    return this.#session.id;
  }

  /** The scheduler's address, such as `tls://10.0.0.1:8786`. */
  get schedulerAddress(): string {
    return this.#session.address;
  }

  /**
   * URL of the dashboard, including its access token. Null if there is no dashboard, or if the cluster belongs to
   * another user and was reached by address. `acme status` shows how to open it over SSH.
   */
  get dashboardLink(): string | null {
    return this.#session.dashboard?.link ?? null;
  }

  /** @internal The connection state, for code in this package that streams many calls without keeping them. */
  get session(): Session {
    return this.#session;
  }

  /** Whether the client is usable. True while reconnecting; false after `close()` or once it has given up. */
  get isOpen(): boolean {
    return this.#session.isOpen;
  }

  /**
   * Submits one function call to the cluster and returns its future. Keep the future: a task without one may be dropped
   * before it runs, unless it was passed to `fireAndForget`.
   *
   * @param fn - any serializable function; async results are awaited on the worker
   * @param args - its arguments; futures nested anywhere inside are replaced by their values
   * @throws ArgumentError for invalid `args` or options, ClientClosedError. Serialization errors fail the future.
   * @example
   * ```ts
   * const future = client.submit((a: number, b: number) => a + b, [1, 2]);
   * await future.result(); // 3
   * ```
   */
  submit<P extends readonly unknown[] | [], R, A extends unknown[] = ParametersFor<P>>(
    fn: (...args: A) => R,
    args: AssignableOr<P, NoInfer<Futures<A>>>,
    options: SubmitOptions = {},
  ): Future<Awaited<R>> {
    assertFunction("submit", fn);
    if (!Array.isArray(args)) {
      throw new ArgumentError("the arguments of submit() are one array, as in submit(f, [1, 2])");
    }
    checkOptions(submitOptionNames, options);
    const { key, pure = false } = options;
    let keys: TaskKey[] | null = null;
    if (key !== undefined) {
      expectKind(["the option key", key], "text", '{ key: "total" }');
      keys = [taskKey(key)];
    } else if (!pure) keys = [uniqueKey(functionName(fn))];
    const calls = { fn, callArgs: [args as readonly unknown[]], shared: [] };
    const submission = submitCalls(this.#session, calls, keys, options);
    return new Future<Awaited<R>>(this.#session, submission, 0);
  }

  /**
   * Submits one call per element of the argument lists, as one graph, and returns their futures.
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
    lists: AssignableOr<P, NoInfer<ArgumentLists<A>>>,
    options?: MapOptions,
  ): Future<Awaited<R>>[];
  /** Submits one call per element of the argument lists, with `options.args` appended to each. */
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
    checkOptions(mapOptionNames, options);
    if (options.args !== undefined)
      expectKind(["the option args", options.args], "list", "{ args: [5] }");
    const callArgs = zip(lists);
    if (callArgs.length === 0) return [];
    const keys = mapKeys(fn, callArgs.length, options);
    const calls = { fn, callArgs, shared: (options.args ?? []) as readonly unknown[] };
    getPacker(fn).checkMap?.({
      count: callArgs.length,
      argumentsOf: (index) => [...(callArgs[index] as unknown[]), ...calls.shared],
      areNumbered: keys !== null && !Array.isArray(options.key),
    });
    const submission = submitCalls(this.#session, calls, keys, options);
    return callArgs.map((_, index) => new Future<Awaited<R>>(this.#session, submission, index));
  }

  /**
   * Submits delayed calls with their dependencies, or an explicit task graph, as one graph.
   *
   * @returns a future per call; for a graph, an object of futures by key (only `keys`, if given)
   * @throws ClientClosedError; an invalid graph fails its futures
   * @example
   * ```ts
   * const add = delayed((a: number, b: number) => a + b);
   * const [total] = client.compute([add(add(1, 2), 3)]);
   * const { y } = client.compute({ x: 1, y: [Math.hypot, ref("x"), 2] }, { keys: ["y"] });
   * ```
   */
  compute<T>(call: Delayed<T>, options?: ComputeOptions): Future<T>;
  /** Submits a list of delayed calls and returns a future for each. */
  compute<T>(calls: readonly Delayed<T>[], options?: ComputeOptions): Future<T>[];
  /** Submits a task graph and returns the futures of `options.keys`. */
  compute<K extends string>(
    graph: TaskGraph,
    options: ComputeOptions & { readonly keys: readonly K[] },
  ): Record<K, Future>;
  /** Submits a task graph and returns the futures of all its keys. */
  compute<G extends TaskGraph>(graph: G, options?: ComputeOptions): { [K in keyof G]: Future };
  compute(
    what: Delayed | readonly Delayed[] | TaskGraph,
    options: ComputeOptions = {},
  ): Future | Future[] | Record<string, Future> {
    return computeGraph(this.#session, what, options);
  }

  /**
   * Waits for all futures in a nested structure and fetches their values in one request.
   *
   * @param nested - a future, or arrays, plain objects, maps and sets that contain futures
   * @returns the same structure with values in place of futures; `undefined` for skipped ones
   * @throws the first error encountered, unless `errors` is `"skip"`; WaitTimeoutError
   */
  gather<T>(nested: T, options?: WaitOptions & { readonly errors?: "raise" }): Promise<Gathered<T>>;
  /** Fetches the values of futures; with `errors: "skip"`, failed ones become `undefined`. */
  gather<T>(nested: T, options: GatherOptions): Promise<Gathered<T, undefined>>;
  gather<T>(nested: T, options: GatherOptions = {}): Promise<Gathered<T, undefined>> {
    return gather(this.#session, nested, options);
  }

  /**
   * Sends data to the workers and returns futures that can be passed as task arguments.
   *
   * @param data - an array or plain object (one future per entry), or a single value. Wrap an object in an array to
   *   get one future for it. Large buffers are not copied: do not modify them until the promise resolves
   * @example
   * ```ts
   * const [table] = await client.scatter([bigTable], { broadcast: true });
   * client.map(lookUp, [ids], { args: [table] });
   * ```
   */
  scatter<T>(data: readonly T[], options?: ScatterOptions): Promise<Future<T>[]>;
  /** Sends each field of an object to the workers and returns an object of futures. */
  scatter<T extends Record<string, unknown>>(
    data: T,
    options?: ScatterOptions,
  ): Promise<{ [K in keyof T]: Future<T[K]> }>;
  /** Sends one value to the workers and returns its future. */
  scatter<T>(data: T, options?: ScatterOptions): Promise<Scattered<T>>;
  scatter(data: unknown, options?: ScatterOptions): Promise<unknown> {
    return scatter(this.#session, data, options);
  }

  /** Cancels tasks. @param options - `force`: cancel them even if other clients still need them */
  async cancel(futures: KeyLike | Iterable<KeyLike>, options: CancelOptions = {}): Promise<void> {
    checkOptions(cancelOptionNames, options);
    const handles = toKeyLikeList("cancel()", futures);
    const keys = handles.filter((each) => typeof each === "string");
    this.#session.cancel(keys.map(taskKey), options.force ?? false);
    const futureHandles = handles.filter((each) => typeof each !== "string");
    await cancelFutures(this.#session, futureHandles, options.force ?? false);
  }

  /** Reruns failed tasks. */
  async retry(futures: KeyLike | Iterable<KeyLike>): Promise<void> {
    const keys = await inspection.resolveKeys(toKeyLikeList("retry()", futures), "retry()");
    await this.#session.call({ op: "retry", keys, client: this.id });
  }

  /** Returns the addresses of the workers that hold each key. */
  whoHas(
    futures?: KeyLike | Iterable<KeyLike>,
    options?: inspection.AskOptions,
  ): Promise<Map<string, string[]>> {
    return inspection.queryKeys(this.#session, "who_has", futures, options);
  }

  /** Returns the keys that each worker holds. */
  hasWhat(
    workers?: readonly string[],
    options?: inspection.AskOptions,
  ): Promise<Map<string, string[]>> {
    return inspection.queryWorkers(this.#session, "has_what", workers, options);
  }

  /** Returns the number of threads of each worker. */
  ncores(
    workers?: readonly string[],
    options?: inspection.AskOptions,
  ): Promise<Map<string, number>> {
    return inspection.queryWorkers(this.#session, "ncores", workers, options);
  }

  /** Returns the size in bytes of each result in memory. */
  nbytes(
    futures?: KeyLike | Iterable<KeyLike>,
    options?: inspection.AskOptions,
  ): Promise<Map<string, number>> {
    return inspection.queryKeys(this.#session, "nbytes", futures, options);
  }

  /** Returns the keys of the tasks assigned to each worker. */
  processing(
    workers?: readonly string[],
    options?: inspection.AskOptions,
  ): Promise<Map<string, string[]>> {
    return inspection.queryWorkers(this.#session, "processing", workers, options);
  }

  /** Returns the state transitions of tasks, as rows of key, old state, new state, details, cause and time. */
  async story(...futures: KeyLike[]): Promise<unknown[]> {
    const keys = await inspection.resolveKeys(futures, "story()");
    const request = { op: "get_story", keys_or_stimuli: keys };
    return (await inspection.query(this.#session, request)) as unknown[];
  }

  /** Explains in plain text why a task is in its current state. */
  async explain(future: KeyLike): Promise<string> {
    const [key] = (await inspection.resolveKeys([future], "explain()")) as string[];
    return String(await inspection.query(this.#session, { op: "explain", key }));
  }

  /** Returns information about the scheduler and its workers. @param nWorkers - most to list; default all */
  schedulerInfo(
    nWorkers?: number,
    options?: inspection.AskOptions,
  ): Promise<inspection.SchedulerInfo> {
    return inspection.schedulerInfo(this.#session, nWorkers, options);
  }

  /**
   * Checks the connection and the cluster, for a service's health endpoint. Resolves within a second (or `timeoutMs`),
   * even if the cluster is down.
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
   * Runs a function and writes a performance report of the cluster's activity meanwhile: one self-contained HTML file
   * with task stream, profile, failures and memory use. The report is also written if the function throws.
   *
   * @param file - path ending in `.html`; its folder must exist, and an existing file is replaced
   * @param run - the work to record; it may wait for maps and futures, including those of other clients
   * @returns the function's return value
   * @throws whatever the function throws; ReportError if the report cannot be written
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

  /** Retires workers gracefully, after moving the results that only they hold. @returns their addresses */
  retireWorkers(options: inspection.RetireOptions = {}): Promise<string[]> {
    return inspection.retireWorkers(this.#session, options);
  }

  /** Restarts all workers and clears all tasks, which cancels every future. */
  restart(options: inspection.RestartOptions = {}): Promise<void> {
    return inspection.restart(this.#session, options);
  }

  /**
   * Waits until at least the given number of workers accept tasks.
   *
   * @throws WaitTimeoutError; WorkersNotStartedError, with the batch system's reason, once they cannot start
   */
  waitForWorkers(count: number, options: WaitOptions = {}): Promise<void> {
    return inspection.waitForWorkers(this.#session, count, options);
  }

  /** Returns the versions of client, scheduler and workers. Workers that do not respond in 10 s are omitted. */
  getVersions(): Promise<Record<string, unknown>> {
    return inspection.versions(this.#session);
  }

  /**
   * Lets the process exit while the client is open; the client then closes itself. Only results that are being awaited
   * keep the process alive. Clients returned by the setup functions already behave this way.
   */
  unref(): this {
    this.#session.unref();
    this.#ownedCluster?.unref?.();
    closeOnExit(this);
    return this;
  }

  /**
   * Closes the connection and cancels pending futures, except those that other clients need or that were passed to
   * `fireAndForget`. Also shuts down a cluster that `connect()` started or that was passed with `closesCluster`. An
   * open client keeps the process alive unless {@link unref} was called.
   */
  async close(): Promise<void> {
    cancelCloseOnExit(this);
    const { underWay } = this.#session.fired;
    if (underWay !== undefined) await underWay;
    await this.#session.close("closed by close()");
    await this.#ownedCluster?.close();
  }

  /** @internal Advice for the error shown when a client is passed to a task or returned from one. */
  get [Symbol.for("acme.advice")]() {
    return {
      given:
        "a task gets a client of its own: const client = await Client.connect(), inside of the function",
      returned: "return results, as of await future.result()",
    };
  }

  /** Closes the client at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

displayAs(Client, ({ schedulerAddress, isOpen, session, dashboardLink: link }) => ({
  name: "Client",
  summary: `${schedulerAddress}${isOpen ? "" : ", closed"}`,
  rows: { "pending calls": session.pending },
  link,
}));

function warnOnStandardError(entry: ClientLogEntry): void {
  if (entry.level === "warn") standardError.write(`acme client: ${entry.message}\n`);
}
