// What it costs to find out that nothing has changed, for calls with one small input file each, beside
// Snakemake on the same job: main.js [--calls=10000,100000] [--repeat=3] [--before=<another acme.js>].
// With --before it also compares first runs with those of that version.
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { install } from "../incumbent.js";
import { spreadOf } from "../statistics.js";

const { values: flags } = parseArgs({
  options: {
    calls: { type: "string", default: "10000,100000" },
    repeat: { type: "string", default: "3" },
    before: { type: "string" },
  },
});

const ours = fileURLToPath(new URL("../../../../packages/acme/bin/acme.js", import.meta.url));
const snakemake = install("snakemake", ["snakemake"]);

const jobs = { program: ["--command", "wc -c {0}"], function: ["./work.mjs#size"] };

/** Of more calls, each first run and each run of Snakemake takes minutes. */
const slowCallsMax = 10_000;

const work = `import { readFileSync } from "node:fs";
export const size = (path) => readFileSync(path).length;\n`;

const snakefile = (calls: number): string => `
rule all:
    input: expand("sizes/{i}.txt", i=range(${calls}))
rule size:
    input: "data/{i}.txt"
    output: "sizes/{i}.txt"
    shell: "wc -c < {input} > {output}"
`;

interface Cost {
  readonly seconds: number;
  /** Of the process and all that it has waited for. */
  readonly cpuSeconds: number;
}

/** @param expected - what the command must say, so that no failure is timed */
function timed(cwd: string, words: readonly string[], expected: string): Cost {
  const script = 'TIMEFORMAT="%R %U %S"; time "$@" 2>&1';
  // A configuration that does not exist keeps either version of acme away from SLURM.
  const env = { ...process.env, LC_ALL: "C.UTF-8", SLURM_CONF: join(cwd, "none") };
  const run = spawnSync("bash", ["-c", script, "bash", ...words], { cwd, env, encoding: "utf8" });
  if (run.status !== 0 || !run.stdout.includes(expected)) throw new Error(run.stdout + run.stderr);
  const [seconds = 0, user = 0, system = 0] = run.stderr.trim().split(" ").map(Number);
  return { seconds, cpuSeconds: user + system };
}

function makeProject(calls: number): string {
  const cwd = mkdtempSync(join(tmpdir(), "acme-bench-rerun-"));
  for (const name of ["data", "sizes"]) mkdirSync(join(cwd, name));
  const names = Array.from({ length: calls }, (_, i) => `data/${i}.txt`);
  for (const name of names) writeFileSync(join(cwd, name), `${name}\n`.repeat(50));
  // Snakemake's own first run would be long; without its records it has less to check.
  for (const name of calls > slowCallsMax ? [] : names) {
    writeFileSync(join(cwd, name.replace("data", "sizes")), "1\n");
  }
  writeFileSync(join(cwd, "inputs.txt"), names.join("\n"));
  writeFileSync(join(cwd, "work.mjs"), work);
  writeFileSync(join(cwd, "Snakefile"), snakefile(calls));
  return cwd;
}

/** The medians of each command; they take turns. */
function compare(commands: Readonly<Record<string, () => Cost>>): void {
  const costs = new Map(Object.keys(commands).map((name): [string, Cost[]] => [name, []]));
  for (let round = 0; round < Number(flags.repeat); round++) {
    for (const [name, command] of Object.entries(commands)) costs.get(name)?.push(command());
  }
  let first: Cost | undefined;
  for (const [name, all] of costs) {
    const median = (field: keyof Cost) => spreadOf(all.map((cost) => cost[field])).median;
    const [seconds, cpuSeconds] = [median("seconds"), median("cpuSeconds")];
    first ??= { seconds, cpuSeconds };
    const [time, cpu] = [seconds / first.seconds, cpuSeconds / first.cpuSeconds];
    process.stdout.write(
      `  ${name.padEnd(28)} ${seconds.toFixed(2)} s (${time.toFixed(2)}), ` +
        `${cpuSeconds.toFixed(2)} s of CPU (${cpu.toFixed(2)})\n`,
    );
  }
}

for (const calls of flags.calls.split(",").map(Number)) {
  const cwd = makeProject(calls);
  const map = (acme: string, what: readonly string[], expected: string) => {
    const words = ["map", ...what, "--input", "@inputs.txt", "-w", "2", "-o", "out"];
    return timed(cwd, [process.execPath, acme, ...words], expected);
  };
  const firstRun = (acme: string, what: readonly string[]) => () => {
    rmSync(join(cwd, "out"), { recursive: true, force: true });
    return map(acme, what, `${calls}/${calls}`);
  };
  const theirs = () =>
    timed(cwd, [snakemake.python, "-m", "snakemake", "--cores", "2"], "Nothing to be done");
  try {
    process.stdout.write(`${calls} calls; in brackets, the ratio to the first line\n`);
    const { before } = flags;
    if (before === undefined || calls > slowCallsMax) firstRun(ours, jobs.function)();
    else {
      for (const [name, what] of Object.entries(jobs)) {
        const title = `first run, ${name}`;
        compare({ [`${title}, before`]: firstRun(before, what), [title]: firstRun(ours, what) });
      }
    }
    compare({
      "nothing to do": () => map(ours, jobs.function, "there already"),
      ...(calls > slowCallsMax ? {} : { [`Snakemake ${snakemake.versions.snakemake}`]: theirs }),
    });
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
