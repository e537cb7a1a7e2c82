// Every public function, called with arguments of the wrong type, reports at once which one is
// wrong and what to pass. A function that is missing from the table fails the last test; methods
// that take options are discovered automatically.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as acme from "@acme/acme";
import { afterAll, beforeAll, expect, test } from "vitest";

const { Client, LocalCluster, ParallelMap, Future } = acme;
type Any = (...args: never[]) => unknown;

let cluster: acme.LocalCluster;
let client: acme.Client;
let future: acme.Future;
let jobs: acme.LocalJobCluster;
/** Of a run. */
const folder = mkdtempSync(join(tmpdir(), "acme-arguments-"));

beforeAll(async () => {
  cluster = await LocalCluster.start({ nWorkers: 1, logLevel: "error" });
  client = await Client.connect(cluster);
  future = client.submit((x: number) => x, [1]);
  await future.result();
  jobs = await acme.LocalJobCluster.start({ cores: 1 });
  await map().compute({ client, outputDir: folder, progress: false });
});

afterAll(async () => {
  await jobs?.close();
  await client?.close();
  await cluster?.close();
  rmSync(folder, { recursive: true });
});

const f = (x: number) => x;
const made =
  (kind: new (...args: never[]) => unknown) =>
  (...args: never[]) =>
    new kind(...args);
const map = () => new ParallelMap(f, [1]);

/** What stands for objects that are there only when tests run. */
const [aClient, aCluster, aFuture] = ["<client>", "<cluster>", "<future>"];
const there = (arg: unknown): unknown => {
  if (arg === aClient) return client;
  if (arg === aCluster) return cluster;
  if (arg === aFuture) return future;
  if (Array.isArray(arg)) return arg.map(there);
  if (arg === null || Object.getPrototypeOf(Object(arg)) !== Object.prototype) return arg;
  return Object.fromEntries(Object.entries(arg as object).map(([key, one]) => [key, there(one)]));
};

