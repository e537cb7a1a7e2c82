// What users of programs as tasks get; handed on by the package's own index.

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
