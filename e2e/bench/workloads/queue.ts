// Many workers at once as jobs of one SLURM on this machine, beside dask-jobqueue: how long they take,
// and how many commands the controller gets. Needs root, as the tests on SLURM do.
import type { Workload } from "../workload.js";
import { startFarm } from "./counting-farm.js";

/** The poll after the last change of the queue belongs to that change. */
const settleSeconds = 6;

const jobs = (fullWorkers: number): Workload => ({
  name: `queue-${fullWorkers}`,
  measures: `${fullWorkers} workers without nannies as jobs of SLURM`,
  others: ["dask-jobqueue"],
  ...(fullWorkers > 40 && { slow: true }),
  async run(repetition) {
    const [workers, steadySeconds] = repetition.quick ? [4, 1] : [fullWorkers, 60];
    using farm = startFarm();
    const given = { workers, host: farm.hostAddress, holdSeconds: settleSeconds + steadySeconds };
    const command = repetition.commandFor("jobs", given);
    const times = await repetition.figuresOf({ ...command, env: farm.env, cwd: farm.shared });
    const { scale = 0, registered = 0, close = 0, closed = 0 } = times;
    const starting = farm.sentBetween(0, registered);
    const submissions = starting.filter((name) => name === "sbatch").length;
    const polls = farm.sentBetween(scale, registered).length - submissions;
    const steadyPolls = farm.sentBetween(registered + settleSeconds, close).length;
    const seconds = registered - scale;
    const isTooMany = submissions > 5 || polls > 1 + seconds / 5 || steadyPolls > 2;
    if (repetition.isOurs && isTooMany) {
      throw new Error(`${submissions} submissions, ${polls} polls, then ${steadyPolls} polls`);
    }
    return {
      "from scale to all registered (s)": seconds,
      "submitting (commands)": submissions,
      "until all have registered (polls)": polls,
      "a minute in which nothing happens (polls)": steadyPolls,
      "closing (commands)": farm.sentBetween(close, closed + 2).length,
    };
  },
});

export const queue = [jobs(40), jobs(200)];
