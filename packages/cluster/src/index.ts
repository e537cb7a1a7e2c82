// The public API of this package.
export type { LogRecord } from "@acme/runtime";
export { type Cluster, warnInTask } from "./cluster.js";
export {
  type DisplayInfo,
  displayAs,
} from "./display.js";
export { InProcessCluster } from "./in-process-cluster.js";
export { LocalCluster, type LocalClusterOptions } from "./local-cluster.js";
export type { PythonWorkersOptions } from "./local-shape.js";
export { LocalClusterError } from "./local-shape.js";
export { memoryKillsSince } from "./memory-guard.js";
