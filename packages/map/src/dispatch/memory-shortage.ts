// Tells the map's core which calls were killed because this machine's memory ran out, so that they run again with
// fewer beside them. A kill counts for a call if it happened while the call's task was open.
import { isOutOfMemory } from "@acme/calls";
import { memoryKillsSince } from "@acme/cluster";
import { machineMemoryBytes } from "@acme/runtime";
import { formatBytes } from "@acme/runtime/text";
import type { CallBatch, Fault, MapEvent, TaskId } from "../core/state.js";
import { CallKilledError } from "../errors/map-errors.js";
import type { FailedCall } from "./map-cluster.js";

export class MemoryShortage {
  readonly #sentMs = new Map<TaskId, number>();

  onSent(batches: readonly CallBatch[]): void {
    const nowMs = performance.now();
    for (const { taskId } of batches) this.#sentMs.set(taskId, nowMs);
  }

  /** Returns the event with the cause of each such kill. */
  explain(event: MapEvent): MapEvent {
    if (!("taskId" in event) || event.type === "task-held-up") return event;
    const sentMs = this.#sentMs.get(event.taskId) ?? Number.POSITIVE_INFINITY;
    this.#sentMs.delete(event.taskId);
    if (event.type !== "task-ended") return { ...event, fault: explained(event.fault, sentMs) };
    if (event.ends.every(({ ok }) => ok)) return event;
    const ends = event.ends.map((end) =>
      end.ok ? end : { ...end, fault: explained(end.fault, sentMs) },
    );
    return { ...event, ends };
  }
}

function explained(fault: Fault, sentMs: number): Fault {
  const payload = fault.payload as FailedCall;
  const isKilled = isOutOfMemory(payload.error) || fault.death === "gone";
  const kills = isKilled ? memoryKillsSince(sentMs) : [];
  const last = kills.at(-1);
  if (last === undefined) return fault;
  const wasAlone = kills.every((one) => one.wasAlone);
  const used = last.bytes === undefined ? "" : ` while it used ${formatBytes(last.bytes)}`;
  const error = new CallKilledError(
    "memory",
    `the call was killed${used}${wasAlone ? " and ran alone" : ""}, because no more of this machine's ` +
      `${formatBytes(machineMemoryBytes())} of memory was free: make it use less, close other programs, or run ` +
      "it on a larger machine",
    payload.error,
  );
  const crowdedAmong = wasAlone ? undefined : last.running;
  const memory = null;
  return { ...fault, code: error.code, memory, crowdedAmong, payload: { ...payload, error } };
}
