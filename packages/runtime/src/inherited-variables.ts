// Tells workers which environment they were started from. They can then tell a variable that the program has
// changed since from one that a prologue, the batch system or their node has set.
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
