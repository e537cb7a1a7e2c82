// The public API for running programs as tasks, re-exported by the package's index.

export type { CommandOutput, CommandValues } from "@acme/calls";
export {
  CommandFailedError,
  CommandInputError,
  CommandOutputError,
  CommandStartError,
  CommandTimeoutError,
  DeclaredFileError,
  type DeclaredFilesOptions,
  programLimits,
  tinyglobby,
} from "@acme/calls";
export { type CommandFunction, type CommandOptions, command } from "./command.js";
