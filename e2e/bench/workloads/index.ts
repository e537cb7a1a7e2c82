// All workloads, in the order in which they run.
import type { Workload } from "../workload.js";
import { data } from "./data.js";
import { graphs } from "./graphs.js";
import { idle } from "./idle.js";
import { latency, latencyWarm } from "./latency.js";
import { loss } from "./loss.js";
import { map10k, map100k, mapLoop, nested, submitLoop } from "./map.js";
import { parallelMap } from "./parallel-map.js";
import { programs } from "./programs.js";
import { quality } from "./quality.js";
import { coldStart, importTime } from "./start.js";
import { zero } from "./zero.js";

export const workloads: readonly Workload[] = [
  map10k,
  submitLoop,
  nested,
  latency,
  latencyWarm,
  ...graphs,
  ...zero,
  ...data,
  ...quality,
  loss,
  coldStart,
  importTime,
  idle,
  parallelMap,
  ...programs,
  map100k,
  mapLoop,
];
