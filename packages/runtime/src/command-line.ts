// Says whose command line this process has: that of the user's program, or that of an acme command, whose
// flags are not meant for the user's code.

export interface ProgramArguments {
  /** The arguments after the script's name. */
  readonly args: readonly string[];
  /** `sys.argv[0]` of a Python program. */
  readonly script?: string | undefined;
}

let given: ProgramArguments | undefined;

/** Called by an acme command, with the arguments of the program that it works for. */
export function setProgramArguments(value: ProgramArguments): void {
  given = value;
}

export const programArguments = (): ProgramArguments => given ?? { args: process.argv.slice(2) };

/** The command line for records that others can read. A program's arguments may hold a key, so they are left out. */
export const publicCommandLine = (): string[] =>
  process.argv.slice(0, given === undefined ? 2 : undefined);
