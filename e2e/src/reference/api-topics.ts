// Sorts the exports into the topics of the API reference, and errors into areas, by the file that declares them.
// A new export lands beside its neighbours; one from a new place is reported until it is entered here.

export interface Topic {
  /** The file name of its page, without the extension. */
  readonly name: string;
  readonly title: string;
  /** Matches `package/path below src`. */
  readonly files: RegExp;
}

/** In the order of the index. A file belongs to the first topic that matches it. */
export const topics: readonly Topic[] = [
  {
    name: "maps",
    title: "Parallel maps",
    files:
      /^(map\/(?!status|detached|control|results-page|command)|futures\/clusters\/provide-options)/,
  },
  {
    name: "results",
    title: "Run folders and results",
    files: /^(map\/(status\/(?:describe-run|stages)|control\/upkeep)|(runs|hdf5|tables)\/)/,
  },
  {
    name: "detached-runs",
    title: "Detached runs",
    files: /^map\/(detached|status|control|results-page)\//,
  },
  { name: "programs", title: "External programs", files: /^(map|calls)\/command\// },
  { name: "python", title: "Python functions and values", files: /^(futures\/python|python)\// },
  {
    name: "inside-a-task",
    title: "Inside a task",
    files: /^(calls\/task-context|futures\/in-task)/,
  },
  {
    name: "client",
    title: "Client and futures",
    files:
      /^(futures\/(client|future|gather|wait|scatter|.*target|task-options|inspection|core|shell)|comm|runtime)/,
  },
  { name: "task-graphs", title: "Task graphs", files: /^futures\/(delayed|graph)/ },
  {
    name: "coordination",
    title: "Locks, queues and shared variables",
    files: /^futures\/shared\//,
  },
  { name: "functions", title: "Sending functions to workers", files: /^serialize\// },
  {
    name: "local-clusters",
    title: "Local clusters and the current client",
    files: /^(cluster\/|futures\/(current-client|clusters\/cluster-prov))/,
  },
  { name: "batch-systems", title: "Batch systems", files: /^jobqueue\/(?!spark)/ },
  { name: "spark", title: "Spark", files: /^jobqueue\/spark\// },
  { name: "mpi", title: "MPI", files: /^mpi\// },
  { name: "backends", title: "Backends", files: /^backend\// },
  { name: "errors", title: "Errors", files: /^protocol\/errors/ },
];

/** @param path - of the declaring file, from the root */
export function topicOf(path: string, isError: boolean): Topic | undefined {
  const short = path.replace(/^packages\/([^/]+)\/src\//, "$1/");
  return topics.find(({ name, files }) => (isError ? name === "errors" : files.test(short)));
}

/**
 * Types that programs seldom name: helpers of the compiler, the interfaces of plugins, and records whose fields say
 * what they hold. A page gives each a row with its purpose and the names of its members. Editors show the rest.
 */
export const minorTypes: ReadonlySet<string> = new Set(
  `Adaptive CallDetails CallDone CallFailed CallNeeds CancelOptions CleanupReport ClientHealth ClientLogEntry
  ClusterContact ClusterHandle ClusterProvider CommandValues CompletionOrder ComputeCallsOptions ContainerFields
  Delayed DetachedRun DryRunReport Each FailureRecord GatherOptions Grid JobQueueEvents JobReport KeyReference
  KeywordArguments ListedRun LogRecord MapEstimate MapFailure MapJobOptions MapProgress MapReport MPIClusterEvents
  ParallelData ProvidedCluster ProvideOptions QueuedJobs Received ResultRow RetireOptions RunChanges RunnerWorld
  RunTarget RunWait ScaleTarget SchedulerInfo Security Shared TeamReport TypedMap VerifyProblem VerifyReport
  WaitForWorkersOptions WaitResult`.split(/\s+/),
);

/** The types whose own properties are described on the page of map options, and their prefix there. */
export const mapOptionTypes: Readonly<Record<string, string>> = {
  ComputeMapOptions: "",
  DetachOptions: "",
  ResumeOptions: "resume.",
};

export const mapOptionsPath = "docs/reference/map-options.md";
export const errorCodesPath = "docs/reference/errors.md";

/** In the order of that page; the first pattern that matches the path below `packages` counts. */
const areas: readonly (readonly [title: string, files: RegExp])[] = [
  [
    "Maps and run folders",
    /^(runs\/|tables\/|changes\/|calls\/src\/(map|errors)|map\/src\/(?!command))/,
  ],
  ["External programs", /^(map|calls)\/src\/command\//],
  ["Clients and tasks", /^(futures|client)\//],
  ["Sending functions to workers", /^serialize\//],
  ["Python", /^python\//],
  ["Clusters and batch systems", /^(cluster|jobqueue)\//],
  ["MPI and backends", /^(mpi|backend)\//],
  ["Connections and credentials", /^(comm|credentials)\//],
  ["Command line and configuration", /^(acme|config)\//],
  ["Scheduler and workers", /^(scheduler|worker)\//],
  ["HDF5 files", /^hdf5\//],
  ["General", /^/],
];

export const errorAreas: readonly string[] = areas.map(([title]) => title);

/** @param path - of the declaring file, from the root */
export const errorAreaOf = (path: string): string =>
  areas.find(([, files]) => files.test(path.replace(/^packages\//, "")))?.[0] ?? "";
