// Published datasets: named collections whose keys are kept alive, like Dask's PublishExtension. A request
// that changes them waits for a flush marker on the client's stream, so that earlier messages are handled
// first.
//
// `changeDatasets` receives the request and `onFlushMarker` the marker, in either order. Whichever comes second
// applies the change. `listDatasets` and `getDatasets` reply at once.
import { type ClientId, ownKey, taskKey, wireKey } from "@acme/protocol";
import type { ClientState } from "../../engine/model.js";
import { releaseFor, retainFor } from "../../engine/peers/clients.js";
import { rejectRequest, reply, type TurnWith } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";
import {
  type Extensions,
  hasRoomForBytes,
  hasRoomForName,
  type Name,
  type PendingRequest,
  type PendingRequestOf,
  park,
  pythonStr,
  scheduleTimeout,
  toName,
} from "../waiting.js";

type Turn = TurnWith<{ extensions: Extensions }>;
type ChangeRequest = PendingRequestOf<"publish_put"> | PendingRequestOf<"publish_delete">;

const datasetClient = (name: Name): string => `published-${pythonStr(name)}`;

export function changeDatasets(turn: Turn, pending: ChangeRequest): void {
  const { extensions } = turn.state;
  const { uid } = pending.request;
  if (extensions.flushed.delete(uid)) {
    applyChange(turn, pending);
    return;
  }
  if (extensions.flushing.has(uid)) {
    rejectRequest(turn, pending.requestId, "another request waits for the same mark", "ValueError");
    return;
  }
  pending.deadlineMs = turn.nowMs + coreLimits.flushMs;
  if (park(turn, pending, new Set())) extensions.flushing.set(uid, pending.requestId);
}

/** Handles a flush marker, which shows that the client's earlier messages have been handled. */
export function onFlushMarker(
  turn: Turn,
  { id: client }: ClientState,
  { uid }: { uid: string },
): void {
  const { extensions } = turn.state;
  const requestId = extensions.flushing.get(uid);
  if (requestId === undefined) {
    for (const oldest of extensions.flushed.keys()) {
      if (extensions.flushed.size < coreLimits.flushMarks) break;
      extensions.flushed.delete(oldest);
    }
    extensions.flushed.set(uid, client);
    return;
  }
  const pending = extensions.waiting.get(requestId) as ChangeRequest | undefined;
  endChange(turn, requestId, uid);
  if (pending !== undefined) applyChange(turn, pending);
}

function endChange(turn: Turn, requestId: number, uid: string): void {
  turn.state.extensions.flushing.delete(uid);
  turn.state.extensions.waiting.delete(requestId);
}

function applyChange(turn: Turn, { requestId, request }: ChangeRequest): void {
  if (request.op === "publish_delete") {
    for (const name of request.names) removeDataset(turn, toName(name));
    reply(turn, requestId, null);
    return;
  }
  publish(turn, { requestId, request, deadlineMs: 0, taken: [] });
}

function publish(turn: Turn, pending: PendingRequestOf<"publish_put">): void {
  const { extensions, tasks } = turn.state;
  const { names, keys, data, override } = pending.request;
  for (const [i, wire] of names.entries()) {
    const name = toName(wire);
    const value = data[i];
    if (value === undefined) {
      rejectRequest(
        turn,
        pending.requestId,
        `dataset ${pythonStr(name)} comes without data`,
        "ValueError",
      );
      return;
    }
    if (extensions.datasets.has(name) && override !== true) {
      rejectRequest(
        turn,
        pending.requestId,
        `Dataset ${pythonStr(name)} already exists`,
        "KeyError",
      );
      return;
    }
    if (!hasRoomForName(turn, pending) || !hasRoomForBytes(turn, pending, value.nbytes)) return;
    const datasetKeys = (keys[i] ?? []).map((key) => ownKey(taskKey(key)));
    const old = extensions.datasets.get(name);
    extensions.datasets.delete(name);
    // Keep the new keys before releasing the old, so that keys in both stay alive.
    for (const key of datasetKeys) {
      const task = tasks.get(key);
      if (task !== undefined) retainFor(turn, datasetClient(name), task);
    }
    extensions.datasets.set(name, { keys: datasetKeys, data: value });
    extensions.storedBytes += value.nbytes - (old?.data.nbytes ?? 0);
    const keptKeys = new Set(datasetKeys);
    releaseFor(turn, datasetClient(name), old?.keys.filter((key) => !keptKeys.has(key)) ?? []);
  }
  reply(turn, pending.requestId, null);
}

function removeDataset(turn: Turn, name: Name): void {
  const { extensions } = turn.state;
  const dataset = extensions.datasets.get(name);
  if (dataset === undefined) return;
  extensions.datasets.delete(name);
  extensions.storedBytes -= dataset.data.nbytes;
  releaseFor(turn, datasetClient(name), dataset.keys);
}

export function listDatasets(turn: Turn, { requestId }: PendingRequest): void {
  const names = [...turn.state.extensions.datasets.keys()];
  const sorted = names.map((name) => [pythonStr(name), name] as const).sort(byText);
  reply(
    turn,
    requestId,
    sorted.map(([, name]) => wireKey(name)),
  );
}

const byText = ([a]: readonly [string, Name], [b]: readonly [string, Name]): number =>
  a < b ? -1 : Number(a > b);

export function getDatasets(
  turn: Turn,
  { requestId, request }: PendingRequestOf<"publish_get">,
): void {
  const { datasets } = turn.state.extensions;
  const entries = request.names.map((name) => {
    const dataset = datasets.get(toName(name));
    return dataset === undefined
      ? null
      : { data: dataset.data, keys: dataset.keys.map((key) => wireKey(key)) };
  });
  reply(turn, requestId, entries);
}

/** Ends the wait for a flush marker. A timeout is extended as long as the client is registered. */
export function endFlush(turn: Turn, pending: ChangeRequest, hasTimedOut: boolean): void {
  const { client, uid } = pending.request;
  if (hasTimedOut && turn.state.clients.has(client as ClientId)) {
    pending.deadlineMs = turn.nowMs + coreLimits.flushMs;
    scheduleTimeout(turn, pending);
    return;
  }
  endChange(turn, pending.requestId, uid);
  const text = `client ${client} is gone: its datasets were not changed`;
  if (hasTimedOut) rejectRequest(turn, pending.requestId, text, "TimeoutError");
}

/** Drops a removed client's flush markers, and fails its requests that wait for one. */
export function dropFlushMarkers(turn: Turn, { id: client }: ClientState): void {
  const { extensions } = turn.state;
  for (const [uid, sender] of extensions.flushed) {
    if (sender === client) extensions.flushed.delete(uid);
  }
  for (const requestId of [...extensions.flushing.values()]) {
    const pending = extensions.waiting.get(requestId) as ChangeRequest | undefined;
    if (pending?.request.client === client) endFlush(turn, pending, true);
  }
}
