// All workloads by suite, in the order in which they run.
import { headlineWorkloads } from "../headlines.js";
import type { Workload } from "../workload.js";
import { allocations, arrayScript } from "./allocation.js";
import { data } from "./data.js";
import { graphs } from "./graphs.js";
import { gridSearch } from "./grid-search.js";
import { latency } from "./latency.js";
import { launchers } from "./launchers.js";
import { maps } from "./map.js";
import { notebook } from "./notebook.js";
import { observing } from "./observing.js";
import { pages } from "./pages.js";
import { parallelMap } from "./parallel-map.js";
import { pools } from "./pools.js";
import { printing } from "./printing.js";
import { programs } from "./programs.js";
import { pythonOverheads, pythonPrograms } from "./python.js";
import { quality } from "./quality.js";
import { queue } from "./queue.js";
import { reading } from "./reading.js";
import { rerun } from "./rerun.js";
import { pythonResults, results } from "./results.js";
import { requests, userCode } from "./single-process.js";
import { smallMaps } from "./small-maps.js";
import { start } from "./start.js";
import { largeResults, smallResults } from "./storage.js";
import { zero } from "./zero.js";

const byTopic: Readonly<Record<string, readonly Workload[]>> = {
  node: [maps, latency, graphs, zero, data, quality, start, parallelMap, programs].flat(),
  "python-overheads": pythonOverheads,
  "python-programs": pythonPrograms,
  "user-code": [userCode],
  requests: [requests],
  everyday: [...smallMaps, ...smallResults, ...reading, printing],
  pools: [pools],
  storage: [largeResults],
  notebook,
  joblib: [gridSearch],
  results,
  "python-functions": pythonResults,
  rerun,
  observing,
  pages,
  queue,
  allocation: allocations,
  sbatch: [arrayScript],
  launchers,
};

const all = Object.values(byTopic).flat();

export const suites: typeof byTopic = {
  headlines: all.filter(({ name }) => headlineWorkloads.includes(name)),
  ...byTopic,
};
