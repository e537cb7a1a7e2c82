// Helpers for lists, objects and arrays. They do no I/O, so the pure state machines (`core/` folders) and
// the dashboard may also import them.
export { copyInCOrder, isContiguous, sizeOf, stridesOf, swapBytes } from "./array-layout.js";
export { compareKeys, numberIn, type SortKey, toSortKey } from "./cell-order.js";
export {
  addTo,
  definedOnly,
  getOrInsert,
  groupBy,
  isList,
  isPlainObject,
  isReference,
  orElse,
  ownedBytes,
  temporalType,
  totalBytes,
} from "./objects.js";
export {
  exportScriptJob,
  exportScriptThreads,
  parseScriptJob,
  parseScriptThreads,
  scriptJobVariable,
  scriptThreadsVariable,
} from "./script-job.js";
export { seed31Of, seedOf } from "./seeds.js";
export { preemptionSocket, timeLimitSignal } from "./signals.js";
export {
  asFloat,
  formatFloat,
  isWholeFloat,
  type WholeFloat,
  withPlainNumbers,
} from "./whole-float.js";
