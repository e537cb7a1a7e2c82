// What users of programs as tasks get; handed on by the package's own index.
export { type CommandFunction, type CommandOptions, command } from "./command.js";
export {
  CommandFailedError,
  CommandInputError,
  CommandOutputError,
  CommandStartError,
  CommandTimeoutError,
  programLimits,
} from "./command-errors.js";

export { DeclaredFileError, type DeclaredFilesOptions, tinyglobby } from "./declared-files.js";
export type { CommandOutput, CommandValues } from "./program-result.js";
