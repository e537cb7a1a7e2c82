// Which package may use which, as a table. A new package must be entered here, with the reason that the
// architecture page gives for its place.
import type { Package } from "./repository.js";

const foundations = ["protocol", "config", "hdf5"];
const belowClient = [...foundations, "comm", "serialize", "credentials", "python", "calls"];
const ofRuns = ["changes", "runs", "tables"];

const besideRuntime: Readonly<Record<string, readonly string[]>> = {
  protocol: [],
  config: [],
  hdf5: [],
  comm: ["protocol", "config"],
  // Knows no network.
  serialize: ["protocol", "config"],
  // Knows no clusters that run, only their directories.
  credentials: ["protocol", "config", "comm", "serialize"],
  // Knows bytes and values, and how to start Python, but no connections.
  python: ["protocol"],
  // A page for browsers: knows what it is told, and nothing of Node.
  dashboard: ["protocol"],
  // Knows neither user code nor files of results. Python only where a scheduler is put together.
  scheduler: ["protocol", "config", "comm", "credentials", "python", "dashboard"],
  // Knows nothing of ParallelMap and its HDF5 files.
  worker: ["protocol", "config", "comm", "serialize", "credentials", "python"],
  cluster: [
    "protocol",
    "config",
    "comm",
    "serialize",
    "credentials",
    "python",
    "scheduler",
    "worker",
  ],
  // Knows no clients: they hand it functions for teams.
  mpi: ["protocol", "config", "comm", "serialize", "credentials", "scheduler", "worker", "cluster"],
  // Gets plain data, and knows neither maps nor run folders. Of the credentials it uses only the user's key.
  changes: ["protocol", "serialize", "credentials", "python"],
  // Run folders. Knows no cluster, and no function but as stored bytes.
  runs: [...foundations, "serialize", "credentials", "python", "changes"],
  // Runs inside tasks, so it loads no client.
  calls: ["protocol", "serialize", "credentials", "python", "changes", "runs", "mpi"],
  tables: ["protocol", "config", "runs"],
  // Knows no maps. Starts schedulers and workers only through `cluster`, which loads them lazily.
  futures: [...belowClient, "cluster", "mpi"],
  // Of the dashboard it reads only the page of a run's report.
  map: [...belowClient, ...ofRuns, "cluster", "futures", "dashboard"],
  // Only exports.
  client: [...belowClient, ...ofRuns, "cluster", "futures", "map"],
  // Starts a scheduler in a thread, and workers by the path of their command. Only its tests use the map.
  jobqueue: [
    ...foundations,
    "comm",
    "credentials",
    "scheduler",
    "worker",
    "cluster",
    "futures",
    "map",
  ],
  // What its ranks become it loads only under a launcher.
  backend: [
    "protocol",
    "config",
    "comm",
    "serialize",
    "credentials",
    "scheduler",
    "worker",
    "cluster",
    "mpi",
    "calls",
    "futures",
    "map",
  ],
  // Loads no code of schedulers and workers itself.
  acme: [
    ...belowClient,
    ...ofRuns,
    "cluster",
    "mpi",
    "futures",
    "map",
    "client",
    "backend",
    "jobqueue",
  ],
  e2e: [
    ...foundations,
    "comm",
    "serialize",
    "credentials",
    "python",
    "scheduler",
    "worker",
    "cluster",
    "mpi",
    "changes",
    "futures",
    "map",
    "client",
    "backend",
    "jobqueue",
    "acme",
  ],
  connectome: ["client", "cluster"],
  "other-languages": ["client"],
  service: ["acme"],
  abc: ["acme"],
};

/** What each package may import among ours: `runtime`, and what is listed. Everything else is forbidden. */
export const allowedPackages: Readonly<Record<string, readonly string[]>> = {
  runtime: [],
  ...Object.fromEntries(
    Object.entries(besideRuntime).map(([name, used]) => [name, ["runtime", ...used]]),
  ),
};

/** Dependencies against the table. What is not declared cannot be imported: TypeScript and Biome see to it. */
export function findDirectionOffences(packages: readonly Package[]): string[] {
  return packages.flatMap(({ folder, shortName, manifest }) => {
    const allowed = allowedPackages[shortName];
    if (allowed === undefined) return [`${folder}: is missing in e2e/src/code-rules/direction.ts`];
    const { dependencies, devDependencies, peerDependencies, optionalDependencies } = manifest;
    const all = {
      ...dependencies,
      ...devDependencies,
      ...peerDependencies,
      ...optionalDependencies,
    };
    return Object.keys(all)
      .filter((name) => name.startsWith("@acme/") && !allowed.includes(name.slice("@acme/".length)))
      .map((name) => `${folder}/package.json: depends on ${name}, which it must not know`);
  });
}

/** The folders of a topic, such that each imports only from those before it. */
export const folderOrders: Readonly<Record<string, readonly string[]>> = {
  "packages/calls/src": ["observe", "command", "python", "starts", "watch", "map"],
  "packages/changes/src": [
    "exemptions",
    "model",
    "edits",
    "compare",
    "today",
    "records",
    "scripts",
    "modules",
  ],
  "packages/runs/src": [
    "files",
    "packs",
    "inputs",
    "records",
    "container",
    "state",
    "table",
    "upkeep",
  ],
  "packages/map/src": [
    "errors",
    "python",
    "command",
    "core",
    "inputs",
    "options",
    "report",
    "stored",
    "dependencies",
    "rerun",
    "status",
    "results-page",
    "control",
    "session",
    "dispatch",
    "block",
    "run",
    "detached",
  ],
};
