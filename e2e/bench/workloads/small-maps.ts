// Work that is bound by start-up: small maps in one Python process, one call from the shell, and
// `acme --version`.
import { join } from "node:path";
import { execa } from "execa";
import { spreadOf } from "#e2e/harness/statistics.js";
import type { Repetition } from "../repetition.js";
import type { Sample, Workload } from "../workload.js";
import { commandSeconds } from "./results.js";

const pauseSeconds = 2;
const starts = 9;

interface Loop {
  readonly work: "double" | "fit";
  readonly maps: number;
  readonly pauseSeconds: number;
}

async function inOneProcess(repetition: Repetition, loop: Loop): Promise<Sample> {
  const { checkout, folder, quick } = repetition;
  const command = repetition.command("small-maps.py", { ...loop, ...(quick && { maps: 2 }) });
  const env = { PYTHONPATH: join(checkout, "python/src"), ACME_NODE: process.execPath };
  await execa("sync");
  const { first, later } = await repetition.figuresOf({ ...command, env, cwd: folder });
  return { "later map (s)": later!, "first map (s)": first! };
}

async function printVersion(repetition: Repetition): Promise<Sample> {
  const acme = join(repetition.checkout, "packages/acme/bin/acme.js");
  const args = repetition.isOurs ? [acme, "--version"] : ["-e", "0"];
  const seconds: number[] = [];
  await repetition.measure(async () => {
    while (seconds.length < starts) {
      seconds.push((await execa(process.execPath, args)).durationMs / 1000);
    }
  });
  return { "from the shell (s)": spreadOf(seconds).median };
}

export const smallMaps: readonly Workload[] = [
  {
    name: "small-maps",
    measures:
      `maps of 8 trivial calls on 2 workers in one Python process, ${pauseSeconds} s apart, with their results ` +
      'read. "dask" is ACME with a client that keeps running, "joblib" is its Parallel with Memory',
    others: ["dask", "joblib"],
    environment: "esi-acme",
    insecure: true,
    run: (repetition) => inOneProcess(repetition, { work: "double", maps: 4, pauseSeconds }),
  },
  {
    name: "small-fits",
    measures:
      "the same without pauses, for a function that imports pandas and scikit-learn and fits a line",
    others: ["dask", "joblib"],
    environment: "esi-acme-fits",
    insecure: true,
    run: (repetition) => inOneProcess(repetition, { work: "fit", maps: 10, pauseSeconds: 0 }),
  },
  {
    name: "one-call",
    measures:
      "one call of a Python function that returns 2 × 2 float64, from the shell command to its exit. " +
      '"joblib" is its Parallel with Memory',
    others: ["joblib"],
    environment: "functions",
    insecure: true,
    async run(repetition) {
      await execa("sync");
      return { "from the shell (s)": await commandSeconds(repetition, { calls: 1, side: 2 }) };
    },
  },
  {
    name: "version",
    measures: `acme --version, as the median of ${starts} starts. "node" is node -e 0`,
    others: ["node"],
    insecure: true,
    run: printVersion,
  },
];