/** By name: the function, and lists of arguments that are wrong. */
const table: Record<string, [call: () => unknown, ...wrong: unknown[][]]> = {
  "new Variable": [() => made(acme.Variable), [aClient], [5], ["n", 5], ["n", aCluster]],
  "new Queue": [
    () => made(acme.Queue),
    [aClient],
    ["n", aClient, { maxsize: 1 }],
    ["n", aClient, 5],
  ],
  "new Event": [() => made(acme.Event), [{ client: aClient }], ["n", { clinet: aClient }]],
  "new Lock": [() => made(acme.Lock), [aClient], ["n", aCluster]],
  "new Semaphore": [() => made(acme.Semaphore), [aClient], ["n", aClient, { leases: "x" }]],
  "Client.connect": [
    () => Client.connect,
    [5],
    [null],
    [aClient],
    [aCluster, 5],
    [aCluster, aClient],
  ],
  submit: [
    () => client.submit.bind(client),
    ...[[], [5, []], [f], [f, 4], [f, [4], aClient], [f, [4], { retry: 1 }], [f, [4], { key: 5 }]],
    ...[
      [f, [4], { signal: 5 }],
      [f, [4], { pure: "no" }],
      [aClient, f, [4]],
    ],
  ],
  map: [() => client.map.bind(client), [], [f], [f, 4], [f, [1, 2]], [f, [[1]], aClient]],
  "client.compute": [() => client.compute.bind(client), [], [5], [[1]], [{ x: 1 }, { keys: "x" }]],
  gather: [() => client.gather.bind(client), [aFuture, 5], [aFuture, { errors: "no" }]],
  scatter: [() => client.scatter.bind(client), [[1], 5], [[1], { workers: 5 }]],
  cancel: [() => client.cancel.bind(client), [], [5], [[5]], [[aFuture], 5]],
  retry: [() => client.retry.bind(client), [], [5], [[5]]],
  whoHas: [() => client.whoHas.bind(client), [5], [[5]]],
  hasWhat: [() => client.hasWhat.bind(client), [5], ["x"], [[5]]],
  ncores: [() => client.ncores.bind(client), [5], ["x"]],
  explain: [() => client.explain.bind(client), [], [5]],
  schedulerInfo: [() => client.schedulerInfo.bind(client), ["x"], [{}]],
  retireWorkers: [() => client.retireWorkers.bind(client), [5], [{ workers: 5 }], [{ n: "x" }]],
  waitForWorkers: [() => client.waitForWorkers.bind(client), [], ["x"], [-1], [1, 5]],
  result: [
    () => future.result.bind(future),
    [5],
    [{ timeout: 5 }],
    [{ timeoutMs: "5" }],
    [aClient],
  ],
  wait: [() => acme.wait, [], [5], [[5]], [[aFuture], { returnWhen: "x" }], [aClient]],
  asCompleted: [() => acme.asCompleted, [], [5], [[5]], [[aFuture], 5]],
  fireAndForget: [() => acme.fireAndForget, [], [5], [[5]], [f]],
  compute: [() => acme.compute, [], [5], [aClient], [[1]]],
  delayed: [() => acme.delayed, [], [5], [f, 5], [f, { retry: 5 }]],
  ref: [() => acme.ref, [], [5], [aFuture]],
  localClusterSetup: [() => acme.localClusterSetup, [4], [{ workers: 4 }], [{ nWorkers: "x" }]],
  "LocalCluster.start": [() => LocalCluster.start, [4], [aClient], [{ nWorkers: -1 }]],
  clusterCleanup: [() => acme.clusterCleanup, [5], [aCluster], [{}]],
  setCurrentClient: [() => acme.setCurrentClient, [], [5], [aCluster]],
  slurmClusterSetup: [() => acme.slurmClusterSetup, ["8GBXS", 10], [4], [aClient], [4, "x", 5]],
  esiClusterSetup: [() => acme.esiClusterSetup, ["8GBXS", 10], [{ workers: 4 }]],
  bicClusterSetup: [() => acme.bicClusterSetup, ["8GBXS", 10], [{ nWorkers: "x" }]],
  defineSite: [() => acme.defineSite, [], [5], [{}]],
  "SLURMCluster.start": [() => acme.SLURMCluster.start, [4], [{ foo: 1 }], [aClient]],
  "SLURMCluster.attach": [() => acme.SLURMCluster.attach, [], [5], [{}]],
  "SLURMRunner.run": [() => acme.SLURMRunner.run, [], [f], [{}, 5], [{ foo: 1 }, f]],
  "MPICluster.start": [() => acme.MPICluster.start, [4], [{ foo: 1 }], [{ ranks: "x" }]],
  openBackend: [
    () => acme.openBackend,
    [4],
    [{ foo: 1 }],
    [{ processPerModel: "x" }],
    [{ seed: -1 }],
    [{ parallelism: 0 }],
    [{ spark: {} }],
    [{ spark: aCluster, client: aClient }],
  ],
  attachCluster: [() => acme.attachCluster, [], [5], [{}]],
  cancelJobs: [() => acme.cancelJobs, [], [5]],
  registerClusterProvider: [() => acme.registerClusterProvider, [], [5], [{}]],
  registerClass: [() => acme.registerClass, [], [5], [Map, { encode: 5 }]],
  registerByValue: [() => acme.registerByValue, [], [5]],
  importFunction: [() => acme.importFunction, [], [5], ["./x.mjs"]],
  perWorker: [() => acme.perWorker, [], [5]],
  task: [() => acme.task, [], [f], [f, { by: "x" }], [f, "value"]],
  explainFunction: [() => acme.explainFunction, [], [5]],
  "new ParallelMap": [() => made(ParallelMap as never), [], [5]],
  "compute of a map": [
    () => map().compute.bind(map()),
    [5],
    [{ clinet: 1 }],
    [{ client: aCluster }],
  ],
  "ParallelMap.open": [() => ParallelMap.open, [], [5]],
  each: [() => acme.each, [], [5]],
  grid: [() => acme.grid, [], [5]],
  linspace: [() => acme.linspace, [], ["a", 2, 3]],
  range: [() => acme.range, [], ["x"]],
  python: [() => acme.python, [], [5], ["x"]],
  kwargs: [() => acme.kwargs, [], [5]],
  command: [() => acme.command, [], [5], ["x", "y"], ["x", [], 5]],
  verify: [() => acme.verify, [], [5]],
  cleanup: [() => acme.cleanup, [5]],
  consolidate: [() => acme.consolidate, [], [5]],
  readResults: [() => acme.readResults, [], [5]],
  cancelRun: [() => acme.cancelRun, [], [5]],
  waitForRun: [() => acme.waitForRun, [], [5]],
  describeRun: [() => acme.describeRun, [], [5]],
  listRuns: [() => acme.listRuns, [{ limit: 0 }]],
  updateContainer: [() => acme.updateContainer, [], [5]],
  tidy: [() => acme.tidy, [], [5]],
  writeReport: [() => acme.writeReport, [], [5]],
  readTable: [() => acme.readTable, [], [5]],
  readSerialized: [() => acme.readSerialized, [], [5]],
};

/** An object of each class whose methods take options. */
const objects: Record<string, () => object | Promise<object>> = {
  Backend: () => acme.openBackend({ client }),
  Client: () => client,
  Event: () => new acme.Event("e", client),
  Future: () => future,
  JobQueueCluster: () => jobs,
  ParallelMap: map,
  Queue: () => new acme.Queue("q", client),
  Semaphore: () => new acme.Semaphore("s", client),
  Variable: () => new acme.Variable("v", client),
};

