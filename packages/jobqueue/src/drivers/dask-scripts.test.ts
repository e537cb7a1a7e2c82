// A site's jobqueue.yaml must give the job script that dask-jobqueue gives, but for the differences that
// are named here and in docs/reference/batch-systems.md. The scripts were made by dask-jobqueue 0.9.0 itself, see
// fixtures/record-dask-scripts.py.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { loadConfig } from "@acme/config";
import { afterAll, describe, expect, it } from "vitest";
import { resolveJob } from "../options/resolve-job.js";
import type { BatchSystem } from "./driver.js";
import { drivers } from "./drivers.js";

interface Example {
  system: BatchSystem;
  /** Text of the file. */
  settings: string;
  script: string[];
}

const examples = JSON.parse(
  readFileSync(new URL("./fixtures/dask-scripts.json", import.meta.url), "utf8"),
) as Record<string, Example>;

/** What our scripts have and dask's have not. */
const ours: Readonly<Record<BatchSystem, readonly RegExp[]>> = {
  slurm: [
    // Whose job it is, for `acme jobs` and for cleaning up.
    /^#SBATCH --comment=acme:/,
    // One log file per element of the array, errors among the rest.
    /^#SBATCH -o /,
    /^#SBATCH --open-mode=append$/,
    /^unset SLURM_OPEN_MODE$/,
    // Newer releases of dask-jobqueue write it as well.
    /^#SBATCH -N 1$/,
    // We start workers again ourselves; twice would be one too many.
    /^#SBATCH --no-requeue$/,
    // Time to leave in good order.
    /^#SBATCH --signal=/,
  ],
  pbs: [/^#PBS -[eo] /, /^#PBS -j oe$/],
  // Torque, which is mostly below it, would give a selection one core.
  moab: [/^#PBS -[eo] /, /^#PBS -j oe$/, /^#PBS -l nodes=1:ppn=/],
  sge: [/^#\$ -[eo] /, /^#\$ -S /, /^#\$ -r n$/, /^#\$ -notify$/],
  lsf: [/^#BSUB -o /, /^#BSUB -rn$/],
  // dask-jobqueue does not know it.
  spark: [],
  // It has no first line there: its words are a command.
  local: [/^#!\/usr\/bin\/env bash$/, /^exec >\S+\/\$\$\.out 2>&1$/],
  oar: [
    /^#OAR -[OE] /,
    // Without dask's default time limit in it.
    /^#OAR -l \/nodes=1\/core=4$/,
    // Whose job it is: OAR keeps nothing but the script.
    /^# acme:x$/,
    // As dask quotes it the condition is none.
    /^#OAR -p \(cluster='paravance'\) AND memcore>=3815$/,
  ],
  htcondor: [
    /^(batch_name|description) = /,
    // Not started again, not kept when it is over; those that failed for a minute, to say why.
    /^(MY\.AcmeRequeue|Requirements|periodic_remove|leave_in_queue) = /,
    /^MY\.AcmeCluster = "acme:/,
    /^(LogDirectory|Output|Log|Stream_Output) = /,
    // Each line of the shell as it is, for the shell that the other systems have as well.
    /^Arguments = "-c 'printf /,
    /^(Executable = \/bin\/bash|transfer_executable = False)$/,
    // How many is said beside the script.
    /^Queue \$\(Jobs:1\)$/,
  ],
};

/** What dask's scripts have and ours have not. */
const theirs: readonly RegExp[] = [
  /^#(SBATCH|BSUB) -[eo] /,
  // The name tells whose workers they are.
  / -[JNn] dask-worker$/,
  /distributed\.cli\.dask_worker/,
  /^#OAR -p 'cluster='paravance' AND memcore>=3815'$/,
  /^(MY\.DaskWorkerName|batch_name) = /,
  /^(Error|Stream_Error|Executable) = |^Queue$/,
];

/** Cores beyond those that tasks use are for numeric libraries, which would not know of them. */
const threadLimit = /^export (OMP|MKL|OPENBLAS)_NUM_THREADS=/;

/** Half an hour is no good guess for everybody: where nothing is said, the queue's own counts. */
const defaultWalltime =
  /^(#SBATCH -t|#PBS -l walltime=|#\$ -l h_rt=|#BSUB -W|#OAR -l \S+,walltime=) ?00:30(:00)?$/;

/**
 * A clock without quotes is a number of seconds to dask's YAML, which it writes down as it is: SLURM
 * would take it for minutes. Ours stays a clock.
 */
const clock = { theirs: /(-t |walltime=)43200$/, ours: /(-t |walltime=)12:00:00$/ };

const isNamed = (line: string, list: readonly RegExp[]) => list.some((one) => one.test(line));

const folder = mkdtempSync(join(tmpdir(), "acme-site-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** As a program finds it on the site's machine. */
function siteConfig(settings: string) {
  writeFileSync(join(folder, "jobqueue.yaml"), settings);
  return loadConfig({ env: { DASK_CONFIG: folder }, homeDir: "/nowhere" });
}

it("has examples of every system that dask-jobqueue knows", () => {
  const systems = new Set(Object.values(examples).map(({ system }) => system));
  const { spark: _, ...known } = drivers;
  expect([...systems].sort()).toEqual(Object.keys(known).sort());
});

describe.each(Object.entries(examples))("%s", (_, { system, settings, script }) => {
  const paths = { nodePath: "/usr/bin/node", logDirectory: "/logs", homeDir: "/home/ada" };
  const job = resolveJob({}, { system, config: siteConfig(settings), ...paths });
  const made = drivers[system].script(job, { tag: "acme:x", workerCommand: "node worker.js" });
  const lines = made.split("\n").filter((line) => line !== "");

  it("has every line of Dask's script", () => {
    const missing = script.filter((line) => line !== "" && !lines.includes(line));
    const isSpecified = settings.includes("walltime:");
    const known = [...theirs, clock.theirs, ...(isSpecified ? [] : [defaultWalltime])];
    if (system === "moab") known.push(/^#PBS -l select=/);
    expect(missing.filter((line) => !isNamed(line, known))).toEqual([]);
  });

  it("keeps Dask's line order, except for order-independent lines", () => {
    const shared = script.filter((line) => line !== "" && lines.includes(line));
    expect(lines.filter((line) => shared.includes(line))).toEqual(shared);
    if (script[0] !== "") expect(lines[0]).toBe(script[0]);
  });

  it("has no extra lines except the listed ones", () => {
    const more = lines.filter((line) => !script.includes(line));
    const known = [...ours[system], threadLimit, clock.ours];
    const rest = more.filter((line) => !isNamed(line, known));
    const named = / -[JNn] acme-worker$|^(exec )?node worker\.js$|^echo done$/;
    expect(rest.filter((line) => !named.test(line))).toEqual([]);
  });
});
