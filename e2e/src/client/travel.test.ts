// Process-bound objects as arguments and results of tasks. Either they are serialized, or the error
// suggests a fix, which differs for arguments and results.
import { writeFileSync } from "node:fs";
import {
  Client,
  Event,
  LocalCluster,
  Lock,
  ParallelMap,
  Queue,
  registerClass,
  Semaphore,
  Variable,
} from "@acme/client";
import { execa } from "execa";
import { afterAll, beforeAll, expect, test } from "vitest";
import { TestFolder } from "../cluster-processes/processes.js";
import { Matrix, zeros } from "./fixtures/matrix.mjs";

let cluster: LocalCluster;
let client: Client;

beforeAll(async () => {
  cluster = await LocalCluster.start({ nWorkers: 1, threadsPerWorker: 2, logLevel: "error" });
  client = await Client.connect(cluster);
});

afterAll(async () => {
  await client?.close();
  await cluster?.close();
});

const problemOf = (future: { result(): Promise<unknown> }): Promise<string> =>
  future.result().then(
    (value) => `it came through: ${value}`,
    ({ message }) => message,
  );

test("instances of registered classes are sent both ways, and between tasks", async () => {
  class Secret {
    #value: number;
    constructor(value: number) {
      this.#value = value;
    }
    reveal = () => this.#value;
  }
  const early = client.submit((n: number) => zeros(n), [2]);
  expect(await problemOf(early)).toMatch(/private state .* registerClass\(\) in the program/s);
  registerClass(Matrix, { encode: (m) => m.rows(), decode: (rows) => new Matrix(rows) });
  registerClass(Secret, {
    encode: (s) => s.reveal(),
    decode: (value: number) => new Secret(value),
  });

  const twice = client.submit((m: Matrix) => m.twice(), [new Matrix([1, 2])]);
  const back = await twice.result();
  expect(back.rows()).toEqual([2, 4]);
  const again = client.submit((m: Matrix) => ({ list: [m.twice(), zeros(1)] }), [twice]);
  expect((await again.result()).list.map((m) => m.rows())).toEqual([[4, 8], [0]]);
  // A module that makes them by itself, and a class of the program.
  expect((await client.submit(zeros, [3]).result()).rows()).toEqual([0, 0, 0]);
  const secret = await client.submit((x: number) => new Map([["s", new Secret(x)]]), [7]).result();
  expect(secret.get("s")).toBeInstanceOf(Secret);
  expect(secret.get("s")?.reveal()).toBe(7);
  const map = new ParallelMap((x: number) => new Secret(x), [1, 2]);
  const values = await map.compute({ client, output: "memory", progress: false });
  expect(values.map((value) => value.reveal())).toEqual([1, 2]);
});

test("objects shared between clients can be passed to tasks", async () => {
  const best = new Variable<number>("best", client);
  const jobs = new Queue<string>("jobs", { client, maxSize: 3 });
  const [done, lock] = [new Event("done", { client }), new Lock("lock", client)];
  const two = new Semaphore("two", client, { leases: 2 });
  const task = async (event: Event) => {
    await lock.use(() => best.set(3));
    await two.use(() => jobs.put("a job"));
    await new Variable<number>("made there").set(4);
    await event.set();
  };
  const future = client.submit(task, [done]);
  await future.result();
  expect(await done.wait({ timeoutMs: 1000 })).toBe(true);
  expect([await best.get(), await jobs.get()]).toEqual([3, "a job"]);
  expect(await new Variable("made there", client).get()).toBe(4);
});

test.each([
  ["a client", () => client, /Client\.connect\(\), inside of the function/],
  ["a cluster", () => cluster, /Client\.connect\(\) inside of the function/],
  ["a map", () => new ParallelMap(Math.sqrt, [1]), /make the map inside/],
  ["a response", () => new Response("{}"), /read it first.*response\.json\(\)/],
  ["a socket", () => process.stdout, /open it inside the function/],
])("suggests an alternative to sending %s", async (_what, make, advice) => {
  const given = make();
  expect(await problemOf(client.submit(() => typeof given, []))).toMatch(advice);
  expect(await problemOf(client.submit((x: unknown) => typeof x, [{ given }]))).toMatch(advice);
});

test.each([
  ["a response", () => new Response("{}"), /return what it holds: await response\.json\(\)/],
  ["a blob in a list", () => [new Blob(["a"])], /return what it holds: await blob\.arrayBuffer/],
  ["a stream", () => new Response("{}").body, /return what it holds: await text\(stream\)/],
  ["promises", () => [Promise.resolve(1)], /return await Promise\.all/],
  ["a timer", () => setTimeout(() => {}, 1), /return/],
  ["an iterator", () => ({ keys: new Map().keys() }), /return Array\.from/],
  ["a client", async () => Client.connect(), /return results/],
  [
    "a future",
    async () => (await Client.connect()).submit(() => 1, []),
    /return its value: await future\.result\(\)/,
  ],
])("suggests an alternative to returning %s", async (_what, fn, advice) => {
  const problem = await problemOf(client.submit(fn as () => unknown, []));
  expect(problem).toMatch(advice);
  expect(problem).not.toMatch(/inside (of )?the function|pass /);
});

/** Its functions know each other, as those of mathjs do. */
const library = `export function create({ unit }) {
  const all = {};
  for (let i = 0; i < 12_000; i++) all["f" + i] = (x) => [x * unit + i, all][0];
  return all;
}`;

test("a library's instance is rebuilt on workers, or refused quickly", async () => {
  using folder = new TestFolder();
  writeFileSync(folder.file("library.mjs"), library);
  writeFileSync(
    folder.file("program.mjs"),
    `import { Client } from ${JSON.stringify(import.meta.resolve("@acme/client"))};
    import { create } from "./library.mjs";
    const same = create({ unit: 2 });
    const changed = create({ unit: 2 });
    changed.f1 = (x) => x;
    const client = await Client.connect();
    const resultOf = (call) => client.submit(call, [4]).result().catch(({ message }) => message);
    console.log(await resultOf((x) => same.f3(x)));
    console.log(await resultOf((x) => changed.f3(x)));
    await client.close();`,
  );
  const { stdout } = await execa(process.execPath, [folder.file("program.mjs")]);
  expect(stdout).toMatch(/^11\n.*'changed', which holds more than 10000 functions/);
  expect(stdout).toContain("const changed = perWorker(() => create({ unit: 2 }))");
});
