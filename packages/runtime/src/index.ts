// Node and operating system utilities shared by all acme processes. Pure helpers are in
// `@acme/runtime/text` and `@acme/runtime/values`, file operations in `@acme/runtime/files`, and the
// running task in `@acme/runtime/task`.
export {
  type ProgramArguments,
  programArguments,
  recordedCommandLine,
  setProgramArguments,
} from "./command-line.js";
export { type Deferred, deferred } from "./deferred.js";
export {
  describeInherited,
  inheritedVariable,
  readInherited,
  withInherited,
} from "./inherited-variables.js";
export { commandText, setTypedFolder, typedFolder, wheelInterpreter } from "./installation.js";
export { type Logger, type LogRecord, lazyLogger, processLogger, recordLogger } from "./logger.js";
export { leaveLostFolder } from "./lost-folder.js";
export { gpuVariableNames, gpuVariables, listedGpus } from "./machine/gpu-variables.js";
export { copyInKernel } from "./machine/kernel-copy.js";
export { FreeMemory, machineMemoryBytes } from "./machine/machine-memory.js";
export { isUnderNohup } from "./machine/nohup.js";
export {
  childrenOf,
  type DescendantMemory,
  familyMemory,
  ProcessTree,
} from "./machine/process-tree.js";
export { processExists, processStat, signalGroup } from "./machine/processes.js";
export { systemTimeZone, timeZoneName } from "./machine/time-zone.js";
export { onAbort } from "./on-abort.js";
export { sharedQuery, withSharedQueries } from "./shared-queries.js";
export { SharedThread } from "./shared-thread.js";
export { standardError } from "./standard-error.js";
export { terminalLines } from "./terminal-lines.js";
export { formatBytes } from "./text/format.js";
export { Timer, timerMsMax } from "./timer.js";
