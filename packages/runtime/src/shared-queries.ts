// Lets status reads of several runs share one batch system query, which lists all of the user's jobs
// anyway.
import { AsyncLocalStorage } from "node:async_hooks";

// The cache is scoped, not global, because a map in the same process needs results newer than its last
// submission.
const answers = new AsyncLocalStorage<Map<string, Promise<string>>>();

let readers = 0;

/** Runs `read`. While it runs, identical queries to the batch system share one answer. */
export async function withSharedQueries<T>(read: () => Promise<T>): Promise<T> {
  readers += 1;
  try {
    return await answers.run(new Map(), read);
  } finally {
    readers -= 1;
    // An enabled AsyncLocalStorage slows down every promise in the process.
    if (readers === 0) answers.disable();
  }
}

/** Runs a query, or reuses its result inside {@link withSharedQueries}. */
export function sharedQuery(words: readonly string[], ask: () => Promise<string>): Promise<string> {
  const known = answers.getStore();
  const key = JSON.stringify(words);
  const answer = known?.get(key) ?? ask();
  known?.set(key, answer);
  return answer;
}
