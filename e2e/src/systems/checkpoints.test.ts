// Detached calls that outlast their jobs of one minute, which is SLURM's lowest limit. The tests mostly wait, so
// they run side by side.
import { afterAll, expect, it, type TestContext, vi } from "vitest";
import { type SlurmFarm, slurmFarm } from "../slurm/farm.js";
import { farmShell, UserFolder } from "../slurm/login-shell.js";

const slow = { timeout: 1_200_000 };
const steps = 130;

/** A step takes a second. It notes its job, so that starts which overlap would show. */
const training = `import os, time
def train(steps):
    step, value = map(int, open("state").read().split()) if os.path.exists("state") else (0, 5)
    print("from step", step)
    first = step
    while step < steps:
        while step - first >= 8 and os.path.exists("hold"): time.sleep(0.1)
        time.sleep(1)
        step, value = step + 1, (value * 31 + step) % 1000003
        with open("state.new", "w") as file: file.write(f"{step} {value}")
        os.replace("state.new", "state")
        with open("jobs.log", "a") as file: print(os.environ["SLURM_JOB_ID"], file=file)
    return value
def idle(steps):
    with open("idle.log", "a") as file: print("started", file=file)
    time.sleep(steps)`;

let expected = 5;
for (let step = 0; step < steps; step++) expected = (expected * 31 + step) % 1_000_003;

let farm: SlurmFarm | undefined;
afterAll(() => farm?.reset());

async function submit(context: TestContext, name: string, options = "--job-option=-xnode4") {
  farm = await slurmFarm(context);
  const folder = new UserFolder(farmShell(farm));
  await folder.write("train.py", training);
  await folder.run(
    `acme map train.py#${name} --input '[${steps}]' -o out --python python3 --walltime 0:01:00 \
      --checkpoints --detach ${options}`,
  );
  return folder;
}

/** The jobs in which steps ran, once for each stretch of steps. */
const jobsOf = (folder: UserFolder) => folder.run("touch jobs.log; uniq jobs.log");

async function awaitStart(folder: UserFolder, count: number): Promise<void> {
  const hasStarted = async () => (await jobsOf(folder)).length >= count;
  await vi.waitUntil(hasStarted, { timeout: 300_000, interval: 1_000 });
}

async function expectLoopsValue(folder: UserFolder, leastStarts: number): Promise<void> {
  const summary = (await folder.run("acme results out --wait 2>&1")).join("\n");
  const [row] = await folder.table();
  expect(row).toMatchObject({ status: "done", result_0: expected });
  expect(row?.seconds).toBeGreaterThan(steps * 0.75);
  const jobs = await jobsOf(folder);
  expect(jobs).toEqual([...new Set(jobs)]);
  const starts = Number(/(\d+) starts/.exec(summary)?.[1]);
  expect(starts).toBeGreaterThanOrEqual(Math.max(leastStarts, jobs.length));
  const log = await folder.run("acme log out 0");
  expect(log).toEqual(expect.arrayContaining(["from step 0", `--- start ${starts} ---`]));
}

it.concurrent("a call of 130 s finishes with the loop's value", slow, async (context) => {
  await expectLoopsValue(await submit(context, "train"), 2);
});

it.concurrent("a call that writes only a log fails after two starts", slow, async (context) => {
  const folder = await submit(context, "idle");
  expect((await folder.attempt("acme results out --wait")).exitCode).toBe(1);
  expect((await folder.table())[0]?.error).toContain("made no progress");
  expect(await folder.run("cat idle.log")).toEqual(["started", "started"]);
});

it.concurrent("a call survives ten preemptions", slow, async (context) => {
  const folder = await submit(context, "train", "--partition preempt --job-option=-wnode4");
  // Or the call would finish while SLURM takes its time to preempt it.
  await folder.run("touch hold");
  for (let count = 1; count <= 10; count++) {
    await awaitStart(folder, count);
    await folder.run("srun -p urgent -w node4 --exclusive true");
  }
  await folder.run("rm hold");
  await expectLoopsValue(folder, 11);
});

it.concurrent("a call survives a killed coordinator", slow, async (context) => {
  const folder = await submit(context, "train");
  await awaitStart(folder, 1);
  const state = JSON.parse((await folder.run("cat out/.acme/detached-state.json")).join(""));
  await farm?.runOn(state.host, "kill", "-KILL", `${state.pid}`);
  await expectLoopsValue(folder, 2);
});
