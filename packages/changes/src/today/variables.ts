// Decides which environment variables can be dependencies, and what is stored of their values.
import { createHmac, hash } from "node:crypto";
import { usersKey } from "@acme/credentials/users-key";
import {
  gridEngineJob,
  isCredential,
  isForeignVariable,
  mayBeCredential,
  possibleLoginVariables,
} from "../exemptions/variables.js";
import { credentialState, privateStateMark } from "../model/dependency.js";

export type Environment = Readonly<Record<string, string | undefined>>;

/** Stands for the names of all set variables that decide about a container, so that a new one is a change. */
export const containerVariables = "APPTAINER*";

/** The options of Apptainer that change what a program sees, unlike those for caches, logins and messages. */
const containerOption = new RegExp(
  "^(?:APPTAINER|SINGULARITY)_(?:BIND(?:PATH)?|MOUNT|NO_MOUNT|(?:NO_)?HOME|OVERLAY(?:IMAGE)?|FUSESPEC|" +
    "APP(?:NAME)?|(?:TARGET_)?[CP]WD|CLEANENV|ENV_FILE|NOENV|NO_EVAL|COMPAT|CONTAIN(?:ALL|LIBS)?|CONFIG_FILE)$",
);

/** Whether Apptainer gives this variable to its containers, or takes an option from it that matters. */
export function isContainerVariable(name: string): boolean {
  const given = /^(?:APPTAINER|SINGULARITY)ENV_(.+)/.exec(name)?.[1];
  if (given === undefined) return containerOption.test(name);
  // A search path in an image leads to no software that we see.
  return /PATH$|^LD_PRELOAD$/.test(given) || !isForeignVariable(given);
}

/** Whether a change of this variable can outdate a result. */
export const isUsersVariable = (name: string, env: Environment = process.env): boolean =>
  name === gridEngineJob ? env.SGE_TASK_ID === undefined : !isForeignVariable(name);

/**
 * Returns "" for a variable that is not set, `credentialState` for a credential, and otherwise a hash of its value.
 * Others can read the hash, so that of a possible credential has the user's key, and names it before a mark.
 */
export function variableState(name: string, env: Environment = process.env): string {
  if (name === containerVariables) {
    const names = Object.keys(env).filter(
      (one) => isContainerVariable(one) && env[one] !== undefined,
    );
    return names.length === 0 ? "" : hash("sha256", names.sort().join()).slice(0, 16);
  }
  // Any word of a script may be passed, including `constructor`.
  const value = Object.hasOwn(env, name) ? env[name] : undefined;
  if (value === undefined) return "";
  if (isCredential(name, value)) return credentialState;
  if (!mayBeCredential(name, value)) return hash("sha256", value).slice(0, 16);
  const key = usersKey();
  const digest = createHmac("sha256", key).update(`${name}=${value}`).digest("hex");
  return hash("sha256", key).slice(0, 8) + privateStateMark + digest.slice(0, 16);
}

/** Such as `${rate:-1}`, `$RATE` and `os.environ.get("RATE")`, which also work if it is not set. */
const optionalRead =
  /(?<=\$\{)\w+(?=:?[-=+])|(?<=\$\{?|env(?:iron)?(?:\.get)?[.([]\s*["']?)[A-Z]\w*/g;

/** The variables that a script or command line may read: each set one that is a word of it, and the optional ones. */
export function variablesNamedIn(text: string, isSet: (name: string) => boolean): Set<string> {
  const words = new Set(text.match(/\b[A-Za-z_]\w*/g));
  const named = [...words].filter((word) => isSet(word) && !possibleLoginVariables.test(word));
  return new Set([...named, ...(text.match(optionalRead) ?? [])]);
}
