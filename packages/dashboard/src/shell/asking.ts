// Polls for the data that views show. Views use the hooks in the second half of this file: `useAnswer` repeats a
// request while its view is mounted, and `usePolling` does so with a custom function. The page's one `QueryClient`
// shares identical requests, and polls less often in a hidden tab.
import { createContext } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import type { Responses, Source } from "../source.js";
import { isKnownFunction, registerFunctions } from "./colours.js";

export interface QueryState<T> {
  /** The latest response, which is kept while the scheduler is unreachable. */
  readonly answer?: T;
  /** Why the last request failed. Undefined if it succeeded. */
  readonly error?: string;
  /** When requests began to fail, by the browser's clock. */
  readonly failingSinceMs?: number;
  /** Whether the scheduler has shut down cleanly, in which case failed requests are expected. */
  readonly isFinal?: boolean;
}

type Listener = (queryState: QueryState<never>) => void;

interface Query {
  queryState: QueryState<never>;
  readonly listeners: Set<Listener>;
  readonly stop: () => void;
}

/** A polled request. Subscribers that use the same name share its responses. */
export interface PolledQuery<T> {
  readonly name: string;
  readonly fetch: (source: Source) => Promise<T>;
  /** Returns the delay between a response and the next request. A slow scheduler is thus polled less often. */
  readonly pauseMs: (answer: T) => number;
}

/** Polls a source, sharing each request among its subscribers. */
export class QueryClient {
  readonly source: Source;
  readonly #queries = new Map<string, Query>();

  constructor(source: Source) {
    this.source = source;
  }

  /** Subscribes to a request, and returns a function that unsubscribes. */
  watch<T>(polledQuery: PolledQuery<T>, listener: (queryState: QueryState<T>) => void): () => void {
    const { source } = this;
    const { name } = polledQuery;
    let query = this.#queries.get(name);
    if (query === undefined) {
      const notify = (queryState: QueryState<T>) => {
        query = this.#queries.get(name);
        if (query === undefined) return;
        query.queryState = queryState as QueryState<never>;
        for (const subscriber of query.listeners) subscriber(query.queryState);
      };
      const stop = startPolling(source, polledQuery, notify);
      query = { queryState: {}, listeners: new Set(), stop };
      this.#queries.set(name, query);
    }
    const { queryState, listeners, stop } = query;
    listeners.add(listener as Listener);
    listener(queryState as QueryState<T>);
    return () => {
      listeners.delete(listener as Listener);
      if (listeners.size > 0) return;
      stop();
      this.#queries.delete(name);
    };
  }
}

/** A hidden tab polls this many times less often. It still polls because its title is visible. */
const hiddenFactor = 5;
const retryPauseMs = 1000;

function startPolling<T>(
  source: Source,
  { fetch, pauseMs }: PolledQuery<T>,
  notify: (queryState: QueryState<T>) => void,
): () => void {
  let queryState: QueryState<T> = {};
  let timer: ReturnType<typeof setTimeout> | undefined;
  let isStopped = false;
  const poll = async (): Promise<void> => {
    timer = undefined;
    const isFinal = source.ended?.aborted === true;
    let nextMs = retryPauseMs;
    try {
      const answer = await fetch(source);
      queryState = { answer };
      nextMs = pauseMs(answer);
    } catch (error) {
      const { failingSinceMs = Date.now(), ...previousState } = queryState;
      queryState = { ...previousState, error: (error as Error).message, failingSinceMs };
    }
    if (isStopped) return;
    // The scheduler shut down during the request, so ask again for the final state.
    if (!isFinal && source.ended?.aborted) return poll();
    notify({ ...queryState, isFinal });
    // Recorded and final data never change, so stop polling.
    if (source.isRecorded || isFinal) return;
    timer = setTimeout(poll, nextMs * (document.hidden ? hiddenFactor : 1));
  };
  const pollNow = () => {
    if (timer === undefined) return;
    clearTimeout(timer);
    void poll();
  };
  const onVisibilityChange = () => document.hidden || pollNow();
  source.ended?.addEventListener("abort", pollNow);
  document.addEventListener("visibilitychange", onVisibilityChange);
  void poll();
  return () => {
    isStopped = true;
    clearTimeout(timer);
    source.ended?.removeEventListener("abort", pollNow);
    document.removeEventListener("visibilitychange", onVisibilityChange);
  };
}

export const QueryClientContext = createContext<QueryClient | null>(null);

export function useQueryClient(): QueryClient {
  const queryClient = useContext(QueryClientContext);
  if (queryClient === null) throw new Error("a view was rendered outside QueryClientContext");
  return queryClient;
}

/**
 * Polls with a custom function; for a single endpoint, use {@link useAnswer}. The name must uniquely
 * identify what `fetch` requests.
 */
export function usePolling<T>(polledQuery: PolledQuery<T>): QueryState<T> {
  const { name } = polledQuery;
  const queryClient = useQueryClient();
  const [result, setResult] = useState<{ name: string; queryState: QueryState<T> }>({
    name,
    queryState: {},
  });
  // The name identifies the request, so `polledQuery` need not be a dependency.
  useEffect(
    () => queryClient.watch(polledQuery, (queryState) => setResult({ name, queryState })),
    [queryClient, name],
  );
  // After the name changes, ignore the response to the previous request.
  return result.name === name ? result.queryState : {};
}

/**
 * Requests `path` now, and again `everyMs` after each response. A recorded report is read only once.
 *
 * @example
 * const asked = useAnswer("task.json", { key });
 * return <QueryResult of={asked}>{(task) => <p>{task.why}</p>}</QueryResult>;
 */
export function useAnswer<P extends keyof Responses>(
  path: P,
  query: Readonly<Record<string, string>> = {},
  everyMs = 1000,
): QueryState<Responses[P]> {
  const name = `${path} ${JSON.stringify(query)} ${everyMs}`;
  return usePolling({
    name,
    fetch: (source) => source.fetch(path, query),
    pauseMs: () => everyMs,
  });
}

/** Fetches the scheduler's list of functions if any shown function still has no colour after `timeoutMs`. */
export function useFunctionColours(shown: readonly string[] = [], timeoutMs = 0): void {
  const { source } = useQueryClient();
  const hasUnknownFunction = shown.some((name) => !isKnownFunction(name));
  useEffect(() => {
    if (!hasUnknownFunction) return;
    const timer = setTimeout(async () => {
      const timeline = await source.fetch("timeline.json", { most: "0" }).catch(() => null);
      if (timeline !== null) registerFunctions(timeline.functions);
    }, timeoutMs);
    return () => clearTimeout(timer);
  }, [source, hasUnknownFunction, timeoutMs]);
}
