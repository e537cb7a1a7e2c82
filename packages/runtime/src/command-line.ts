// User code may parse command-line arguments. If an acme command started this process, `process.argv` holds acme's
// flags, which are not meant for that code. The command then calls `setProgramArguments`, and `programArguments`
// returns the arguments that user code should see.

export interface ProgramArguments {
  /** The arguments after the script's name. */
  readonly args: readonly string[];
  /** `sys.argv[0]` of a Python program. */
  readonly script?: string | undefined;
}

/** Undefined if this process is the user's own program. */
let argumentsOverride: ProgramArguments | undefined;

/** Called by an acme command, with the arguments that the user's code should see in place of acme's flags. */
export function setProgramArguments(value: ProgramArguments): void {
  argumentsOverride = value;
}

export const programArguments = (): ProgramArguments =>
  argumentsOverride ?? { args: process.argv.slice(2) };

/** The command line for a run's provenance. Omits a user program's arguments, since any of them may be a secret. */
export const recordedCommandLine = (): string[] =>
  process.argv.slice(0, argumentsOverride === undefined ? 2 : undefined);
