// Polls for the task stream's bars while a view shows them, and caches them between views.
import { type Asked, type Inquirer, useInquirer, useRepeated } from "../shell/asking.js";
import { learnFunctions } from "../shell/colours.js";
import { StreamBars } from "./bars.js";

const known = new WeakMap<Inquirer, StreamBars>();
/**
 * The target number of lanes (about one per thread) fetched per second. Each response repeats the running
 * bar of every thread, so large clusters are polled less often.
 */
const perSecond = 400;

/** Returns the bars. The same object is updated in place with each response. */
export function useTimeline(): Asked<StreamBars> {
  const inquirer = useInquirer();
  const bars = known.get(inquirer) ?? new StreamBars();
  known.set(inquirer, bars);
  return useRepeated({
    name: "timeline",
    ask: async (source) => {
      await bars.update((query) => source.ask("timeline.json", query));
      learnFunctions(bars.header.functions);
      return bars;
    },
    pauseMs: () => {
      if (bars.isPart) return 0;
      return 1000 * Math.min(5, Math.max(1.5, bars.header.lanes.length / perSecond));
    },
  });
}
