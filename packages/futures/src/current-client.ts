// The current client is the one that maps use if they are given none. This file has, in order: helpers that read a
// `client` argument, `currentClient` and `setCurrentClient`, the public `localClusterSetup` and `clusterCleanup`, and
// `compute` for delayed calls. The list of clients is stored under a global symbol, so that two copies of this
// package share it.
import { LocalCluster } from "@acme/cluster";
import { checkOptions, wrongArgument } from "@acme/protocol";
import { standardError } from "@acme/runtime";
import { isPlainObject } from "@acme/runtime/values";
import { Client } from "./client.js";
import { Delayed } from "./delayed.js";
import { NoClusterError } from "./errors.js";
import { isInTask } from "./in-task.js";
import type { AllOptions } from "./known-options.js";

/** A client in an options object. */
export interface ClientOption {
  readonly client?: Client | undefined;
}

const clientOptionNames = Object.keys({ client: true } satisfies AllOptions<ClientOption>);

/** Recognizes a client by its members, because `instanceof` fails across two copies of this package. */
export const isClient = (value: unknown): value is Client =>
  typeof value === "object" &&
  value !== null &&
  typeof (value as Partial<Client>).submit === "function" &&
  typeof (value as Partial<Client>).schedulerAddress === "string";

/**
 * Returns the client from an argument that is a client, `{ client }` or undefined.
 *
 * @param receiver - the receiver of the argument, such as `"a Queue"`, for the error message
 * @param example - an example of correct usage
 * @throws ArgumentError for any other value
 */
export function clientFromArgument(
  argument: unknown,
  receiver: string,
  example: string,
): Client | undefined {
  if (argument === undefined || isClient(argument)) return argument;
  if (isPlainObject(argument) && "client" in argument) {
    checkOptions(clientOptionNames, argument);
    const { client } = argument as ClientOption;
    if (client === undefined || isClient(client)) return client;
  }
  throw wrongArgument(`the client of ${receiver}`, argument, `a Client, as in ${example}`);
}

/** Accepts both `(client, options)` and `({ client, ...options })`. */
export function splitClientOptions<O extends object>(
  client: Client | (ClientOption & O) | undefined,
  options: O,
): { client: Client | undefined; options: O } {
  if (!isPlainObject(client)) return { client: client as Client | undefined, options };
  const { client: optionClient, ...others } = client as ClientOption;
  return { client: optionClient, options: { ...(others as O), ...options } };
}

const currentKey = Symbol.for("acme.client.current");

function clientStack(): Client[] {
  const globals = globalThis as { [currentKey]?: Client[] };
  globals[currentKey] ??= [];
  return globals[currentKey];
}

/** Returns the default client: the most recent open one from a setup function, or undefined. */
export function currentClient(): Client | undefined {
  const clients = clientStack();
  while (clients.length > 0 && clients.at(-1)?.isOpen === false) clients.pop();
  return clients.at(-1);
}

/** Makes a client the current (default) one until it is closed. @throws ArgumentError */
export function setCurrentClient(client: Client): void {
  if (!isClient(client)) {
    throw wrongArgument("the argument of setCurrentClient()", client, "a Client");
  }
  const clients = clientStack();
  const others = clients.filter((each) => each !== client && each.isOpen);
  clients.splice(0, clients.length, ...others, client);
}

/** The setup functions that have already printed their notice in this thread. */
const announcedSetups = new Set<string>();

/**
 * Connects to the cluster that runs the current task, and makes that client the current one. Resolves with undefined
 * outside a task. Setup functions use it to avoid starting a nested cluster.
 *
 * @param setup - name of the setup function, to print a notice; default: print nothing
 */
