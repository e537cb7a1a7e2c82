// The table of all map options, by their name in JavaScript. The flags of `acme map` and `acme resume`, the
// checks of `compute()`, the options that a resume keeps, Python's keywords and the reference derive from it.
// It is plain data in the lowest package, because messages on workers name options too.
//
// The options are declared in groups, one per section of `--help`, and merged into `mapOptions` at the end of the
// file. map-option.ts explains the fields of an entry.
import type { MapOption } from "./map-option.js";

type Group = Readonly<Record<string, MapOption>>;

/** Flags of `acme map` only. */
const inputs = {
  needs: {
    flag: "--needs <path>",
    help: "file, folder or glob each call reads, as {0}.nii; repeatable",
    parse: "repeatable",
    python: "needs",
    kept: true,
  },
  makes: {
    flag: "--makes <path>",
    help: "file, folder or glob each call must write; repeatable",
    parse: "repeatable",
    python: "makes",
    kept: true,
  },
  seed: {
    flag: "--seed <n>",
    help: "base seed for the per-call random seeds (default: random)",
    parse: "count",
    python: "seed",
    check: "seed",
  },
} satisfies Group;

/** Flags of `acme map`. `acme resume` has only those that are `kept`, since the others define the run. */
const results = {
  outputDir: {
    flag: "-o, --output-dir <folder>",
    help: "run folder for the results (default: ./ACME_<time>)",
    python: "output_dir",
    check: "text",
    expected: "a path",
  },
  output: {
    flag: "--output <kind>",
    help: "how results are stored",
    choices: ["files", "packed", "single", "serialized", "memory", "none"],
    flagDefault: "files",
  },
  pack: {
    target: "front",
    flag: "--pack",
    help: "append results and logs to a few files, not one per call",
    conflicts: "output",
    python: "pack",
  },
  resultShape: {
    flag: "--result-shape <sizes>",
    help: "stack results into one array, as 28,28,_ (_: the call axis)",
    python: "result_shape",
  },
  resultDtype: {
    flag: "--result-dtype <name>",
    help: "NumPy dtype of the stored results, as float32",
    python: "result_dtype",
  },
  resultDims: {
    flag: "--result-dims <names>",
    help: "dimension names for --result-shape, as x,y,subject",
    parse: "names",
    python: "result_dims",
  },
  units: {
    flag: "--units <text>",
    help: "physical unit of the stacked array, as mV",
    python: "units",
    check: "text",
    expected: 'a string such as "mV"',
  },
  container: {
    flag: "--container <kind>",
    help: "whether the HDF5 container copies the results (auto) or links to the per-call files",
    choices: ["auto", "linked"],
    python: "container",
    check: "choice",
    kept: true,
  },
  cleanupPayload: {
    flag: "--cleanup-payload",
    help: "delete the per-call files once the container holds all results",
    python: "cleanup_payload",
    check: "boolean",
  },
} satisfies Group;

