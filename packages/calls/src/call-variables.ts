// The variables that tell the libraries and programs of a call how many CPUs and which GPUs it has. Each
// slot of a worker has variables of its own, which the processes that it starts inherit.
import { runningTask } from "@acme/runtime/task";
import { threadVariables } from "@acme/runtime/text";

/** What each call of a map was promised. */
export interface CallShare {
  readonly threads: number | undefined;
  readonly gpus: number | undefined;
  /** It sees just that many GPUs, which no other running task has, rather than those of its slot. */
  readonly isExact?: boolean;
}

/** @returns what puts them back, for the tasks that the slot runs next */
export function setCallVariables({ threads, gpus, isExact }: CallShare): () => void {
  const { env } = process;
  const values = threads === undefined ? [] : threadVariables.map((name) => [name, `${threads}`]);
  // A slot sees only its share of the worker's GPUs, also if its task has them all.
  const all = env.ACME_WORKER_GPUS;
  if (all && (gpus ?? 0) >= all.split(",").length) values.push(["CUDA_VISIBLE_DEVICES", all]);
  const own = gpus === 0 ? [] : runningTask()?.gpus?.slice(0, gpus);
  if (isExact && own) values.push(["CUDA_VISIBLE_DEVICES", own.join(",")]);
  const wanted: Record<string, string> = Object.fromEntries(values);
  const before = Object.keys(wanted).map((name) => [name, env[name]] as const);
  Object.assign(env, wanted);
  return () => {
    for (const [name, value] of before) {
      if (value === undefined) delete env[name];
      else env[name] = value;
    }
  };
}

/** A process reads these when it starts, so it can make only calls that have the same. */
export const callVariablesText = (): string =>
  JSON.stringify([...threadVariables, "CUDA_VISIBLE_DEVICES"].map((name) => process.env[name]));
