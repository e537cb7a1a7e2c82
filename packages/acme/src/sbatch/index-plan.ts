// Decides what a command of `acme sbatch` does with each index of its run.
//
// Example: indices 1 to 4 have failed, and the command has `--array=1`. The run keeps all four as its inputs. A
// plain command computes all four, three of them as earlier ones. With `--only` it leaves those three out.
import type { UpdatePlan } from "@acme/client";
import { MapUsageError } from "../errors.js";
import type { Submission } from "./submission.js";

export interface IndexState {
  readonly index: number;
  /** The number of its call. */
  readonly id: number;
  /** Whether the command's range has it. */
  readonly isInRange: boolean;
  /** `kept` if it has a valid result. */
  readonly action: "kept" | "computed" | "left out";
}

export const requestedIndices = ({ array }: Submission): readonly number[] => array?.indices ?? [0];

/** Another range adds to the indices of the run, unless the script's results depend on the range. */
export function mergeIndices(submission: Submission, storedCalls: readonly unknown[][]): number[] {
  const keepsEarlier = submission.array !== undefined && !submission.dependsOnRange;
  const storedIndices = storedCalls.flatMap(
    ([input]) => (input as { index?: number })?.index ?? [],
  );
  const all = new Set([...(keepsEarlier ? storedIndices : []), ...requestedIndices(submission)]);
  return [...all].sort((a, b) => a - b);
}

/**
 * @param indices - all indices of the run, in the order of its calls
 * @param plan - undefined for a new run
 */
export function indexStates(
  indices: readonly number[],
  plan: UpdatePlan | undefined,
  command: { readonly own: readonly number[]; readonly isOnly: boolean },
): IndexState[] {
  const requested = new Set(command.own);
  return indices.map((index, at) => {
    const { id = at, isKept = false } = plan?.scriptCalls?.[at] ?? {};
    const isInRange = requested.has(index);
    const action = isKept ? "kept" : isInRange || !command.isOnly ? "computed" : "left out";
    return { index, id, isInRange, action };
  });
}

/**
 * Refuses to discard a result that the command would not compute again. The user has probably typed an index.
 *
 * @throws MapUsageError
 */
export function rejectRedoOutsideRange(
  states: readonly IndexState[],
  redo: readonly number[],
): void {
  const excludedCall = states.find(({ id, isInRange }) => !isInRange && redo.includes(id));
  if (excludedCall === undefined) return;
  const call = states.find(({ index, isInRange }) => isInRange && index === excludedCall.id);
  throw new MapUsageError(
    `--redo takes call numbers, and call ${excludedCall.id} is index ${excludedCall.index}, which this command ` +
      `leaves out: add it to --array${call ? `, or give --redo ${call.id} for index ${call.index}` : ""}`,
  );
}
