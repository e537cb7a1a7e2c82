// What all our processes need of Node and the operating system. Text is in `@acme/runtime/text`, and
// the running task in `@acme/runtime/task`.
export { type Logger, type LogRecord, lazyLogger, processLogger, recordLogger } from "./logger.js";
export { leaveLostFolder } from "./lost-folder.js";
export { machineMemoryBytes } from "./machine-memory.js";
export { isUnderNohup } from "./nohup.js";
export { onAbort } from "./on-abort.js";
export { processStat } from "./process-stat.js";
export { standardError } from "./standard-error.js";
export { terminalLines } from "./terminal-lines.js";
export { Timer, timerMsMax } from "./timer.js";
