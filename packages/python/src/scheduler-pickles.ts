// Python clients send the scheduler some requests as pickles. This file recognizes the known ones without running
// Python: Dask's progress bars, its plugins that install or upload, and its query of `monitor.count`.
// `schedulerPickles` bundles these readers with the functions that pickle exceptions. The scheduler is given that
// object, so it has no pickle code of its own.
import {
  isAcmeError,
  type ProgressRequest,
  type SpreadPlugin,
  type UploadedFile,
  type WireKey,
} from "@acme/protocol";
import {
  type PickleNode,
  PyFrozenSet,
  PyGlobal,
  PyObject,
  PyTuple,
  pyCall,
  pyGlobal,
} from "./pickle/nodes.js";
import { readPickle } from "./pickle/read-pickle.js";
import { writePickle } from "./pickle/write-pickle.js";
import { exceptionPayload, pickledException } from "./values/exceptions.js";

const builtins = "builtins";

/**
 * The pickle operations to pass to `startScheduler`.
 *
 * @example
 * ```ts
 * schedulerPickles.exception("ValueError", "no such plugin"); // bytes that Python unpickles
 * ```
 */
export const schedulerPickles = Object.freeze({
  exception: (name: string, message: string) => pickledException(builtins, name, [message]),
  exceptionPayload: (name: string, message: string) => exceptionPayload(builtins, name, [message]),
  asksMonitorCount,
  progressWish: readProgressRequest,
  spreadPlugin,
  uploadedFile,
});

/** An upper bound on the pickled size of the function that `asksMonitorCount` recognizes. */
const maxFunctionBytes = 4096;

/** Whether a pickled function is the one with which Dask's client reads the scheduler's `monitor.count`. */
function asksMonitorCount(pickled: Uint8Array): boolean {
  if (pickled.byteLength > maxFunctionBytes) return false;
  try {
    const node = readPickle(pickled);
    if (!(node instanceof PyObject) || node.maker?.name !== "_make_function") return false;
    const [code, globals] = node.args;
    const isFromClient = globals instanceof Map && globals.get("__name__") === "distributed.client";
    return isFromClient && code instanceof PyObject && code.args.some(readsMonitorCount);
  } catch (error) {
    if (isAcmeError(error)) return false;
    throw error;
  }
}

const readsMonitorCount = (part: unknown): boolean =>
  part instanceof PyTuple && part.items.join(".") === "monitor.count";

const progressModule = "distributed.diagnostics.progressbar";

/**
 * Reads which tasks a Dask progress bar wants to track.
 *
 * @param setup - the progress bar's pickled setup function
 * @returns null for any other function, or if grouping the tasks would require running Python
 * @throws PickleFormatError if the pickle is invalid
 */
export function readProgressRequest(setup: Uint8Array): ProgressRequest | null {
  const closure = readClosure(readPickle(setup));
  if (closure === null) return null;
  const { name, cells } = closure;
  const keys = readKeys(cells.get("keys"));
  const complete = cells.get("complete");
  if (keys === null || typeof complete !== "boolean") return null;
  if (name === "ProgressBar.listen.<locals>.setup") return { keys, complete, groups: "all" };
  if (name !== "MultiProgressBar.listen.<locals>.setup") return null;
  if (cells.get("group_by") === "spans") return { keys, complete, groups: "spans" };
  return isKeySplit(cells.get("group_by")) ? { keys, complete, groups: "prefix" } : null;
}

interface Closure {
  name: string;
  cells: Map<PickleNode, PickleNode>;
}

/** Returns the name and closure of a cloudpickled function of Dask's progress bars, or null for others. */
function readClosure(node: PickleNode): Closure | null {
  if (!(node instanceof PyObject) || !isCloudpickleCall(node, "_make_function")) return null;
  const [code, globals] = node.args;
  if (!(code instanceof PyObject) || !(globals instanceof Map)) return null;
  if (globals.get("__name__") !== progressModule || !(node.state instanceof PyTuple)) return null;
  const slots = node.state.items[1];
  if (!(slots instanceof Map)) return null;
  // The free variable names are a code object's second-to-last argument in every Python version.
  const names = code.args.at(-2);
  const values = slots.get("__closure__");
  const name = slots.get("__qualname__");
  if (!(names instanceof PyTuple) || !(values instanceof PyTuple)) return null;
  if (typeof name !== "string" || names.items.length !== values.items.length) return null;
  const cells = new Map<PickleNode, PickleNode>();
  for (const [at, cell] of values.items.entries()) {
    if (!(cell instanceof PyObject) || !isCloudpickleCall(cell, "_make_cell")) return null;
    cells.set(names.items[at] ?? null, cell.args[0] ?? null);
  }
  return { name, cells };
}