/** This group and the next three are flags of both `acme map` and `acme resume`. */
const resources = {
  nWorkers: {
    flag: "-w, --workers <n>",
    help: "number of workers to start; on this machine, the number of calls at once",
    parse: "count",
    python: "n_workers",
    kept: true,
    scope: "cluster",
  },
  partition: {
    flag: "-p, --partition <name>",
    help: "partition (queue) to submit the jobs to",
    python: "partition",
    kept: true,
    scope: "submission",
  },
  memPerWorker: {
    flag: "-m, --mem <size>",
    help: "memory per worker, shared by its calls, as 8GB",
    python: "mem_per_worker",
    kept: true,
    scope: "cluster",
  },
  cpusPerCall: {
    flag: "--cpus-per-call <n>",
    help: "CPUs of each call, or a {column}; sets OMP_NUM_THREADS",
    parse: "count",
    python: "cpus_per_call",
    check: "positiveCount",
    kept: true,
    perCall: true,
  },
  memPerCall: {
    flag: "--mem-per-call <size>",
    help: "memory of each call, as 8GB, or a {column} of the input table",
    python: "mem_per_call",
    check: "memory",
    kept: true,
    perCall: true,
  },
  gpusPerCall: {
    flag: "--gpus-per-call <n>",
    help: "GPUs of each call, such as 1 or 0.25, or a {column}; sets CUDA_VISIBLE_DEVICES",
    parse: "number",
    python: "gpus_per_call",
    check: "gpus",
    kept: true,
    perCall: true,
  },
  ranks: {
    flag: "--ranks <n>",
    help: "MPI processes of each call; asks SLURM for that many tasks",
    parse: "count",
    kept: true,
  },
  batchSystem: {
    flag: "--batch-system <name>",
    help: "batch system: slurm (default if available), pbs, sge, lsf, moab, htcondor, oar",
    python: "batch_system",
    check: "name",
    expected: 'a name such as "slurm" or "sge"',
    kept: true,
    scope: "submission",
  },
  walltime: {
    flag: "--walltime <time>",
    help: "time limit of each job, as 2:00:00",
    python: "walltime",
    check: "time",
    kept: true,
    scope: "submission",
  },
  account: {
    flag: "--account <name>",
    help: "account to charge the jobs to",
    python: "account",
    check: "name",
    kept: true,
    scope: "submission",
  },
  prologue: {
    flag: "--prologue <line>",
    help: "job setup line, as 'module load fsl'; repeatable",
    parse: "repeatable",
    python: "prologue",
    check: "lines",
    kept: true,
    scope: "jobs",
  },
  jobOptions: {
    flag: "--job-option <option>",
    help: "extra job directive, as --qos=long; repeatable",
    parse: "repeatable",
    python: "job_options",
    check: "lines",
    kept: true,
    scope: "submission",
  },
  allocation: {
    flag: "--allocation",
    help: "run on the nodes of the enclosing SLURM allocation; submit no job",
    python: "allocation",
    check: "boolean",
    kept: true,
    scope: "jobs",
  },
  local: {
    flag: "--local",
    help: "run on this machine even if a batch system is available",
    python: "local",
    check: "boolean",
    kept: true,
  },
  python: {
    flag: "--python <interpreter>",
    help: "Python interpreter (default: the active environment's)",
    python: "python",
    check: "interpreter",
    kept: true,
  },
  callsPerProcess: {
    flag: "--calls-per-process <n>",
    help: "start a new Python process after this many calls",
    parse: "count",
    python: "calls_per_process",
    check: "positiveCount",
    kept: true,
  },
  reuseProcesses: {
    help: "keep the Python processes for maps with other code too, or for none",
    python: "reuse_processes",
    check: "boolean",
  },
  setupTimeout: {
    flag: "--setup-timeout <seconds>",
    help: "how long to wait for the first worker",
    parse: "seconds",
    python: "setup_timeout",
    check: "seconds",
    kept: true,
  },
} satisfies Group;

const detaching = {
  detach: {
    target: "front",
    flag: "--detach",
    help: "submit the run and exit; see acme results and acme cancel",
  },
  thenCommand: {
    target: "detach",
    flag: "--then <command>",
    help: "shell command to run when the run ends; gets a summary on stdin",
    python: "then",
    kept: true,
  },
  coordinator: {
    target: "detach",
    flag: "--coordinator <where>",
    help: "run the coordinator in one of the jobs (default) or as a background process here",
    choices: ["job", "here"],
    python: "coordinator",
    kept: true,
  },
  coordinatorOptions: {
    target: "detach",
    flag: "--coordinator-option <option>",
    help: "add a job that only coordinates, with this directive",
    parse: "repeatable",
    python: "coordinator_options",
    kept: true,
  },
} satisfies Group;

const failures = {
  onError: {
    flag: "--on-error <what>",
    help: "when a call fails: fail at the end, continue, or stop now",
    choices: ["throw", "continue", "fail-fast"],
    flagDefault: "throw",
    python: "on_error",
  },
  retries: {
    flag: "--retries <n>",
    help: "number of times to retry a failed call (default: 0)",
    parse: "count",
    python: "retries",
    kept: true,
  },
  checkpoints: {
    flag: "--checkpoints",
    help: "calls continue from their own files in further jobs",
    python: "checkpoints",
    check: "boolean",
    kept: true,
  },
  timeLimitMs: {
    flag: "--time-limit <seconds>",
    help: "time limit for each attempt of a call, or a {column}",
    parse: "seconds",
    python: "time_limit",
    kept: true,
    perCall: true,
  },
  gracePeriodMs: {
    flag: "--grace-period <seconds>",
    help: "delay between SIGTERM and SIGKILL (default: 5)",
    parse: "seconds",
    python: "grace_period",
    check: "gracePeriod",
    kept: true,
  },
  maxMem: {
    flag: "--max-mem <size>",
    help: "retry out-of-memory calls with double the memory, up to this size",
    python: "max_mem",
    check: "memory",
    expected: 'a size with its unit, such as "64 GB"',
    kept: true,
    scope: "submission",
  },
  maxWalltime: {
    flag: "--max-walltime <time>",
    help: "retry timed-out calls with double the walltime, up to this",
    python: "max_walltime",
    check: "time",
    kept: true,
    scope: "submission",
  },
} satisfies Group;