export async function clientOfTask(setup?: string): Promise<Client | undefined> {
  if (!isInTask()) return undefined;
  const client = currentClient() ?? (await Client.connect());
  setCurrentClient(client.unref());
  if (setup !== undefined && !announcedSetups.has(setup)) {
    announcedSetups.add(setup);
    const location = `the cluster that runs it, ${client.schedulerAddress}`;
    standardError.write(
      `${setup}: inside of a task this connects to ${location}; none is started\n`,
    );
  }
  return client;
}

/** Options of {@link localClusterSetup}. */
export interface LocalSetupOptions {
  /** Number of worker processes; default: one per core. */
  readonly nWorkers?: number | undefined;
  /** Memory limit per worker, in bytes or such as `"2 GB"`; by default calls may use all that is free. */
  readonly memPerWorker?: string | number | undefined;
}

const setupOptionNames = Object.keys({
  nWorkers: true,
  memPerWorker: true,
} satisfies AllOptions<LocalSetupOptions>);

/**
 * Starts a local cluster and returns its client, which becomes the default for maps. The workers stop when the client
 * is closed or the program exits. Inside a task, it connects to that task's cluster instead.
 *
 * @throws LocalClusterError for an invalid memory limit, ArgumentError for an unknown option
 * @example
 * ```ts
 * const client = await localClusterSetup({ nWorkers: 4 });
 * await new ParallelMap(analyse, subjects).compute({ client });
 * ```
 */
export async function localClusterSetup(options: LocalSetupOptions = {}): Promise<Client> {
  checkOptions(setupOptionNames, options);
  const taskClient = await clientOfTask("localClusterSetup");
  if (taskClient !== undefined) return taskClient;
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
 * Closes a client and shuts down the local workers or batch jobs that a setup function started for it.
 *
 * @param client - default: the current client; if there is none, only a notice is printed
 * @throws ArgumentError if the argument is not a client
 * @example
 * ```ts
 * await slurmClusterSetup({ nWorkers: 10 });
 * await new ParallelMap(analyse, subjects).compute();
 * await clusterCleanup();
 * ```
 */
export async function clusterCleanup(client?: Client): Promise<void> {
  const targetClient =
    clientFromArgument(client, "clusterCleanup()", "clusterCleanup(client)") ?? currentClient();
  if (targetClient === undefined) {
    standardError.write("acme: there is no client, so nothing was cleaned up\n");
    return;
  }
  const address = targetClient.schedulerAddress;
  await targetClient.close();
  standardError.write(`acme: the client of ${address} is closed\n`);
}

/** Options of {@link compute}. */
export interface ComputeCallsOptions {
  /** Client to compute on; default: the current client. */
  readonly client?: Client | undefined;
}

type Values<D extends readonly Delayed[]> = {
  -readonly [K in keyof D]: D[K] extends Delayed<infer T> ? T : never;
};

/**
 * Computes delayed calls as one graph, so that shared dependencies run once, and returns their values.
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
/** Computes delayed calls on the current client and returns their values. */
export function compute<D extends readonly Delayed[]>(...calls: D): Promise<Values<D>>;
export async function compute(
  ...callsAndOptions: readonly (Delayed | ComputeCallsOptions)[]
): Promise<unknown> {
  const lastArgument = callsAndOptions.at(-1);
  const hasNoOptions = lastArgument === undefined || lastArgument instanceof Delayed;
  const calls = (
    hasNoOptions ? callsAndOptions : callsAndOptions.slice(0, -1)
  ) as readonly Delayed[];
  const invalidCall = calls.find((call) => !(call instanceof Delayed));
  if (invalidCall !== undefined) {
    throw wrongArgument("a call of compute()", invalidCall, "a delayed() call");
  }
  const clientOption = isPlainObject(lastArgument)
    ? { client: undefined, ...lastArgument }
    : lastArgument;
  if (calls.length === 0) {
    throw wrongArgument("the first call of compute()", undefined, "a delayed() call");
  }
  const client =
    clientFromArgument(
      hasNoOptions ? undefined : clientOption,
      "compute()",
      "compute(call, { client })",
    ) ??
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
