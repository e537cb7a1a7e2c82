// The client that is used when none is given: the newest open one that a setup helper made. Kept
// under a registered symbol, so that two copies of this package agree. And what counts as a client where
// one is given.
import { LocalCluster } from "@acme/cluster";
import { checkOptions, wrongArgument } from "@acme/protocol";
import { standardError } from "@acme/runtime";
import { isPlainObject } from "@acme/runtime/values";
import { Client } from "./client.js";
import { Delayed } from "./delayed.js";
import { NoClusterError } from "./errors.js";
import { isInTask } from "./in-task.js";
import type { All } from "./known-options.js";

/** A client in an options object. */
export interface ClientOption {
  readonly client?: Client | undefined;
}

const clientNames = Object.keys({ client: true } satisfies All<ClientOption>);

/** By what it can do: two copies of this package may be loaded. */
export const isClient = (value: unknown): value is Client =>
  typeof value === "object" &&
  value !== null &&
  typeof (value as Partial<Client>).submit === "function" &&
  typeof (value as Partial<Client>).schedulerAddress === "string";

/**
 * The client that was given, as it is or as `{ client }`.
 *
 * @param whose - for messages, such as `"a Queue"`
 * @param right - how it is written
 * @throws ArgumentError for something else
 */
export function givenClient(given: unknown, whose: string, right: string): Client | undefined {
  if (given === undefined || isClient(given)) return given;
  if (isPlainObject(given) && "client" in given) {
    checkOptions(clientNames, given);
    const { client } = given as ClientOption;
    if (client === undefined || isClient(client)) return client;
  }
  throw wrongArgument(`the client of ${whose}`, given, `a Client, as in ${right}`);
}

/** A client and options, each as an argument of its own or both in one object. */
export function withOptions<O extends object>(
  client: Client | (ClientOption & O) | undefined,
  options: O,
): { client: Client | undefined; options: O } {
  if (!isPlainObject(client)) return { client: client as Client | undefined, options };
  const { client: given, ...others } = client as ClientOption;
  return { client: given, options: { ...(others as O), ...options } };
}

const currentKey = Symbol.for("acme.client.current");

function stack(): Client[] {
  const shared = globalThis as { [currentKey]?: Client[] };
  shared[currentKey] ??= [];
  return shared[currentKey];
}

/** The newest client made by a setup helper that is still open; undefined if there is none. */
export function currentClient(): Client | undefined {
  const clients = stack();
  while (clients.length > 0 && clients.at(-1)?.isOpen === false) clients.pop();
  return clients.at(-1);
}

/** Makes a client the current one until it is closed; for setup helpers. @throws ArgumentError */
export function setCurrentClient(client: Client): void {
  if (!isClient(client)) {
    throw wrongArgument("the argument of setCurrentClient()", client, "a Client");
  }
  const clients = stack();
  const others = clients.filter((each) => each !== client && each.isOpen);
  clients.splice(0, clients.length, ...others, client);
}

/** Setup functions that have said in this thread what they do in tasks. */
const told = new Set<string>();

/**
 * For setup helpers: inside of a task nothing is to be started, since a cluster is there, the one that
 * runs the task. Gives a client of it, which becomes the current one; undefined outside of tasks.
 *
 * @param setup - name of the helper, for a line that says so; default: nothing is said
 */
export async function clientOfTask(setup?: string): Promise<Client | undefined> {
  if (!isInTask()) return undefined;
  const client = currentClient() ?? (await Client.connect());
  setCurrentClient(client.unref());
  if (setup !== undefined && !told.has(setup)) {
    told.add(setup);
    const where = `the cluster that runs it, ${client.schedulerAddress}`;
    standardError.write(`${setup}: inside of a task this connects to ${where}; none is started\n`);
  }
  return client;
}

export interface LocalSetupOptions {
  /** Worker processes; default: as many as there are cores. */
  readonly nWorkers?: number | undefined;
  /** Memory limit of each, in bytes or such as `"2 GB"`; default: this machine's, shared out. */
  readonly memPerWorker?: string | number | undefined;
}

