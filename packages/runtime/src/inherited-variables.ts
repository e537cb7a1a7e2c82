// An environment variable may differ between the user's program and a worker for two reasons. Either the program
// changed it after starting the worker, or a job prologue, the batch system or the node set it. To tell these apart,
// each worker gets hashes of the environment from which it was started. This file writes and reads those hashes.
import { hash } from "node:crypto";

type Environment = Readonly<Record<string, string | undefined>>;

/** Holds a hash of each inherited name and value. Empty in a worker that was started by hand. */
export const inheritedVariable = "ACME_INHERITED";

const shortHash = (text: string): string => hash("sha256", text).slice(0, 10);

/** Returns the value of {@link inheritedVariable} for workers that start from this environment. */
export function describeInherited(env: Environment): string {
  return Object.entries(env)
    .flatMap(([name, value]) =>
      value === undefined ? [] : [`${shortHash(name)}-${shortHash(value)}`],
    )
    .join(".");
}

/** Returns the environment for a command that starts workers. */
export const withInherited = (env: Environment): Environment => ({
  ...env,
  [inheritedVariable]: describeInherited(env),
});

/** Returns a test of whether a variable had a value in the described environment, or for undefined was not set. */
export function readInherited(text: string): (name: string, value: string | undefined) => boolean {
  const hashes = new Map(text.split(".").map((one) => one.split("-") as [string, string]));
  return (name, value) =>
    hashes.get(shortHash(name)) === (value === undefined ? undefined : shortHash(value));
}
