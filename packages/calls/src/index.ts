// Runs calls of JavaScript functions, Python functions and programs on a worker.

export type { CallShare } from "./call-variables.js";
export { runAttachedProgram } from "./command/attached-program.js";
export type { BatchScript, ScriptFiles, ScriptJobShape } from "./command/batch-script.js";
export {
  CommandFailedError,
  CommandInputError,
  CommandOutputError,
  CommandStartError,
  CommandTimeoutError,
  programLimits,
} from "./command/command-errors.js";
export {
  DeclaredFileError,
  type DeclaredFilesOptions,
  type FilePattern,
  filesOf,
  fillPatterns,
  readDeclared,
  tinyglobby,
} from "./command/declared-files.js";
export { noteScriptKill } from "./command/kill-notes.js";
export { guardProgram, isGroupThere } from "./command/process-group.js";
export {
  type CommandOutput,
  type CommandSpec,
  type CommandValues,
  commandOutputs,
} from "./command/program-result.js";
export { runCommand } from "./command/run-command.js";
export { give } from "./command/start-program.js";
export {
  type BuiltinValues,
  fillText,
  fillWords,
  inputsNeeded,
  keyOf,
  readTemplate,
  type Template,
  templateText,
} from "./command/template.js";
export { UsageMeter } from "./command/usage-meter.js";
export { textOf } from "./command/value-text.js";
export {
  CallInterruptedError,
  CallNotContinuedError,
  CallTimeoutError,
  FileOverwrittenError,
  isOutOfMemory,
  JobFileSharedError,
  ScriptEditedError,
  StaleOutputError,
  VariableLostError,
} from "./errors.js";
export {
  callLimits,
  observerLimits,
  pythonProcessLimits,
  scriptLimits,
  startLimits,
} from "./limits.js";
export type { CallJob, SentCalls } from "./map/call-job.js";
export { awaitResult } from "./map/call-once.js";
export {
  type CallLocation,
  type CallsReport,
  type HeldUpEvent,
  type Measured,
  reportIn,
} from "./map/calls-report.js";
export { type ContextRules, CurrentCall } from "./map/current-call.js";
export type { SentProgram } from "./map/enter-program.js";
export { returnResults } from "./map/make-calls.js";
export { missedUsageIn } from "./map/missed-usage.js";
export { setUpExecutor } from "./map/set-up-executor.js";
export { type SpareSpec, startSparePython } from "./map/spare-python.js";
export { isProgramsVariable } from "./map/variable-changes.js";
export { type FolderSign, type FolderView, viewFolder, writeResults } from "./map/write-results.js";
export { observationOff } from "./observe/observed-start.js";
export { compilePortableLibrary, observerLibrary } from "./observe/observer-library.js";
export { callAttachedPython } from "./python/attached-python.js";
export { provideLineHub } from "./python/line-hubs.js";
export type { PythonResult } from "./python/python-result.js";
export { anyCode, callEnvironment, type PythonSpec } from "./python/python-spec.js";
export { callPython, startPython } from "./python/run-python.js";
export {
  type CallStarts,
  continuedCalls,
  laterStarts,
  startsFolder,
} from "./starts/start-files.js";
export { getTaskContext, programContext, type TaskContext } from "./task-context.js";
export { commandLine, filesNamedBy, pathsIn } from "./watch/call-paths.js";
export { ScriptWatch, type SubmittedScripts } from "./watch/edited-scripts.js";
export { hashFile } from "./watch/hash-file.js";
export { linesOfKilledCalls } from "./watch/killed-calls.js";
export type { WatchRules } from "./watch/session-watch.js";
