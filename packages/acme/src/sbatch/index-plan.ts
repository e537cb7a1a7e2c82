// `acme sbatch` can be repeated on the same run with another `--array` range. `mergeIndices` decides which array
// indices the run then has, and `indexStates` whether each is kept, computed or left out.
//
// Example: indices 1 to 4 have failed, and the command has `--array=1`. The run keeps all four as its inputs. A
// plain command computes all four, three of them as earlier ones. With `--only` it leaves those three out.
import type { UpdatePlan } from "@acme/map";
import { orElse } from "@acme/runtime/values";
import { MapUsageError } from "../errors.js";
import { parseArray } from "./directive-values.js";
import { readHeader } from "./directives.js";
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

export const requestedIndices = ({ array }: Pick<Submission, "array">): readonly number[] =>
  array?.indices ?? [0];

/** The run that a command repeats. */
export interface EarlierIndices {
  readonly indices: readonly number[];
  /** The text of its last script. */
  readonly text: string;
}

/**
 * Adds the command's range to the run's indices. If the script's results depend on the range, it replaces them
 * instead.
 *
 * @returns the indices that the run will have, and those that leave it because the script's own line was shortened
 */
export function mergeIndices(
  submission: Pick<Submission, "array" | "dependsOnRange" | "text">,
  earlier: EarlierIndices,
): { indices: number[]; removed: number[] } {
  const requested = new Set(requestedIndices(submission));
  const excluded = excludedByLine(submission.text, earlier);
  const others = earlier.indices.filter((index) => !requested.has(index));
  const keepsEarlier = submission.array !== undefined && !submission.dependsOnRange;
  const kept = keepsEarlier ? others.filter((index) => !excluded.has(index)) : [];
  return {
    indices: [...kept, ...requested].sort((a, b) => a - b),
    removed: others.filter((index) => excluded.has(index)),
  };
}

/** The indices of a script's `#SBATCH --array` line. The command line may override one that is only a placeholder. */
const indicesOfLine = (text: string): readonly number[] =>
  orElse(() => parseArray(readHeader(text, "").get("array") ?? "").indices, []);

/**
 * Returns the indices that the user has removed by shortening the script's `--array` line. A line that drops its
 * first index and adds new ones names another batch instead, and removes none even if the ranges overlap.
 */
function excludedByLine(text: string, earlier: EarlierIndices): Set<number> {
  const [before, now] = [indicesOfLine(earlier.text), indicesOfLine(text)];
  const [inLine, inRun] = [new Set(now), new Set(earlier.indices)];
  const last = before.at(-1) ?? -1;
  const staysInRun = now.every(
    (index) => index <= last && (index >= (before[0] as number) || inRun.has(index)),
  );
  const isShortened =
    before.some((index) => inLine.has(index)) && (now[0] === before[0] || staysInRun);
  return new Set(isShortened ? before.filter((index) => !inLine.has(index)) : []);
}

/**
 * Decides for each index whether it is kept, computed or left out. `command.own` is the command's range.
 *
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
