// Fetches a broadcast value into an executor, the part of a worker that runs user code. This module is
// loaded only if a value was broadcast.

import { RpcPool } from "@acme/comm";
import { isAcmeError, Serialized, taskKey, type WireMap, wireKey } from "@acme/protocol";
import { runningTask } from "@acme/runtime/task";
import { decodeValue } from "@acme/serialize";
import { BroadcastLostError } from "./errors.js";
import { backendLimits } from "./limits.js";

/**
 * Fetches and decodes a broadcast value.
 *
 * @param name - the backend's id and the value's key, separated by a space
 * @throws BroadcastLostError
 */
export async function fetchBroadcast(name: string): Promise<unknown> {
  const task = runningTask();
  if (task === undefined) throw new BroadcastLostError(name, "this is not a task of a cluster");
  const { address, security } = await task.cluster();
  pool ??= new RpcPool({ security });
  const keys = [wireKey(taskKey(name.slice(name.indexOf(" ") + 1)))];
  // A worker that joined after the broadcast has no copy, so fall back to gathering through the scheduler.
  const serialized =
    (await callPeer(task.workerAddress, { op: "get_data", keys, who: null }, true)) ??
    (await callPeer(address, { op: "gather", keys }, false));
  if (serialized === undefined) throw new BroadcastLostError(name, "no worker has it");
  return decodeValue(serialized.frames, { copyBuffers: false });
}

async function callPeer(
  address: string,
  request: { readonly op: string; readonly [field: string]: unknown },
  acknowledge: boolean,
): Promise<Serialized | undefined> {
  const stallMs = backendLimits.transferStallMs;
  try {
    const reply = (await pool?.call(address, request as never, {
      stallMs,
      acknowledge,
    })) as WireMap;
    const data: unknown = reply.get("data");
    const [value] = data instanceof Map ? data.values() : [];
    return value instanceof Serialized ? value : undefined;
  } catch (error) {
    if (isAcmeError(error)) return undefined;
    throw error;
  }
}

/** Shared by all fetches of this executor. Its connections close when the executor exits. */
let pool: RpcPool | undefined;
