// Lets status reads of several runs share one batch system query, which lists all of the user's jobs
// anyway.
import { AsyncLocalStorage } from "node:async_hooks";

// The cache is scoped, not global, because a map in the same process needs results newer than its last
// submission.
const queryCacheStorage = new AsyncLocalStorage<Map<string, Promise<string>>>();

let readerCount = 0;

/** Runs `read`. While it runs, identical queries to the batch system share one answer. */
export async function withSharedQueries<T>(read: () => Promise<T>): Promise<T> {
  readerCount += 1;
  try {
    return await queryCacheStorage.run(new Map(), read);
  } finally {
    readerCount -= 1;
    // An enabled AsyncLocalStorage slows down every promise in the process.
    if (readerCount === 0) queryCacheStorage.disable();
  }
}

/** Runs a query, or reuses its result inside {@link withSharedQueries}. */
export function sharedQuery(
  command: readonly string[],
  runQuery: () => Promise<string>,
): Promise<string> {
  const cache = queryCacheStorage.getStore();
  const key = JSON.stringify(command);
  const answer = cache?.get(key) ?? runQuery();
  cache?.set(key, answer);
  return answer;
}
