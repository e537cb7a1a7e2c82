// Selects and describes the finished map that the overview and the tab's title show.
import type { MapStatus, Status } from "@acme/protocol/dashboard";

/**
 * Returns the latest map if the cluster is idle.
 *
 * @param isFinal - whether the cluster has shut down, in which case even a running map counts as ended
 */
export function endedMap(status: Status, isFinal: boolean): MapStatus | undefined {
  const [latest] = status.maps;
  const isIdle = latest?.state !== "running" && status.totals.open === 0;
  return isFinal || isIdle ? latest : undefined;
}

/** Calls that neither have a result nor failed; 0 if their number is not known. */
export const countUnfinishedCalls = ({ calls, done, failed }: MapStatus): number =>
  Math.max(0, (calls ?? 0) - done - failed);

export function endLabel(map: MapStatus): string {
  if (map.state === "done") return "finished";
  const ranAllCalls = map.state === "failed" && map.failed > 0 && countUnfinishedCalls(map) === 0;
  if (ranAllCalls) return "finished with failures";
  return map.state === "failed" ? "stopped by an error" : "interrupted";
}
