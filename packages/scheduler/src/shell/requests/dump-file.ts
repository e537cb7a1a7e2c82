// Dumps the state of the scheduler and its workers, for debugging. `clusterState` collects it, and `writeDump`
// writes it to a file on the scheduler's machine, for Dask's dump_cluster_state_to_url. Only paths and file URLs
// are supported, because other storage needs Python libraries.
import { writeFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { encodeMessage, LongValue } from "@acme/protocol";
import { view } from "../../core/index.js";
import { type Request, type ShellContext, schedulerVersions } from "../shell-context.js";
import { broadcast, pythonWorkers, selectRecipients } from "./forward.js";
import { encodeInSlices, type Pause, pause } from "./long-replies.js";
import { messageOf, NeedsPythonError, PythonNamedError } from "./python-replies.js";

const compress = promisify(gzip);

export async function writeDump(
  shell: ShellContext,
  { url, exclude = [], format = "msgpack" }: Request<"dump_cluster_state_to_url">,
  signal: AbortSignal,
): Promise<null> {
  const encode = encoders.get(format);
  if (encode === undefined) {
    const message = `Unsupported format '${format}'. Possible values are 'msgpack' or 'yaml'.`;
    throw new PythonNamedError("ValueError", message);
  }
  const suffix = format === "yaml" ? ".yaml" : ".msgpack.gz";
  const path = urlToPath(url.endsWith(suffix) ? url : url + suffix);
  await writeFile(path, await encode(await clusterState(shell, exclude, signal), signal));
  return null;
}

/** Python allows relative file URLs, such as `file://name`. */
function urlToPath(url: string): string {
  const [, scheme, rest] = /^(\w+):\/\/(.*)$/s.exec(url) ?? [];
  if (scheme === undefined || rest === undefined) return url;
  if (scheme === "file") return rest.startsWith("/") ? fileURLToPath(url) : rest;
  throw new NeedsPythonError(
    `writing a dump to ${scheme}://`,
    "client.dump_cluster_state(filename, write_from_scheduler=False) writes it from your own process",
  );
}

type Encoder = (
  state: () => object,
  signal: AbortSignal,
) => Promise<Uint8Array> | AsyncIterable<string>;

const encoders = new Map<string, Encoder>([
  [
    "msgpack",
    async (state, signal) => compress(encodeMessage(await encodeInSlices(state, signal))[0]!),
  ],
  ["yaml", (state) => dumpLines(state(), pause)],
]);

// A YAML dump is written as JSON, which is valid YAML, with one line per task, worker or event. It is
// generated in chunks, because there may be a million lines.

/** The nesting levels that are split into lines. Deeper values stay on one line. */
const splitLevels = 3;
const chunkLength = 64 * 1024;

/** @param pause - called between lines, see {@link Pause} */
export async function* dumpLines(dump: object, pause: Pause): AsyncGenerator<string> {
  let text = "";
  for (const piece of jsonFragments(dump, 0)) {
    text += piece;
    if (text.length < chunkLength) continue;
    yield text;
    text = "";
    await pause();
  }
  yield `${text}\n`;
}

function* jsonFragments(value: unknown, depth: number): Iterable<string> {
  const entries = depth < splitLevels ? containerEntries(value) : undefined;
  if (entries === undefined) {
    yield JSON.stringify(value, jsonReplacer);
    return;
  }
  const isList = Array.isArray(value) || (value instanceof LongValue && value.type === "list");
  yield isList ? "[" : "{";
  let separator = `\n${" ".repeat(depth + 1)}`;
  for (const [name, item] of entries) {
    yield isList ? separator : `${separator}${JSON.stringify(String(name))}: `;
    yield* jsonFragments(item, depth + 1);
    if (!separator.startsWith(",")) separator = `,${separator}`;
  }
  yield isList ? "]" : "}";
}

function containerEntries(value: unknown): Iterable<readonly unknown[]> | undefined {
  if (value instanceof LongValue) return longValueEntries(value);
  if (value instanceof Map || Array.isArray(value)) return value.entries();
  const isPlain = value !== null && Object.getPrototypeOf(value) === Object.prototype;
  return isPlain ? Object.entries(value as object) : undefined;
}

function* longValueEntries(value: LongValue): Iterable<readonly unknown[]> {
  for (let next = value.next(); next !== undefined; next = value.next()) {
    yield value.type === "list" ? [null, ...next] : next;
  }
}

function jsonReplacer(_: string, value: unknown): unknown {
  if (value instanceof LongValue) {
    const entries = [...longValueEntries(value)];
    return value.type === "list" ? entries.map(([, item]) => item) : asObject(entries);
  }
  if (value instanceof Map) return asObject(value);
  if (value instanceof Set) return [...value];
  if (value instanceof Uint8Array) return Buffer.from(value).toString("latin1");
  if (typeof value === "bigint") return Number(value);
  return value;
}

const asObject = (entries: Iterable<readonly unknown[]>): object =>
  Object.fromEntries(Array.from(entries, ([key, item]) => [String(key), item]));

/** Fetches the workers' state, and returns a function that adds the scheduler's state when called. */
export async function clusterState(
  shell: ShellContext,
  exclude: readonly string[],
  signal: AbortSignal,
): Promise<() => object> {
  const { pool } = shell;
  const pythonRecipients = new Map(pythonWorkers(shell).map((address) => [address, address]));
  const stateRequest = { op: "dump_state", exclude: [...exclude] };
  const versionsRequest = { op: "versions" };
  const [workers, workerVersions] = await Promise.all([
    broadcast(stateRequest, pythonRecipients, { pool, signal, onError: messageOf }),
    broadcast(versionsRequest, selectRecipients(shell, "versions", {}), {
      pool,
      signal,
      onError: "ignore",
    }),
  ]);
  return () => ({
    scheduler: view.dump(shell.state, shell.addressInfo(), exclude),
    workers,
    versions: {
      scheduler: schedulerVersions(view.pythonPackages(shell.state)),
      workers: workerVersions,
    },
  });
}
