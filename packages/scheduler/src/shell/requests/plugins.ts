// Sends plugins to the connected Python workers and nannies, and has them stored for those that connect
// later. Scheduler plugins would need Python in this process and are rejected, except those that upload
// files or install packages.

import type { RpcContext, RpcReply } from "@acme/comm";
import { askCore, type Request, type ShellContext } from "../shell-context.js";
import { broadcast, selectRecipients } from "./forward.js";
import { NeedsPythonError, PythonNamedError } from "./python-replies.js";

type RegisterRequest = Request<"register_worker_plugin" | "register_nanny_plugin">;
type UnregisterRequest = Request<"unregister_worker_plugin" | "unregister_nanny_plugin">;

/** Registers a plugin and returns {worker: reply}, which is empty for an idempotent repeat. */
export async function addPlugin(
  shell: ShellContext,
  request: RegisterRequest,
  context: RpcContext,
): Promise<RpcReply> {
  const change = await askCore(shell, request, context);
  if (change !== "added") return new Map();
  const { name, plugin } = request;
  if (request.op === "register_worker_plugin") {
    return sendToWorkers(shell, { op: "plugin-add", plugin, name }, context);
  }
  // Nannies that are still starting got the old plugin list, so wait until they can receive this one.
  await shell.nannies.waitForAll(context.signal);
  return sendToWorkers(shell, { op: "plugin_add", plugin, name }, context, true);
}

export async function dropPlugin(
  shell: ShellContext,
  request: UnregisterRequest,
  context: RpcContext,
): Promise<RpcReply> {
  await askCore(shell, request, context);
  const { name } = request;
  return request.op === "unregister_worker_plugin"
    ? sendToWorkers(shell, { op: "plugin-remove", name }, context)
    : sendToWorkers(shell, { op: "plugin_remove", name }, context, true);
}

function sendToWorkers(
  shell: ShellContext,
  message: { op: string; name: string; plugin?: Uint8Array },
  { signal }: RpcContext,
  nanny = false,
): Promise<RpcReply> {
  const recipients = selectRecipients(shell, message.op, { nanny });
  return broadcast(message, recipients, { pool: shell.pool, signal, onError: "raise" });
}

/**
 * Handles the supported scheduler plugins. An uploaded file is kept for materializing graphs, which may
 * import it. A plugin that only acts on workers becomes a worker or nanny plugin.
 */
export async function addSchedulerPlugin(
  shell: ShellContext,
  request: Request<"register_scheduler_plugin">,
  context: RpcContext,
): Promise<RpcReply> {
  const { pickles, uploads } = shell;
  const { plugin, name } = request;
  const file = pickles?.uploadedFile(plugin) ?? null;
  if (file !== null) {
    uploads.add(name, file);
    return null;
  }
  const converted = pickles?.spreadPlugin(plugin) ?? null;
  if (converted === null) {
    throw new NeedsPythonError(
      `the scheduler plugin ${name}`,
      "do the work in a WorkerPlugin or a NannyPlugin, or follow events with client.subscribe_topic",
    );
  }
  const baseRequest = { ...request, plugin: converted.plugin };
  const registerRequest: RegisterRequest =
    converted.to === "workers"
      ? { ...baseRequest, op: "register_worker_plugin" }
      : { ...baseRequest, op: "register_nanny_plugin" };
  return firstFailure(await addPlugin(shell, registerRequest, context));
}

/** Returns the first error among the workers' replies, in a form that Dask's client raises, or null. */
function firstFailure(replies: RpcReply): RpcReply {
  if (!(replies instanceof Map)) return null;
  for (const reply of replies.values()) {
    if (!(reply instanceof Map) || reply.get("status") !== "error") continue;
    return new Map([...reply, ["status", "uncaught-error"]]);
  }
  return null;
}

export async function dropSchedulerPlugin(
  shell: ShellContext,
  name: string,
  context: RpcContext,
): Promise<RpcReply> {
  if (shell.uploads.drop(name)) return null;
  const { workerPlugins, nannyPlugins } = shell.state;
  const isWorkerPlugin = workerPlugins.has(name);
  if (isWorkerPlugin || nannyPlugins.has(name)) {
    const unregisterRequest: UnregisterRequest = isWorkerPlugin
      ? { op: "unregister_worker_plugin", name }
      : { op: "unregister_nanny_plugin", name };
    await dropPlugin(shell, unregisterRequest, context);
    return null;
  }
  const message = `Could not find plugin '${name}' among the current scheduler plugins`;
  throw new PythonNamedError("ValueError", message);
}
