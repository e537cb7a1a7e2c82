// Sorts the exports into the topics of the API page, by the file that declares them.
// A new export lands beside its neighbours; one from a new place is reported until it is entered here.

/** In the order of the page. The first pattern that matches `package/path below src` counts. */
const topics: readonly (readonly [title: string, files: RegExp])[] = [
  [
    "Parallel maps",
    /^client\/(parallel-map\/(?!status|detached|control|results-page)|provide-options)/,
  ],
  [
    "Run folders and results",
    /^(client\/parallel-map\/(status\/describe-run|control\/upkeep)|(runs|hdf5|tables)\/)/,
  ],
  ["Detached runs", /^client\/parallel-map\/(detached|status|control|results-page)\//],
  ["External programs", /^(client|calls)\/command\//],
  ["Python functions and values", /^(client\/python|python)\//],
  ["Inside a task", /^(calls\/task-context|client\/in-task)/],
  [
    "Client and futures",
    /^(client\/(client|future|gather|wait|scatter|target|task-options|inspection|core|shell)|comm|runtime)/,
  ],
  ["Task graphs", /^client\/(delayed|graph)/],
  ["Locks, queues and shared variables", /^client\/shared\//],
  ["Sending functions to workers", /^serialize\//],
  ["Local clusters and the current client", /^(cluster\/|client\/(current-client|cluster-prov))/],
  ["Batch systems", /^jobqueue\/(?!spark)/],
  ["Spark", /^jobqueue\/spark\//],
  ["MPI", /^mpi\//],
  ["Backends", /^backend\//],
  ["Errors", /^protocol\/errors/],
];

export const topicTitles: readonly string[] = topics.map(([title]) => title);

/** @param path - of the declaring file, from the root */
export function topicOf(path: string, isError: boolean): string | undefined {
  if (isError) return "Errors";
  const short = path.replace(/^packages\/([^/]+)\/src\//, "$1/");
  return topics.find(([, files]) => files.test(short))?.[0];
}
