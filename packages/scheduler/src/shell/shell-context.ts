// The context that request handlers receive, which exposes the scheduler's components without depending on
// the server class. Also has shared helpers, such as for passing a request to the scheduler's state machine
// (the "core").

import type { ParkedReplies, RpcContext, RpcPool, RpcReply, TurnLoop } from "@acme/comm";
import { parseDurationMs } from "@acme/config/units";
import {
  type PayloadHeader,
  release,
  type SchedulerRequest,
  withdrawableOps,
} from "@acme/protocol";
import type { CoreRequest, SchedulerEvent, SchedulerState, view } from "../core/index.js";
import type { Recordings } from "./http/recordings.js";
import type { LineRelay } from "./line-relay.js";
import type { Links } from "./links.js";
import type { StartingNannies, Uploads } from "./newcomers.js";
import type { PythonFunctions, PythonPickles } from "./python-side.js";
import type { ScatterBuffer } from "./requests/gather.js";
import type { Feeds, WorkerWatch } from "./watchers.js";

export interface ShellContext {
  /** Read only; every change goes through `post`. */
  readonly state: SchedulerState;
  /** Statistics on the core's steps. */
  readonly counters: TurnLoop<never, never>["counters"];
  readonly links: Links;
  readonly lineRelay: LineRelay;
  readonly replies: ParkedReplies;
  readonly scattered: ScatterBuffer;
  readonly pool: RpcPool;
  readonly post: (event: SchedulerEvent) => void;
  readonly addressInfo: () => view.SchedulerAddress;
  readonly nannies: StartingNannies;
  readonly workerWatch: WorkerWatch;
  readonly feeds: Feeds;
  readonly recordings: Recordings;
  readonly uploads: Uploads;
  /** Pickle support. If undefined, requests that need it are rejected. */
  readonly pickles: PythonPickles | undefined;
  /** Runs Python clients' functions. Undefined if there is no Python support. */
  readonly functions: PythonFunctions | undefined;
  /** The ops to reject. */
  readonly blockedOps: readonly string[];
  /** Stops the scheduler. With `hasSuccessor`, its peers continue with another scheduler. */
  readonly stop: (reason: string, hasSuccessor: boolean) => void;
  /** Pickles a scheduler error for a Python peer, or returns undefined if that is not possible. */
  readonly pickleException: (fields: PayloadHeader) => Uint8Array | undefined;
}

/** Returns this scheduler's versions, for comparison with its peers. */
export const ownVersions = () => ({ node: process.versions.node, acme: release });

/**
 * Returns the scheduler's versions in Dask's format, and the current time. Workers are queried separately.
 *
 * @param python - the Python packages to report as the scheduler's, for Dask clients that compare them
 */
export function schedulerVersions(python: ReadonlyMap<string, unknown> | null) {
  const host = { node: process.versions.node, OS: process.platform, machine: process.arch };
  return { host, packages: python ?? { acme: release }, time: Date.now() / 1000 };
}

/** Durations as dask's requests carry them: seconds as a number, or text such as "30 s". */
export function durationMs(value: string | number | undefined): number | undefined {
  if (value === undefined) return undefined;
  return typeof value === "number" ? value * 1000 : parseDurationMs(value);
}

export type Op = SchedulerRequest["op"];

export type Request<O extends Op> = Extract<SchedulerRequest, { op: O }>;

export type Handler<O extends Op> = (
  request: Request<O>,
  context: RpcContext,
) => RpcReply | Promise<RpcReply>;

/** Passes a request to the core, and waits until it replies or the caller disconnects. */
export async function askCore(
  shell: ShellContext,
  request: CoreRequest,
  context: RpcContext,
): Promise<RpcReply> {
  const requestId = shell.replies.next();
  const answer = shell.replies.wait(requestId);
  shell.post({ type: "request", requestId, link: 0, request });
  cancelOnDisconnect(shell, requestId, context);
  if (withdrawableOps.has(request.op)) {
    void context
      .withdrawn()
      .then((isWithdrawn) => isWithdrawn && shell.post({ type: "request-withdrawn", requestId }));
  }
  return (await answer) as RpcReply;
}

/** Cancels a request if its caller disconnects. `onDone` is called on cancellation or on the reply. */
export function cancelOnDisconnect(
  shell: ShellContext,
  requestId: number,
  { signal }: RpcContext,
  onDone: () => void = () => {},
): void {
  const onGone = () => {
    if (shell.replies.forget(requestId)) shell.post({ type: "request-gone", requestId });
  };
  shell.replies.onSettled(requestId, () => {
    signal.removeEventListener("abort", onGone);
    onDone();
  });
  if (signal.aborted) onGone();
  else signal.addEventListener("abort", onGone, { once: true });
}
