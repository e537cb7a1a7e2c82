// What a map costs on SLURM: the core-seconds that its jobs were allocated, over those that its calls
// needed. The calls sleep, so that two cores can stand for a cluster.
import { program } from "#e2e/harness/acme-command.js";
import type { Workload } from "../workload.js";
import { startFarm } from "./counting-farm.js";

const workers = 8;

const attached = {
  kind: "allocation",
  ways: "a map that starts its own jobs, dask-jobqueue with adapt(), and sbatch --array with a job for each call",
  others: ["dask-jobqueue", "sbatch"],
} as const;

const detached = {
  kind: "detached",
  ways: "a detached map with every job counted, an attached one, and sbatch --array with a job for each call",
  others: ["attached", "sbatch"],
} as const;

const script = {
  kind: "script",
  ways: "one array script, submitted with acme sbatch and with sbatch",
  others: ["sbatch"],
} as const;

const allocation = (
  { kind, ways, others }: typeof attached | typeof detached | typeof script,
  name: string,
  calls: string,
  durations: readonly number[],
): Workload => ({
  name: `${kind}-${name}`,
  measures: `${calls} as programs on SLURM, in at most ${workers} jobs of one core at a time: ${ways}`,
  others,
  slow: true,
  once: true,
  async run(repetition) {
    const seconds = repetition.quick ? durations.slice(-4) : durations;
    using farm = startFarm();
    const given = { workers, seconds, host: farm.hostAddress, kind, program };
    const command = repetition.commandFor("allocation", given);
    const { elapsed = 0 } = await repetition.figuresOf({
      ...command,
      env: farm.env,
      cwd: farm.shared,
    });
    const useful = seconds.reduce((sum, one) => sum + one, 0);
    return {
      "allocated over useful (core-seconds per core-second)":
        (await farm.allocatedSeconds()) / useful,
      "time to completion (s)": elapsed,
    };
  },
});

const tail = Array.from({ length: 30 }, (_, k) => (k % 15 === 7 ? 60 : k % 6 === 2 ? 20 : 5));

export const arrayScript = allocation(
  script,
  "short",
  "200 calls of 2 s",
  new Array<number>(200).fill(2),
);

export const allocations = [attached, detached].flatMap((how) => [
  allocation(how, "short", "200 calls of 2 s", new Array<number>(200).fill(2)),
  allocation(how, "tail", "23 calls of 5 s, five of 20 s and two of 60 s", tail),
]);
