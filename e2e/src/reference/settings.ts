// The configuration keys and environment variables, with what they mean to users.
// configuration-page.ts compares these lists with what the source reads, in both directions.

type Setting = readonly [key: string, byDefault: string, meaning: string];
type Variable = readonly [name: string, meaning: string];

export const clientSettings: readonly Setting[] = [
  ["scheduler-address", "none", "The scheduler to use when a program names no cluster."],
  [
    "client.collect-garbage",
    "`true`",
    "Whether a client may trigger garbage collections to free futures that the program has dropped.",
  ],
  [
    "map.observe",
    "`true`",
    "Whether programs and Python functions run with the library that [observes their files](observed-files.md).",
  ],
  [
    "map.reuse-processes",
    "none",
    "Whether maps [reuse Python processes](python-processes.md#reusing-processes). By default, for the same code.",
  ],
  [
    "distributed.dashboard.link",
    "none",
    "Dask's template for dashboard links. `acme env` keeps it and appends the token.",
  ],
];

/** Below `distributed.comm`. */
export const connectionSettings: readonly Setting[] = [
  ["require-encryption", "none", "`true` refuses unencrypted addresses, even with `--insecure`."],
  ["tls.ca-file", "none", "Certificate authority (PEM), if you bring your own certificates."],
  ["tls.client.cert", "none", "Certificate of clients (PEM)."],
  ["tls.client.key", "none", "Private key of clients (PEM)."],
  [
    "tls.scheduler.cert",
    "none",
    "Certificate of an `acme-scheduler` without `--name` (PEM). Read from files only, not from variables.",
  ],
  ["tls.scheduler.key", "none", "Private key for that certificate (PEM). Read from files only."],
];

/** Below `distributed.scheduler`. */
export const schedulerSettings: readonly Setting[] = [
  ["allowed-failures", "`3`", "How many worker deaths a task may cause before it fails."],
  ["worker-ttl", "`5min`", "A worker that is silent for this long is removed. `null`: never."],
  ["idle-timeout", "none", "The scheduler exits after being idle for this long."],
  ["no-workers-timeout", "none", "Tasks that no worker can run fail after this long."],
  ["work-stealing", "`true`", "Whether idle workers take queued tasks from busy ones."],
  ["bandwidth", "`100 MB`", "Bytes per second assumed for transfers between workers."],
  ["unknown-task-duration", "`500ms`", "Duration assumed for a function that has not run yet."],
  ["default-task-durations", "none", "Expected durations by task prefix, such as `{ fit: 2min }`."],
  ["active-memory-manager.start", "`true`", "Whether unneeded copies of results are dropped."],
  ["blocked-handlers", "none", "Names of protocol operations that the scheduler refuses."],
  ["validate", "`false`", "Checks the scheduler's state after each step. Slow; for debugging."],
  [
    "locks.lease-timeout",
    "Dask's",
    "Read by Python clients only: how long a lock outlives a holder that has gone silent.",
  ],
];

/** Below `jobqueue.<system>`; the keys for jobs are generated from `JobOptions`. */
export const listenSettings: readonly Setting[] = [
  ["scheduler-options.host", "none", "Address on which the scheduler listens."],
  ["scheduler-options.interface", "the workers' `interface`", "Its network interface."],
  ["scheduler-options.port", "a free port", "Its port."],
];

export const readVariables: readonly Variable[] = [
  [
    "ACME_HOME",
    "Folder for credentials, job logs, detached runs and the list of runs. Default: `~/.acme`.",
  ],
  [
    "ACME_EDIT_WAIT_SECONDS",
    "How long calls wait for an edit of a program's script to be undone. Default: 600.",
  ],
  ["ACME_NODE", "The Node that the Python package and its commands use."],
  ["ACME_BUNDLE_NODE", "`1` makes the build of the Python wheel put Node into it."],
  ["ACME_CONFIG", "An additional configuration file or folder. It must exist."],
  ["ACME_ROOT_CONFIG", "Replaces `/etc/acme`."],
  ["DASK_CONFIG", "An additional configuration file or folder of Dask."],
  ["DASK_ROOT_CONFIG", "Replaces `/etc/dask`."],
  ["DASK_SCHEDULER_ADDRESS", "The key `scheduler-address`. `acme env` sets it."],
  ["ACME_CLUSTER", "Default of `acme-worker --cluster`."],
  ["ACME_WORLD_SIZE", "Number of ranks, for MPI launchers that tell a process only its rank."],
  ["ACME_VALIDATE", "`1` checks internal state after each step. Slow; for debugging."],
  ["PBS_ACCOUNT", "Account for PBS and Moab jobs, if `account` is not set."],
  ["SPARK_HOME", "The Spark installation to use."],
];

export const callVariables: readonly Variable[] = [
  ["ACME_TASK_ID", "Number of the call. Programs get it too."],
  ["ACME_SEED", "Random seed of the call."],
  ["ACME_SEED31", "A seed below 2³¹, for libraries that take no larger one."],
  ["ACME_ATTEMPT", "Number of the attempt."],
  ["ACME_OUTPUT_DIR", "The run's output folder; empty if there is none. Programs get it too."],
];

export const thenVariables: readonly Variable[] = [
  ["ACME_RUN_STATE", "`done`, `failed`, `cancelled` or `died`."],
  ["ACME_RUN_FOLDER", "The run folder."],
  ["ACME_CONTAINER", "Path of the run's HDF5 file; empty if there is none."],
  ["ACME_CALLS", "Number of calls."],
  ["ACME_DONE", "Number of calls that succeeded."],
  ["ACME_FAILED", "Number of calls that failed."],
];

/** Variables by which acme's processes talk to each other, and the pattern of default folder names. */
export const notForUsers = new RegExp(
  "^ACME_(BEGUN_CALLS|CHECK_PROGRAM|FILE_RECORDS|GUARD|INHERITED|LAST_CALL|MALLOC_DEFAULT|MPI_\\w+|SCHEDULER_LIFE|" +
    "RUN_READS|SCRIPT_(JOB|THREADS)|SPARK_\\w+|VALUE_|WORKER_(GPUS|JOB)|YYYYMMDD)$",
);