const setupNames = Object.keys({
  nWorkers: true,
  memPerWorker: true,
} satisfies All<LocalSetupOptions>);

/**
 * Starts workers on this machine. The client becomes the current one, which maps use unless told
 * otherwise; closing it ends the workers, and so does the end of the program. Inside of a task it
 * starts nothing, and gives a client of the cluster that runs the task.
 *
 * @throws LocalClusterError for a memory limit that cannot be read, ArgumentError for an option that
 *   does not exist
 * @example
 * ```ts
 * const client = await localClusterSetup({ nWorkers: 4 });
 * await new ParallelMap(analyse, subjects).compute({ client });
 * ```
 */
export async function localClusterSetup(options: LocalSetupOptions = {}): Promise<Client> {
  checkOptions(setupNames, options);
  const around = await clientOfTask("localClusterSetup");
  if (around !== undefined) return around;
  const { nWorkers, memPerWorker } = options;
  const cluster = await LocalCluster.start({ nWorkers, memoryLimit: memPerWorker });
  try {
    const client = await Client.connect(cluster, { closesCluster: true });
    await client.waitForWorkers(cluster.nWorkers);
    setCurrentClient(client.unref());
    return client;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

/**
 * Closes a client and ends the cluster that a set-up helper made for it: local workers and jobs of
 * a batch system alike. Without a client there is nothing to do, and a line says so.
 *
 * @param client - default: the current client
 * @throws ArgumentError for something else than a client
 * @example
 * ```ts
 * await slurmClusterSetup({ nWorkers: 10 });
 * await new ParallelMap(analyse, subjects).compute();
 * await clusterCleanup();
 * ```
 */
export async function clusterCleanup(client?: Client): Promise<void> {
  const closing =
    givenClient(client, "clusterCleanup()", "clusterCleanup(client)") ?? currentClient();
  if (closing === undefined) {
    standardError.write("acme: there is no client, so nothing was cleaned up\n");
    return;
  }
  const address = closing.schedulerAddress;
  await closing.close();
  standardError.write(`acme: the client of ${address} is closed\n`);
}

export interface ComputeCallsOptions {
  /** Default: the current client. */
  readonly client?: Client | undefined;
}

type Values<D extends readonly Delayed[]> = {
  -readonly [K in keyof D]: D[K] extends Delayed<infer T> ? T : never;
};

/**
 * Computes delayed calls together, so that what they share runs once, and gives their values.
 *
 * @param callsAndOptions - delayed calls; the last argument may be `{ client }`
 * @throws NoClusterError without a client; what a function threw
 * @example
 * ```ts
 * const square = delayed((x: number) => x * x);
 * const [a, b] = await compute(square(2), square(3), { client }); // 4, 9
 * ```
 */
export function compute<D extends readonly Delayed[]>(
  ...callsAndOptions: [...calls: D, options: ComputeCallsOptions]
): Promise<Values<D>>;
export function compute<D extends readonly Delayed[]>(...calls: D): Promise<Values<D>>;
export async function compute(
  ...callsAndOptions: readonly (Delayed | ComputeCallsOptions)[]
): Promise<unknown> {
  const last = callsAndOptions.at(-1);
  const isCall = last === undefined || last instanceof Delayed;
  const calls = (isCall ? callsAndOptions : callsAndOptions.slice(0, -1)) as readonly Delayed[];
  const wrong = calls.find((call) => !(call instanceof Delayed));
  if (wrong !== undefined) {
    throw wrongArgument("a call of compute()", wrong, "one that delayed() has made");
  }
  const given = isPlainObject(last) ? { client: undefined, ...last } : last;
  if (calls.length === 0) {
    throw wrongArgument("the first call of compute()", undefined, "one that delayed() has made");
  }
  const client =
    givenClient(isCall ? undefined : given, "compute()", "compute(call, { client })") ??
    currentClient() ??
    (await clientOfTask());
  if (client === undefined) {
    throw new NoClusterError("compute() has no client: give { client }, or set one up first");
  }
  const futures = client.compute(calls);
  try {
    return await client.gather(futures);
  } finally {
    for (const future of futures) future.release();
  }
}
