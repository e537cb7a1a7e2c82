// Names a call in messages. A call keeps its number for life, but an update may change its position.

/**
 * Returns `call 3`, or `call 3 at results[1]` if number and position differ. For Python the number is then
 * called `task_id`, because the column `call` of its data frame holds the position.
 */
export function callName(
  { index, taskId = index }: { readonly index: number; readonly taskId?: number | undefined },
  isPython = false,
): string {
  if (taskId === index) return `call ${index}`;
  return `${isPython ? "task_id" : "call"} ${taskId} at results[${index}]`;
}
