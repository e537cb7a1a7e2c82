// Lets reads of several runs share one answer of the batch system, whose query lists all jobs of the
// user anyway. Must not know what is asked.
import { AsyncLocalStorage } from "node:async_hooks";

// Not a plain variable: a map in the same process needs an answer that is newer than its last submission.
const answers = new AsyncLocalStorage<Map<string, Promise<string>>>();

let readers = 0;

/** Equal queries that `read` makes are made once. */
export async function withSharedQueries<T>(read: () => Promise<T>): Promise<T> {
  readers += 1;
  try {
    return await answers.run(new Map(), read);
  } finally {
    readers -= 1;
    // While it is enabled, it slows down every promise of the process.
    if (readers === 0) answers.disable();
  }
}

/** Outside {@link withSharedQueries} it always asks. */
export function sharedQuery(words: readonly string[], ask: () => Promise<string>): Promise<string> {
  const known = answers.getStore();
  const key = JSON.stringify(words);
  const answer = known?.get(key) ?? ask();
  known?.set(key, answer);
  return answer;
}