/** Arguments of methods that do not begin with their options. */
const around: Record<string, (options: object) => unknown[]> = {
  "Backend#parallelize": (options) => [[1], options],
  "Client#cancel": (options) => [future, options],
  "Client#compute": (options) => [{ x: 1 }, options],
  "Client#gather": (options) => [future, options],
  "Client#hasWhat": (options) => [undefined, options],
  "Client#map": (options) => [f, [[1]], options],
  "Client#nbytes": (options) => [undefined, options],
  "Client#ncores": (options) => [undefined, options],
  "Client#processing": (options) => [undefined, options],
  "Client#scatter": (options) => [[1], options],
  "Client#schedulerInfo": (options) => [undefined, options],
  "Client#submit": (options) => [f, [1], options],
  "Client#waitForWorkers": (options) => [1, options],
  "Client#whoHas": (options) => [undefined, options],
  "Client.connect": (options) => [cluster, options],
  "JobQueueCluster#waitForWorkers": (options) => [0, options],
  "ParallelMap.growFromPython": (options) => [{ name: "f", imports: [], pickled: {} }, options, {}],
  "ParallelMap.open": (options) => [folder, options],
  "ParallelMap.resume": (options) => [folder, options],
  "Queue#getBatch": (options) => [1, options],
  "Queue#put": (options) => [1, options],
  "SLURMRunner.run": (options) => [options, f],
  "Semaphore#use": (options) => [f, options],
  "Variable#set": (options) => [1, options],
};

type Methods = Record<string, Any>;

/** Those of a class and of its objects, as `Client.connect` and `Client#submit`. */
const methodsWithOptions = (name: string, kind: Methods & { prototype: Methods }) =>
  [kind, kind.prototype].flatMap((owner) =>
    Object.entries(Object.getOwnPropertyDescriptors(owner))
      .filter(([method, { value }]) => {
        const isMethod = typeof value === "function" && method !== "constructor";
        return isMethod && /^[^()]*\([^)]*(?:options|= \{\})/.test(String(value));
      })
      .map(([method]) => {
        const of = owner === kind ? () => kind : (objects[name] as () => object);
        return [`${name}${owner === kind ? "." : "#"}${method}`, method, of] as const;
      }),
  );

const classes = Object.entries(acme).filter(([value]) => /^class\b/.test(String(value)));

const codes = /^(BAD_ARGUMENT|JOB_OPTION|LOCAL_CLUSTER|NOT_CALLABLE)$/;
const helps = /give |there (are|is)|as in |such as |say |write |pass |not a whole number|of /;

test.each(Object.entries(table))(
  "%s names the invalid argument",
  async (_name, [call, ...wrong]) => {
    for (const args of wrong) {
      const outcome = await (async () => {
        const value = await (call() as Any)(...(there(args) as never[]));
        return value instanceof Future ? value.result() : value;
      })().catch((error: unknown) => error);
      const shown = `given ${JSON.stringify(args)}`;
      expect(outcome, shown).toMatchObject({ code: expect.stringMatching(codes) });
      expect((outcome as Error).message, shown).toMatch(helps);
    }
  },
);

test.each(classes.flatMap(([name, kind]) => methodsWithOptions(name, kind as never)))(
  "%s refuses unknown options",
  async (id, method, of) => {
    const owner = (await of()) as Methods;
    const args = (around[id] ?? ((options) => [options]))({ noSuchOption: 1 });
    const outcome = (async () => owner[method]?.(...(args as never[])))();
    await expect(outcome).rejects.toThrow(/^noSuchOption: there is no such option/);
  },
);

test("accepts unambiguous shorthands, such as one future in place of a list", async () => {
  const options = { output: "memory", progress: false } as const;
  expect(await new acme.Variable<number>("plain", { client }).set(1)).toBeUndefined();
  expect((await acme.wait(future)).done.size).toBe(1);
  expect([...(await client.whoHas(future)).keys()]).toEqual([future.key]);
  expect(await map().compute({ client, ...options })).toEqual([1]);
});

test("the table of invalid arguments covers every public function", () => {
  const without = [
    ...["getTaskContext", "queuedJobs", "secede", "currentClient", "clientOfTask"],
    ...["tuple", "shared", "isAcmeError", "soloCommunicator"],
  ];
  const missing = Object.entries(acme).filter(([name, value]) => {
    const isFunction = typeof value === "function" && !/^class\b/.test(String(value));
    return isFunction && !without.includes(name) && !(name in table);
  });
  expect(missing.map(([name]) => name)).toEqual([]);
});