const isCloudpickleCall = (node: PyObject, name: string): boolean =>
  node.isMadeBy("cloudpickle.cloudpickle", name) ||
  node.isMadeBy("distributed.cloudpickle.cloudpickle", name);

const isKeySplit = (node: PickleNode | undefined): boolean =>
  node instanceof PyGlobal && node.is("dask.utils", "key_split");

function readKeys(node: PickleNode | undefined): WireKey[] | null {
  if (!(node instanceof Set || node instanceof PyFrozenSet)) return null;
  const keys: WireKey[] = [];
  for (const item of node instanceof Set ? node : node.items) {
    const key = toWireKey(item);
    if (key === null) return null;
    keys.push(key);
  }
  return keys;
}

function toWireKey(node: PickleNode): WireKey | null {
  if (typeof node === "string" || typeof node === "number" || typeof node === "bigint") return node;
  if (node instanceof Uint8Array) return node;
  if (!(node instanceof PyTuple)) return null;
  const parts: WireKey[] = [];
  for (const item of node.items) {
    const part = toWireKey(item);
    if (part === null) return null;
    parts.push(part);
  }
  return parts;
}

const pluginModule = "distributed.diagnostics.plugin";
const installPluginNames = ["InstallPlugin", "PipInstall", "CondaInstall"];

/**
 * Returns the worker or nanny plugin that one of Dask's install or upload plugins would register.
 *
 * @param plugin - the pickled scheduler plugin
 * @returns null for any other plugin, or one that affects only the scheduler
 * @throws PickleFormatError if the pickle is invalid
 */
export function spreadPlugin(plugin: Uint8Array): SpreadPlugin | null {
  const node = readPickle(plugin);
  if (!(node instanceof PyObject) || !(node.state instanceof Map)) return null;
  const { state } = node;
  // Embed the original pickle, since it may contain a function that only Python can serialize.
  const originalPlugin = pyCall("pickle", "loads", plugin);
  const pickleCall = (name: string, ...attributes: string[]): Uint8Array => {
    const args = attributes.map(
      (each): PickleNode => pyCall("builtins", "getattr", originalPlugin, each),
    );
    return writePickle(new PyObject("call", pyGlobal(pluginModule, name), args)).bytes;
  };
  if (installPluginNames.some((name) => node.isMadeBy(pluginModule, name))) {
    return state.get("restart_workers") === true
      ? { to: "nannies", plugin: pickleCall("_InstallNannyPlugin", "_install_fn", "name") }
      : { to: "workers", plugin: pickleCall("_InstallWorkerPlugin", "_install_fn", "name") };
  }
  if (!node.isMadeBy(pluginModule, "UploadDirectory") || state.get("mode") === "scheduler")
    return null;
  const parts = ["path", "data", "restart_workers", "update_path", "name"];
  return { to: "nannies", plugin: pickleCall("_UploadDirectoryNannyPlugin", ...parts) };
}

/**
 * Reads the file that a scheduler plugin uploads.
 *
 * @param plugin - the pickled plugin
 * @returns null if it is another plugin
 * @throws PickleFormatError if it is no pickle
 */
export function uploadedFile(plugin: Uint8Array): UploadedFile | null {
  const node = readPickle(plugin);
  const isUpload =
    node instanceof PyObject &&
    node.isMadeBy("distributed.diagnostics.plugin", "SchedulerUploadFile");
  if (!isUpload || !(node.state instanceof Map)) return null;
  const filename = node.state.get("filename");
  const data = node.state.get("data");
  // Accept only a plain file name, to prevent path traversal.
  const isPlainFileName =
    typeof filename === "string" && /^[^/\\]+$/.test(filename) && filename !== "..";
  if (!isPlainFileName || !(data instanceof Uint8Array)) return null;
  return { filename, data, load: node.state.get("load") !== false };
}