const reruns = {
  update: {
    target: "resume",
    flag: "--update",
    help: "compute only new and outdated calls; keep the other results",
    python: "update",
  },
  plan: {
    target: "resume",
    flag: "--dry-run",
    help: "show what --update would compute, without running anything",
  },
  json: {
    target: "front",
    flag: "--json",
    help: "with --dry-run: print the plan as JSON to stdout",
  },
  after: {
    flag: "--after <folder>",
    help: "wait until the run in this folder has all its results; repeatable",
    parse: "repeatable",
    python: "after",
    check: "stages",
  },
  ignore: {
    flag: "--ignore <pattern>",
    help: "files that are no dependencies, as 'cache/'; repeatable",
    parse: "repeatable",
    python: "ignore",
    check: "patterns",
  },
  observe: {
    flag: "--no-observe",
    help: "do not preload the library that sees which files programs open",
    python: "observe",
    check: "boolean",
    kept: true,
  },
  redo: {
    target: "resume",
    flag: "--redo <calls>",
    help: "recompute the calls with these numbers, as 3,7, or all doubtful results: doubtful",
    parse: "calls",
    python: "redo",
  },
  acceptNewCode: {
    target: "resume",
    flag: "--accept-new-code",
    help: "keep existing results although the function has changed",
    python: "accept_new_code",
  },
  acceptChanges: {
    target: "resume",
    flag: "--accept-changes",
    help: "keep the results that a change would otherwise stop for, and do not ask again",
    python: "accept_changes",
  },
} satisfies Group;

const withoutFlag = {
  attributes: { python: "attributes" },
  cleanupThresholdDays: { python: "cleanup_threshold_days" },
  fsync: { python: "fsync" },
  stopClient: { python: "stop_client", check: "stopClient" },
  verbose: { python: "verbose", check: "boolean" },
  logfile: { python: "logfile", check: "logfile" },
  progress: { python: "progress" },
  parallelism: { python: "parallelism", kept: true },
  resume: { check: "resume" },
  interactive: { check: "boolean" },
  advice: { choices: ["program", "shell", "sbatch", "python"], check: "choice" },
  maxInFlight: { kept: true },
  resources: { kept: true },
  slots: { kept: true },
  executor: { kept: true },
  memoryBytes: { kept: true },
  maxDurationMs: { kept: true },
  priority: { kept: true },
  workers: {},
  allowOtherWorkers: {},
  signal: {},
  client: {},
  onProgress: {},
  handleSignals: {},
  inputWarnings: {},
  inputAmbiguities: {},
  inputFiles: {},
  keepsJobs: {},
  lines: {},
} satisfies Group;

/** The options that have a flag, by their section of `--help`. */
export const mapFlagGroups = { inputs, results, resources, detaching, failures, reruns };

const table = {
  ...inputs,
  ...results,
  ...resources,
  ...detaching,
  ...failures,
  ...reruns,
  ...withoutFlag,
};

export type MapOptionName = keyof typeof table;

/** The names of the options whose entries have these fields. */
export type MapOptionWith<Fields> = {
  [Name in MapOptionName]: (typeof table)[Name] extends Fields ? Name : never;
}[MapOptionName];

/** The names that `compute()` accepts. */
export type ComputeOptionName = Exclude<MapOptionName, MapOptionWith<{ target: string }>>;

export const mapOptions: Readonly<Record<MapOptionName, MapOption>> = table;

/** Returns the names of the options of `compute()` whose entries pass a test, in the order of the table. */
export function computeOptionNames(
  test: (option: MapOption) => unknown = () => true,
): ComputeOptionName[] {
  return Object.entries(mapOptions)
    .filter(([, option]) => option.target === undefined && test(option))
    .map(([name]) => name as ComputeOptionName);
}
