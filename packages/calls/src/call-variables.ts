// Sets the environment variables from which a call's libraries and programs learn how many CPUs and which
// GPUs to use. Each slot of a worker has its own environment, which its child processes inherit.

import { gpuVariableNames, gpuVariables } from "@acme/runtime";
import { runningTask, slotEnv } from "@acme/runtime/task";
import { threadVariables } from "@acme/runtime/text";
import { programVariablesText } from "./map/enter-program.js";

/** The CPUs and GPUs that are reserved for each call of a map. */
export interface CallShare {
  readonly threads: number | undefined;
  readonly gpus: number | undefined;
  /** If true, the call sees the GPUs that are reserved for it, instead of its slot's GPUs. */
  readonly isExact?: boolean;
}

/** Sets the variables for a call. Returns a function that restores them for the slot's next tasks. */
export function setCallVariables({ threads, gpus, isExact }: CallShare): () => void {
  const env = slotEnv();
  const values = threads === undefined ? [] : threadVariables.map((name) => [name, `${threads}`]);
  const overrides: Record<string, string> = Object.fromEntries(values);
  // By default a slot sees only its share of the worker's GPUs, even if its task has reserved them all.
  const workerGpus = env.ACME_WORKER_GPUS ? env.ACME_WORKER_GPUS.split(",") : undefined;
  const needsAll = workerGpus !== undefined && (gpus ?? 0) >= workerGpus.length;
  const assignedGpus = gpus === 0 ? [] : runningTask()?.gpus?.slice(0, gpus && Math.ceil(gpus));
  const devices = (isExact && assignedGpus) || (needsAll && workerGpus);
  if (devices) Object.assign(overrides, gpuVariables(env, devices));
  const previousValues = Object.keys(overrides).map((name) => [name, env[name]] as const);
  Object.assign(env, overrides);
  return () => {
    for (const [name, value] of previousValues) {
      if (value === undefined) delete env[name];
      else env[name] = value;
    }
  };
}

/**
 * Returns the CPU and GPU variables, and those taken over from the user's program, as one string. A process reads
 * them only at startup, so it can be reused only for calls with the same values.
 */
export function callVariablesText(): string {
  const env = slotEnv();
  const values = [...threadVariables, ...gpuVariableNames].map((name) => env[name]);
  return JSON.stringify(values) + programVariablesText();
}
