// Names a call in messages. A call keeps its number for life, but an update may change its position.

interface NamedCall {
  readonly index: number;
  readonly taskId?: number | undefined;
  readonly arrayIndex?: number | undefined;
}

/**
 * Returns `call 3`, or `call 3 at results[1]` if number and position differ. For Python the number is then
 * called `task_id`, because the column `call` of its data frame holds the position. The call of a batch script
 * is named by its array index.
 */
export function callName(
  { index, taskId = index, arrayIndex }: NamedCall,
  isPython = false,
): string {
  if (arrayIndex !== undefined) return indicesName([arrayIndex]);
  if (taskId === index) return `call ${index}`;
  return `${isPython ? "task_id" : "call"} ${taskId} at results[${index}]`;
}

/** Names calls by their numbers, as in `calls 3, 7`. As in {@link callName}, Python has `task_id` if one has moved. */
export function callsName(calls: readonly NamedCall[], count: number, isPython = false): string {
  const haveMoved = calls.some(({ index, taskId = index }) => taskId !== index);
  const noun = `${isPython && haveMoved ? "task_id" : "call"}${count > 1 ? "s" : ""}`;
  const numbers = calls.map(({ index, taskId = index }) => taskId).join(", ");
  return `${noun} ${numbers}${count > calls.length ? ` and ${count - calls.length} more` : ""}`;
}

/** The most ranges that a message lists. */
const maxListedRanges = 5;

/** Names the indices of a batch script as `--array` does: `index 3`, or `indices 1-4,7`. */
export function indicesName(indices: readonly number[]): string {
  const ranges: [first: number, last: number][] = [];
  for (const index of indices.toSorted((a, b) => a - b)) {
    const lastRange = ranges.at(-1);
    if (lastRange?.[1] === index - 1) lastRange[1] = index;
    else ranges.push([index, index]);
  }
  const texts = ranges.slice(0, maxListedRanges).map(([a, b]) => (a === b ? a : `${a}-${b}`));
  const omitted = ranges.slice(maxListedRanges).reduce((sum, [a, b]) => sum + b - a + 1, 0);
  return `${indices.length === 1 ? "index" : "indices"} ${texts.join()}${omitted > 0 ? ` and ${omitted} more` : ""}`;
}
