// Describes a map's Python function to a worker, and each of its calls to the Python process.
import type { LineRequest } from "@acme/protocol";
import { KeywordArguments, type ServedFunction } from "@acme/python";
import { runningTask } from "@acme/runtime/task";
import type { ProgramContext } from "../task-context.js";

/** The description of a Python function that is sent to acme workers. */
export interface PythonSpec {
  /**
   * Identifies one session (a start or resume) of a map. Each session imports the user's modules anew,
   * because they may have been edited in between.
   */
  readonly id: string;
  readonly executable: string;
  readonly cwd: string;
  readonly served: ServedFunction;
  readonly keywords: Readonly<Record<string, unknown>>;
  /** The process is replaced after this many calls. Undefined means no limit. */
  readonly callsPerProcess?: number | undefined;
  /** The slots and memory that the map has requested for each call. */
  readonly slots?: number | undefined;
  readonly memoryBytes?: number | undefined;
  /** Whether the process runs with the library that records the files of compiled code. */
  readonly observes?: boolean | undefined;
  /**
   * Which processes of earlier maps this one takes over: those with the same digest of the code, or with
   * {@link anyCode} all that were kept. If undefined, it takes none and leaves none.
   */
  readonly reuse?: string | undefined;
}

export const anyCode = "any code";

/** Builds the request that the Python process receives for one call. */
export function buildCallRequest(
  spec: PythonSpec,
  inputs: readonly unknown[],
  context: ProgramContext,
) {
  const lastInput = inputs.at(-1);
  const callKeywords = lastInput instanceof KeywordArguments ? lastInput.entries : undefined;
  const positional = callKeywords === undefined ? inputs : inputs.slice(0, -1);
  // For a pickled function, the last input refers to the pickled arguments, and the other inputs are only
  // labels.
  const args = "pickled" in spec.served ? positional.slice(-1) : positional;
  const environment = callEnvironment(context);
  const keywords = callKeywords ? { ...spec.keywords, ...callKeywords } : spec.keywords;
  return { args, keywords, environment, repeat: context.repeat ?? context.seed };
}

/** Returns the environment variables that identify a call. */
export function callEnvironment(
  call: Pick<ProgramContext, "taskId" | "seed" | "seed31" | "attempt" | "outputDir">,
): Record<string, string> {
  return {
    ACME_TASK_ID: `${call.taskId}`,
    ACME_SEED: `${call.seed}`,
    ACME_SEED31: `${call.seed31}`,
    ACME_ATTEMPT: `${call.attempt}`,
    ACME_OUTPUT_DIR: call.outputDir ?? "",
  };
}

/** The installed modules that a function imports before any of its own code runs. */
export const packagesOf = ({ served }: PythonSpec): readonly string[] =>
  ("pickled" in served && served.pickled?.packages) || [];

export const lineOf = ({ served }: PythonSpec): LineRequest | undefined =>
  "pickled" in served ? served.pickled?.line : undefined;

/** The part of the worker's memory that a call may use; infinite outside of a worker. */
export const callMemoryBytes = ({ slots = 1, memoryBytes = 0 }: PythonSpec): number =>
  Math.max(slots * (runningTask()?.slotBytes ?? Number.POSITIVE_INFINITY), memoryBytes);
