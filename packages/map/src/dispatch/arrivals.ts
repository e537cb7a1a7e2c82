// Turns a chunk of newly read inputs into events for the map's state machine (`core/step.ts`). Calls with a result
// or a final failure from an earlier session are reported as `known`, and do not run again. The rest are `arrived`.
import type { CallSize, JobSize, MapEvent, StoredOutcome } from "../core/state.js";
import type { InputChunk } from "../inputs/call-source.js";
import type { RunSession } from "../session/run-session.js";

export function arrivalEvents(
  { positions, sizes: chunkSizes, pulled, isLast }: InputChunk,
  folder: RunSession | undefined,
): MapEvent[] {
  const sizes: [number, CallSize][] = [];
  const indexes: number[] = [];
  const ends: StoredOutcome[] = [];
  const grown: { index: number; attempts: number; size: JobSize }[] = [];
  for (const [at, index] of positions.entries()) {
    if (folder?.skipped.has(index)) continue;
    const value = folder?.done.get(index);
    const earlierFailure = value === undefined ? folder?.earlierFailure(index) : undefined;
    if (value !== undefined) ends.push({ index, payload: { value } });
    else if (earlierFailure && "error" in earlierFailure)
      ends.push({ index, status: "failed", payload: earlierFailure });
    else {
      if (earlierFailure) grown.push({ index, ...earlierFailure });
      else indexes.push(index);
      const size = chunkSizes[at];
      if (size !== undefined) sizes.push([index, size]);
    }
  }
  const events: MapEvent[] = [];
  if (ends.length > 0) events.push({ type: "known", ends, pulled: ends.length });
  events.push({ type: "arrived", indexes, sizes, grown, pulled: pulled - ends.length });
  if (isLast) events.push({ type: "source-ended" });
  return events;
}
