// Decides which environment variables can be dependencies, and what is stored of their values.
import { createHmac, hash } from "node:crypto";
import { usersKey } from "@acme/credentials/users-key";
import { credentialState, privateStateMark } from "@acme/runs/write";
import {
  gridEngineJob,
  isCredential,
  isForeignVariable,
  mayBeCredential,
  possibleLoginVariables,
} from "@acme/runtime/exemptions";

export type Environment = Readonly<Record<string, string | undefined>>;

/** Whether a change of this variable can outdate a result. */
export const isUsersVariable = (name: string, env: Environment = process.env): boolean =>
  name === gridEngineJob ? env.SGE_TASK_ID === undefined : !isForeignVariable(name);

/**
 * Returns "" for a variable that is not set, `credentialState` for a credential, and otherwise a hash of its value.
 * Others can read the hash, so that of a possible credential has the user's key, and names it before a mark.
 */
export function variableState(name: string, env: Environment = process.env): string {
  // Any word of a script may be passed, including `constructor`.
  const value = Object.hasOwn(env, name) ? env[name] : undefined;
  if (value === undefined) return "";
  if (isCredential(name, value)) return credentialState;
  if (!mayBeCredential(name, value)) return hash("sha256", value).slice(0, 16);
  const key = usersKey();
  const digest = createHmac("sha256", key).update(`${name}=${value}`).digest("hex");
  return hash("sha256", key).slice(0, 8) + privateStateMark + digest.slice(0, 16);
}

/** Such as `${RATE:-1}`, `Sys.getenv("RATE")` and `os.environ.get("RATE")`, which also work if it is not set. */
const optionalRead = /(?<=\$\{)\w+(?=:?[-=+])|(?<=env(?:iron)?(?:\.get)?[.([]\s*["']?)[A-Z]\w*/g;

/** The variables that a script or command line may read: each set one that is a word of it, and the optional ones. */
export function variablesNamedIn(text: string, isSet: (name: string) => boolean): Set<string> {
  const words = new Set(text.match(/\b[A-Za-z_]\w*/g));
  const named = [...words].filter((word) => isSet(word) && !possibleLoginVariables.test(word));
  return new Set([...named, ...(text.match(optionalRead) ?? [])]);
}
