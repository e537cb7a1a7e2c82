// Calls that differ in CPUs, memory, GPUs and time limit, on this machine: from a column and from functions.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir, totalmem } from "node:os";
import { join } from "node:path";
import { Client, each, LocalCluster, ParallelMap } from "@acme/client";
import { afterAll, expect, it } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { itInSoak } from "../soak-mode.js";
import { loadsIn, loggingCall } from "./gpu-shares.js";

const root = mkdtempSync(join(tmpdir(), "acme-requests-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));

function project(files: Readonly<Record<string, string>>) {
  const env = { CUDA_VISIBLE_DEVICES: "4,5,6", ACME_HOME: join(root, "home") };
  const acme = new AcmeCommand(mkdtempSync(join(root, "project-")), env);
  const write = (name: string, text: string) => writeFileSync(join(acme.cwd, name), text);
  for (const [name, text] of Object.entries(files)) write(name, text);
  return { acme, write };
}

const cpus = Math.min(2, availableParallelism());

it("runs as many programs at once as fit, each with GPUs of its own", async () => {
  const large = Math.ceil(0.6 * Math.min(totalmem(), process.constrainedMemory() || totalmem()));
  const rows = [`a,${large},0`, `b,${large},1`, "c,10MB,2", "d,10MB,2", "e,10MB,1"];
  const script = `echo "+ $1 $CUDA_VISIBLE_DEVICES" >> log; sleep 0.4; echo "- $1" >> log`;
  const { acme } = project({ "t.csv": `id,mem,gpus\n${rows.join("\n")}\n`, "call.sh": script });
  const sizes = ["--mem-per-call", "{mem}", "--gpus-per-call", "{gpus}", "--local", "-w", "3"];
  const words = ["-c", "sh call.sh {id}", "-i", "t.csv", "--output", "none"];
  const { exitCode, stderr } = await acme.run("map", ...words, ...sizes);
  expect(exitCode, stderr).toBe(0);
  const running = new Map<string, string[]>();
  const counts: Record<string, number> = {};
  let most = 0;
  for (const [sign, id = "", devices] of acme.lines("log").map((line) => line.split(" "))) {
    if (sign === "-") running.delete(id);
    else running.set(id, devices ? devices.split(",") : []);
    counts[id] ??= running.get(id)?.length ?? -1;
    const taken = [...running.values()].flat();
    expect(new Set(taken).size).toBe(taken.length);
    expect(running.has("a") && running.has("b")).toBe(false);
    most = Math.max(most, running.size);
  }
  expect(counts).toEqual({ a: 0, b: 1, c: 2, d: 2, e: 1 });
  expect(most).toBeGreaterThan(1);
});

it("gives each call one of AMD's GPUs, also through HIP", async () => {
  const script = `touch began-$1; until [ -e began-0 -a -e began-1 ]; do sleep 0.05; done
    echo "$ROCR_VISIBLE_DEVICES \${HIP_VISIBLE_DEVICES-$CUDA_VISIBLE_DEVICES}" >> log`;
  const { cwd } = project({ "call.sh": script }).acme;
  const acme = new AcmeCommand(cwd, { ROCR_VISIBLE_DEVICES: "2,3", ACME_HOME: join(root, "home") });
  const words = ["-c", "sh call.sh {0}", "-i", "0:2", "--output", "none", "--local", "-w", "2"];
  const { exitCode, stderr } = await acme.run("map", ...words, "--gpus-per-call", "1");
  expect(exitCode, stderr).toBe(0);
  expect(acme.lines("log").sort()).toEqual(["2 0", "3 0"]);
});

it("runs four calls on a GPU if each needs a quarter", async () => {
  const { acme } = project({ "call.sh": loggingCall(4) });
  const words = ["-c", "sh call.sh {0} 0.25", "-i", "0:6", "--output", "none", "--local"];
  const oneGpu = new AcmeCommand(acme.cwd, {
    CUDA_VISIBLE_DEVICES: "5",
    ACME_HOME: join(root, "home"),
  });
  const { exitCode, stderr } = await oneGpu.run(
    "map",
    ...words,
    "--gpus-per-call",
    "0.25",
    "-w",
    "6",
  );
  expect(exitCode, stderr).toBe(0);
  expect(loadsIn(acme.lines("log"))).toMatchObject({ load: 1, calls: 4 });
  expect(acme.lines("log")[0]).toMatch(/ 5$/);
});

itInSoak("overloads no GPU with shares and whole ones from a column", async () => {
  const shares = [0.6, 0.6, 0.6, 0.6, 2, 0.25, 0.25, 1, 0];
  const table = `id,gpus\n${shares.map((share, at) => `${at},${share}`).join("\n")}\n`;
  const { acme } = project({ "t.csv": table, "call.sh": loggingCall(3) });
  const words = ["-c", "sh call.sh {id} {gpus}", "-i", "t.csv", "--output", "none", "--local"];
  const { exitCode, stderr } = await acme.run(
    "map",
    ...words,
    "--gpus-per-call",
    "{gpus}",
    "-w",
    "6",
  );
  expect(exitCode, stderr).toBe(0);
  const { load, devices } = loadsIn(acme.lines("log"));
  expect([load, Object.values(devices)]).toEqual([1, shares.map(Math.ceil)]);
});

itInSoak(
  "passes on only the columns that a Python function names, and keeps the others for a resume",
  async () => {
    const source = `import os, time
def fit(id, cpus, **others):
    time.sleep(60 if id == "slow" and not os.path.exists("quick") else 0)
    return f"{cpus} {os.environ['OMP_NUM_THREADS']} {list(others)}"
`;
    const table = (mem: string) =>
      `id,cpus,mem,limit\na,1,${mem},99\nb,${cpus},1GB,99\nslow,1,1GB,0.3\n`;
    const { acme, write } = project({ "fit.py": source, "t.csv": table("1GB") });
    const sizes = [
      "--cpus-per-call",
      "{cpus}",
      "--mem-per-call",
      "{mem}",
      "--time-limit",
      "{limit}",
    ];
    const map = ["map", "fit.py#fit", "-i", "t.csv", "-o", "out", "--local", "-w", "1", ...sizes];
    expect((await acme.run(...map)).stderr).toMatch(/time limit of 300 ms/);
    const resumed = await acme.run("resume", "out");
    expect(resumed.stderr).toMatch(/as before: .*--mem-per-call '\{mem\}'.*time limit of 300 ms/s);
    write("quick", "");
    write("t.csv", table("2GB").replace("0.3", "99"));
    const { exitCode, stderr } = await acme.run(...map);
    expect([exitCode, stderr]).toEqual([0, expect.stringMatching(/kept 2 from before/)]);
    expect((await acme.describe("out")).advice).toContain("their own request");
    const results = (await acme.table("out")).map((row) => row.result_0);
    expect(results).toEqual(["1 1 []", `${cpus} ${cpus} []`, "1 1 []"]);
  },
);

it("does not run two large calls at once on a given cluster", async () => {
  await using cluster = await LocalCluster.start({
    nWorkers: 1,
    threadsPerWorker: 2,
    memoryLimit: "4GB",
  });
  await using client = await Client.connect(cluster);
  const map = new ParallelMap(
    async (_gigabytes: number) => {
      const beganMs = Date.now();
      await new Promise((resolve) => setTimeout(resolve, 200));
      return [beganMs, Date.now()] as const;
    },
    [3, 3],
  );
  const options = { client, output: "memory", progress: false } as const;
  const times = await map.compute({ ...options, memPerCall: (gigabytes) => gigabytes * 1e9 });
  const [first, second] = times.sort(([a], [b]) => a - b);
  expect(second?.[0]).toBeGreaterThanOrEqual(first?.[1] as number);
  await expect(map.compute({ ...options, cpusPerCall: (count) => count })).rejects.toThrow(
    /no worker .* call 0 \(3 CPUs\)/,
  );
});

const double = (x: number) => 2 * x;

it.each([
  [{ memPerCall: (x: number) => (x === 2 ? 4 : "1GB") }, /memPerCall is 4 for call 1: .* unit/],
  [{ cpusPerCall: (x: number) => x - 1 }, /cpusPerCall is 0 for call 0/],
  [{ timeLimitMs: () => JSON.parse("") }, /timeLimitMs threw for call 0/],
  [{ memPerCall: () => "1GB", memPerWorker: "2GB" }, /contradict/],
  [{ memPerCall: (x: number) => `${x ** 20}GB` }, /this machine has .*too little for call 1 /],
])("refuses a resource function that returns an invalid value: %#", async (options, message) => {
  const map = new ParallelMap(double, [1, 2]);
  const quiet = { output: "memory", local: true, progress: false } as const;
  await expect(map.compute({ ...quiet, ...options })).rejects.toThrow(message);
});

it("refuses a resource function if the inputs are not known in advance", async () => {
  const map = new ParallelMap(
    double,
    each(() => [1].values()),
  );
  await expect(map.compute({ output: "memory", cpusPerCall: (x) => x })).rejects.toThrow(
    /known in advance/,
  );
});
