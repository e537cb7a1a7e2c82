// A map finishes wherever the equivalent `sbatch --array` does, and SLURM's real accounting bills little
// more for it. The calls only sleep, so all scenarios run side by side.
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeEach, expect, it, vi } from "vitest";
import { alignedTable, renewSection, summaryPath } from "../harness/summary.js";
import { UserFolder } from "../slurm/login-shell.js";
import { squares } from "../slurm/recorded-calls.js";
import { AccountingSite } from "./accounting.js";
import { type Scenario, type Side, scenarios, until } from "./billing-scenarios.js";

const mostBilledRatio = 1.25;
/** All nodes share this machine's cores, so workers that started together would be billed for waiting. */
const spacingMs = 12_000;
const coreMemoryMib = 2000;

vi.setConfig({ maxConcurrency: scenarios.length });

type Kind = "array" | "map";

/** Nodes 1 and 2 are for all that is not preempted. */
const ownNodes = ["node3", "node4", "node5", "node6"];
const rows = new Map<Scenario, string[]>();
let starting: Promise<AccountingSite> | undefined;
let site: AccountingSite;

beforeEach(async (context) => {
  starting ??= AccountingSite.start(context, "joan");
  site = await starting;
}, 300_000);

afterAll(() => {
  if (rows.size < scenarios.length) return;
  const head = ["Scenario", "`sbatch --array`", "acme", "Ratio"];
  const table = alignedTable([head, ...scenarios.map((one) => rows.get(one) as string[])]);
  renewSection(summaryPath("systems"), "slurm-accounts: billed core seconds", [table]);
});

async function setUp(scenario: Scenario, name: string): Promise<Side & { folder: UserFolder }> {
  const { preemptMode = "OFF", seconds } = scenario;
  const nodes = preemptMode === "OFF" ? "node[1-2]" : (ownNodes.pop() as string);
  await site.addAccount(name, scenario);
  const settings = [
    `Nodes=${nodes}`,
    `PreemptMode=${preemptMode}`,
    `MaxMemPerCPU=${coreMemoryMib}`,
  ];
  await site.farm.run("scontrol", ["create", `PartitionName=${name}`, ...settings]);
  const folder = new UserFolder(site.shell);
  // In steps, since one long sleep would go on while its job is suspended.
  const sleeps = `for _ in $(seq ${seconds / 10}); do sleep 10; done`;
  await folder.run("mkdir begun values");
  await folder.write("call.sh", `: > begun/$1\n${sleeps}\necho $(($1 * $1))`);
  const begun = (calls: number) =>
    until(async () => (await folder.run("ls begun")).length >= calls);
  return { site, name, nodes, folder, begun };
}

const queueIsEmpty = ({ name }: Side) => until(async () => (await site.jobs(name)).length === 0);

/** As its user would, it submits the array again if its jobs were cancelled. */
async function runArray(scenario: Scenario, side: Side, folder: UserFolder): Promise<unknown[]> {
  const { calls, walltimeMinutes, jobOption = "", asksForCoreMemory, preemptMode } = scenario;
  const call = "bash call.sh $SLURM_ARRAY_TASK_ID > values/$SLURM_ARRAY_TASK_ID";
  const submit =
    `sbatch --array=0-${calls - 1}%2 --account=${side.name} --partition=${side.name} ${jobOption} ` +
    `--time=${walltimeMinutes} --mem=${asksForCoreMemory ? coreMemoryMib : 500} --wrap='${call}'`;
  for (let round = 0; round < (preemptMode === "CANCEL" ? 2 : 1); round++) {
    await folder.run(submit);
    await queueIsEmpty(side);
  }
  return (await folder.run("cat values/*")).map(Number);
}

async function runMap(scenario: Scenario, side: Side, folder: UserFolder): Promise<unknown[]> {
  const { calls, walltimeMinutes, jobOption, asksForCoreMemory, isAttached } = scenario;
  const map =
    `acme map --command 'bash call.sh {0}' --reads json --input 0:${calls} --workers 2 ` +
    `--account ${side.name} --partition ${side.name} --walltime 0:${walltimeMinutes}:00 ` +
    (jobOption === undefined ? "" : `--job-option=${jobOption}`);
  const memory = asksForCoreMemory ? await advisedMemory(map, folder) : "--mem-per-call 500MiB";
  await folder.run(
    `${map} ${memory} -o out ${isAttached ? "" : "--detach && acme results out --wait"}`,
  );
  await queueIsEmpty(side);
  return folder.values();
}

async function advisedMemory(map: string, folder: UserFolder): Promise<string> {
  const held = `${map} --mem-per-call ${coreMemoryMib}MiB --job-option=--hold -o asked --detach`;
  const output = (await folder.run(`${held} 2>&1 && acme cancel asked`)).join("\n");
  const [, advised] = /2 cores instead of 1.*(--mem-per-call \S+) or less/.exec(output) ?? [];
  expect(advised, output).toBeDefined();
  return advised as string;
}

/** @returns the core seconds that each of its jobs was billed */
async function run(scenario: Scenario, kind: Kind): Promise<number[]> {
  const side = await setUp(scenario, `${kind}${scenarios.indexOf(scenario)}`);
  const running = (kind === "array" ? runArray : runMap)(scenario, side, side.folder);
  const [values] = await Promise.all([running, scenario.interfere?.(side)]);
  expect(values, kind).toEqual(squares(scenario.calls));
  // The database hears of the end of a job a moment after the queue.
  await until(async () =>
    (await site.charges(side.name)).every(({ state }) => state !== "RUNNING"),
  );
  const charged = (await site.charges(side.name)).filter(({ coreSeconds }) => coreSeconds > 0);
  const others = charged.map(({ state }) => state).filter((state) => state !== "COMPLETED");
  const preempted = expect.stringMatching(/^(?:PREEMPTED|REQUEUED)$/);
  const ends = scenario.preemptMode === undefined ? [] : [preempted, preempted];
  expect(others, `${kind}: ${JSON.stringify(charged)}`).toEqual(ends);
  return charged.map(({ coreSeconds }) => coreSeconds);
}

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

it.concurrent.for(scenarios)("$title", { timeout: 900_000 }, async (scenario) => {
  await sleep(scenarios.indexOf(scenario) * spacingMs);
  const jobs = await Promise.all([run(scenario, "array"), run(scenario, "map")]);
  const [ofArray, ofMap] = [sum(jobs[0]), sum(jobs[1])];
  rows.set(scenario, [scenario.title, `${ofArray}`, `${ofMap}`, (ofMap / ofArray).toFixed(2)]);
  // A suspension hides up to one step of each call.
  expect(ofArray).toBeGreaterThanOrEqual(scenario.calls * (scenario.seconds - 10));
  const billed = `core seconds of the array and the map: ${JSON.stringify(jobs)}`;
  expect(ofMap / ofArray, billed).toBeLessThanOrEqual(mostBilledRatio);
});
