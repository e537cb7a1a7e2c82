// Polls for the task stream's bars while a view shows them, and caches them between views.
import { type QueryClient, type QueryState, usePolling, useQueryClient } from "../shell/asking.js";
import { registerFunctions } from "../shell/colours.js";
import { StreamBars } from "./bars.js";

const barsCache = new WeakMap<QueryClient, StreamBars>();
/**
 * The target number of lanes (about one per thread) fetched per second. Each response repeats the running
 * bar of every thread, so large clusters are polled less often.
 */
const lanesPerSecond = 400;

/** Returns the bars. The same object is updated in place with each response. */
export function useTimeline(): QueryState<StreamBars> {
  const queryClient = useQueryClient();
  const bars = barsCache.get(queryClient) ?? new StreamBars();
  barsCache.set(queryClient, bars);
  return usePolling({
    name: "timeline",
    fetch: async (source) => {
      await bars.update((query) => source.fetch("timeline.json", query));
      registerFunctions(bars.header.functions);
      return bars;
    },
    pauseMs: () => {
      if (bars.isPart) return 0;
      return 1000 * Math.min(5, Math.max(1.5, bars.header.lanes.length / lanesPerSecond));
    },
  });
}
