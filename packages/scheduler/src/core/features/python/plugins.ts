// Stores pickled plugins by name, for Python workers and nannies that register later. requests/plugins.ts
// sends them to those already connected. Corresponds to Dask's register_worker_plugin and related handlers.
import { rejectRequest, reply, type TurnWith } from "../../engine/turn.js";
import type { CoreRequest, RequestId } from "../../events.js";
import { coreLimits } from "../../limits.js";

type Turn = TurnWith<{ nannyPlugins: Map<string, Uint8Array> }>;
type Request<Op> = Extract<CoreRequest, { op: Op }>;
type Register = Request<"register_worker_plugin" | "register_nanny_plugin">;
type Unregister = Request<"unregister_worker_plugin" | "unregister_nanny_plugin">;

export function registerPlugin(turn: Turn, requestId: RequestId, request: Register): void {
  const { workerPlugins, nannyPlugins } = turn.state;
  const plugins = request.op === "register_worker_plugin" ? workerPlugins : nannyPlugins;
  const { name, plugin, idempotent = false } = request;
  if (plugins.has(name) && idempotent) {
    reply(turn, requestId, "known");
    return;
  }
  let bytes = plugin.byteLength;
  for (const one of [...workerPlugins.values(), ...nannyPlugins.values()]) bytes += one.byteLength;
  if (bytes > coreLimits.pluginBytes || plugins.size >= coreLimits.plugins) {
    rejectRequest(turn, requestId, pluginLimitText, "MemoryError");
    return;
  }
  // Copy the bytes, so that the received message is not retained.
  plugins.set(name, plugin.slice());
  reply(turn, requestId, "added");
}

const pluginLimitText =
  `plugins may be ${coreLimits.plugins} of each kind and take ${coreLimits.pluginBytes} bytes in ` +
  "all: unregister what is not needed, and ship large files another way";

export function unregisterPlugin(turn: Turn, requestId: RequestId, request: Unregister): void {
  const isWorkerPlugin = request.op === "unregister_worker_plugin";
  const { workerPlugins, nannyPlugins } = turn.state;
  if ((isWorkerPlugin ? workerPlugins : nannyPlugins).delete(request.name)) {
    reply(turn, requestId, "added");
    return;
  }
  const text = `The ${isWorkerPlugin ? "worker" : "nanny"} plugin ${request.name} does not exist`;
  rejectRequest(turn, requestId, text, "ValueError");
}
