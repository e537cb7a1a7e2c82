// What the handlers of requests share: one scheduler's parts, by their narrowest use, so that they need
// not know the server that makes them, and the few functions that many of them need.
import { createRequire } from "node:module";
import type { ParkedReplies, RpcContext, RpcPool, RpcReply, TurnLoop } from "@acme/comm";
import { parseDurationMs } from "@acme/config/units";
import { type PayloadHeader, type SchedulerRequest, withdrawableOps } from "@acme/protocol";
import type { CoreRequest, SchedulerEvent, SchedulerState, view } from "../core/index.js";
import type { Scattered } from "./gather.js";
import type { Links } from "./links.js";
import type { StartingNannies, Uploads } from "./newcomers.js";
import type { PythonFunctions, PythonPickles } from "./python-side.js";
import type { Recordings } from "./recordings.js";
import type { Feeds, WorkerWatch } from "./watchers.js";

export interface ShellContext {
  /** Read only; every change goes through `post`. */
  readonly state: SchedulerState;
  /** How busy its steps are. */
  readonly counters: TurnLoop<never, never>["counters"];
  readonly links: Links;
  readonly replies: ParkedReplies;
  readonly scattered: Scattered;
  readonly pool: RpcPool;
  readonly post: (event: SchedulerEvent) => void;
  readonly whereabouts: () => view.Whereabouts;
  readonly nannies: StartingNannies;
  readonly workerWatch: WorkerWatch;
  readonly feeds: Feeds;
  readonly recordings: Recordings;
  readonly uploads: Uploads;
  /** Who knows Python's values; undefined: nobody, and Python's peers are told so. */
  readonly pickles: PythonPickles | undefined;
  /** Runs functions of Python programs; undefined: nobody does. */
  readonly functions: PythonFunctions | undefined;
  /** Requests that nobody may make. */
  readonly blockedOps: readonly string[];
  /** `hasSuccessor`: its peers go on with another scheduler. */
  readonly stop: (reason: string, hasSuccessor: boolean) => void;
  /** An error of our own for a Python peer; undefined: there is no such form of it. */
  readonly exceptionOf: (fields: PayloadHeader) => Uint8Array | undefined;
}

const require = createRequire(import.meta.url);

/** Version of this package. */
export const packageVersion: string = require("@acme/scheduler/package.json").version;

/** What the versions of peers are compared with. */
export const ownVersions = () => ({ node: process.versions.node, acme: packageVersion });

/**
 * dask's shape of the versions of one process, and its time; workers are asked by a broadcast.
 *
 * @param python - packages of the Python that works for this scheduler, for who compares those
 */
export function schedulerVersions(python: ReadonlyMap<string, unknown> | null) {
  const host = { node: process.versions.node, OS: process.platform, machine: process.arch };
  return { host, packages: python ?? { acme: packageVersion }, time: Date.now() / 1000 };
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

/** Has the core answer a request, and waits until it does, or the asker is gone. */
export async function park(
  shell: ShellContext,
  request: CoreRequest,
  context: RpcContext,
): Promise<RpcReply> {
  const requestId = shell.replies.next();
  const answer = shell.replies.wait(requestId);
  shell.post({ type: "request", requestId, link: 0, request });
  giveUpWith(shell, requestId, context);
  if (withdrawableOps.has(request.op)) {
    void context
      .withdrawn()
      .then((is) => is && shell.post({ type: "request-withdrawn", requestId }));
  }
  return (await answer) as RpcReply;
}

/** Once the asker is gone nobody waits; `over` is called then, or when the request is answered. */
export function giveUpWith(
  shell: ShellContext,
  requestId: number,
  { signal }: RpcContext,
  over: () => void = () => {},
): void {
  const onGone = () => {
    if (shell.replies.forget(requestId)) shell.post({ type: "request-gone", requestId });
  };
  shell.replies.onSettled(requestId, () => {
    signal.removeEventListener("abort", onGone);
    over();
  });
  if (signal.aborted) onGone();
  else signal.addEventListener("abort", onGone, { once: true });
}
