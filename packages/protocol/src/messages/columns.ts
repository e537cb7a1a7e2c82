// Columnar encoding of `compute-task`, `task-finished` and `key-in-memory`, which are sent for every task.
// Consecutive similar messages become one, with shared fields stored once and the others as lists. It is
// used only on the wire between acme peers, so handlers still see ordinary Dask messages. Messages that do
// not fit the columns are sent unchanged.
//
// The three codecs are at the end: `computeTasks`, `tasksFinished` and `keysInMemory`. `createColumnCodec` builds
// each from a `Layout`.
import { LimitError, WireFormatError } from "../errors.js";
import { columnValueBytes, expandedMessagesMax } from "../limits.js";
import { concat, Serialized } from "../wire/payloads.js";
import type { WireMap } from "../wire/wire-codec.js";
import type { NativeRunSpec } from "./native-graph.js";
import { bytes, count, key, list, type MessageOf, messageReader, name, number } from "./schema.js";
import type { SchedulerToClient, SchedulerToWorker, WorkerToScheduler } from "./streams.js";

/** A key and one small value (arguments or result) per task. The values are concatenated. */
const keysAndValues = { keys: list(key), lengths: list(count), values: bytes };

const columnMessages = {
  "compute-tasks": {
    ...keysAndValues,
    run_ids: list(count),
    /** The first priority component, which all tasks share. `orders` has each task's second component. */
    priority: number,
    orders: list(number),
    template: name,
    stimulus_id: name,
  },
  "tasks-finished": {
    ...keysAndValues,
    run_ids: list(count),
    starts: list(number),
    stops: list(number),
    typename: name,
    stimulus_id: name,
  },
  "keys-in-memory": keysAndValues,
};

export const messagesInColumns = messageReader(columnMessages);

type Table = MessageOf<typeof columnMessages>;
type WithOp<Message, Op> = Extract<Message, { op: Op }>;

/**
 * The columnar codec for the most frequent message in one direction.
 *
 * @example
 * ```ts
 * stream.send(keysInMemory.pack(messages));
 * // At the other end:
 * if (map.get("op") === keysInMemory.op) keysInMemory.unpack(map, messages);
 * ```
 */
export interface Columns<Message> {
  readonly op: string;
  /** Combines consecutive similar messages into columnar messages, preserving order. */
  pack(messages: readonly { readonly op: string }[]): object[];
  /**
   * Expands a columnar message, and appends the individual messages to `into`.
   *
   * @throws WireFormatError or LimitError, before anything is appended
   */
  unpack(map: WireMap, into: Message[]): void;
}

/** How messages with the op `single` are folded into one columnar message (a "table") with the op `op`. */
interface Layout<Message extends { op: string }, Folded extends Table> {
  readonly single: Message["op"];
  readonly op: Folded["op"];
  /** Returns the message's value, or undefined if the message cannot be represented in columns. */
  valueOf(message: Message): Uint8Array | undefined;
  /** Creates empty columns with the shared fields of `message`. */
  createTable(message: Message): Folded;
  /** Appends all fields except key and value. Returns false if the shared fields differ. */
  add(table: Folded, message: Message): boolean;
  /** Rebuilds the message at index `at`. */
  row(table: Folded, at: number, value: Uint8Array): Message;
}

function createColumnCodec<
  Message extends { op: string; key: Table["keys"][0] },
  Folded extends Table,
>(layout: Layout<Message, Folded>): Columns<Message> {
  /** Combines the similar messages starting at `from`. Returns the first index not consumed. */
  function foldRun(messages: readonly { op: string }[], from: number, into: object[]): number {
    const values: Uint8Array[] = [];
    let table: Folded | undefined;
    for (let at = from; at < messages.length; at++) {
      const message = messages[at] as Message;
      const value = message.op === layout.single ? layout.valueOf(message) : undefined;
      if (value === undefined || value.length > columnValueBytes) break;
      table ??= layout.createTable(message);
      if (!layout.add(table, message)) break;
      table.keys.push(message.key);
      table.lengths.push(value.length);
      values.push(value);
    }
    if (table === undefined || values.length === 0) return from;
    table.values = values.length === 1 ? values[0]! : concat(values);
    into.push(table);
    return from + values.length;
  }
  return {
    op: layout.op,
    pack(messages) {
      const folded: object[] = [];
      for (let at = 0; at < messages.length; ) {
        const end = foldRun(messages, at, folded);
        if (end === at) folded.push(messages[at++]!);
        else at = end;
      }
      return folded;
    },
    unpack(map, into) {
      const table = checkTable(messagesInColumns.read(map) as Folded);
      const { lengths, values } = table;
      const totalCount = into.length + lengths.length;
      if (totalCount > expandedMessagesMax)
        throw new LimitError("expandedMessagesMax", totalCount, expandedMessagesMax);
      for (let at = 0, start = 0; at < lengths.length; at++) {
        const end = start + lengths[at]!;
        into.push(layout.row(table, at, lengths.length > 1 ? values.subarray(start, end) : values));
        start = end;
      }
    },
  };
}

function checkTable<Folded extends Table>(table: Folded): Folded {
  const { op, keys, lengths, values } = table;
  for (const field in table) {
    const column = table[field];
    if (!Array.isArray(column) || column.length === keys.length) continue;
    throw new WireFormatError(`${op} has ${column.length} ${field} for ${keys.length} keys`);
  }
  if (sum(lengths) === values.length) return table;
  throw new WireFormatError(`${op} has ${values.length} bytes of values, not ${sum(lengths)}`);
}

const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);

// These can be shared, because messages are never mutated.
const emptyMap = new Map<never, never>();
const noBytes = new Uint8Array(0);

const isEmpty = (map: unknown): boolean => map instanceof Map && map.size === 0;

/** Columns for `compute-task` messages that share a function and have no dependencies or restrictions. */
export const computeTasks: Columns<SchedulerToWorker> = createColumnCodec<
  WithOp<SchedulerToWorker, "compute-task">,
  WithOp<Table, "compute-tasks">
>({
  single: "compute-task",
  op: "compute-tasks",
  valueOf(message) {
    const spec = message.run_spec;
    const isPlain =
      "template" in spec &&
      spec.buffers === undefined &&
      spec.isolate === undefined &&
      message.priority.length === 2 &&
      message.who_has.size + message.nbytes.size === 0 &&
      message.resource_restrictions === null &&
      message.span_id === null &&
      !message.actor &&
      isEmpty(message.annotations);
    return isPlain ? spec.items : undefined;
  },
  createTable: ({ priority, run_spec, stimulus_id }) => ({
    op: "compute-tasks",
    keys: [],
    lengths: [],
    values: noBytes,
    run_ids: [],
    priority: priority[0]!,
    orders: [],
    template: (run_spec as NativeRunSpec).template,
    stimulus_id,
  }),
  add(table, { priority, run_spec, stimulus_id, run_id }) {
    if ((run_spec as NativeRunSpec).template !== table.template) return false;
    if (priority[0] !== table.priority || stimulus_id !== table.stimulus_id) return false;
    table.run_ids.push(run_id);
    table.orders.push(priority[1]!);
    return true;
  },
  row: (table, at, items) => ({
    op: "compute-task",
    key: table.keys[at]!,
    run_id: table.run_ids[at]!,
    priority: [table.priority, table.orders[at]!],
    stimulus_id: table.stimulus_id,
    who_has: emptyMap,
    nbytes: emptyMap,
    run_spec: { template: table.template, items },
    resource_restrictions: null,
    actor: false,
    annotations: emptyMap,
    span_id: null,
  }),
});

/** Columns for `task-finished` messages with a single compute span and small results of one type. */
export const tasksFinished: Columns<WorkerToScheduler> = createColumnCodec<
  WithOp<WorkerToScheduler, "task-finished">,
  WithOp<Table, "tasks-finished">
>({
  single: "task-finished",
  op: "tasks-finished",
  valueOf({ result, nbytes, type, thread, metadata, startstops }) {
    const value = result?.loneFrame;
    const isPlain =
      value?.length === nbytes &&
      type === null &&
      thread == null &&
      isEmpty(metadata) &&
      startstops.length === 1 &&
      startstops[0]!.size === 3 &&
      startstops[0]!.get("action") === "compute";
    return isPlain ? value : undefined;
  },
  createTable: ({ typename, stimulus_id }) => ({
    op: "tasks-finished",
    keys: [],
    lengths: [],
    values: noBytes,
    run_ids: [],
    starts: [],
    stops: [],
    typename,
    stimulus_id,
  }),
  add(table, { typename, stimulus_id, run_id, startstops }) {
    const start = startstops[0]!.get("start") as number;
    const stop = startstops[0]!.get("stop") as number;
    if (typename !== table.typename || stimulus_id !== table.stimulus_id) return false;
    // User code may have replaced its thread's clock.
    if (!Number.isFinite(start + stop)) return false;
    table.run_ids.push(run_id);
    table.starts.push(start);
    table.stops.push(stop);
    return true;
  },
  row: (table, at, value) => ({
    op: "task-finished",
    key: table.keys[at]!,
    run_id: table.run_ids[at]!,
    nbytes: value.length,
    type: null,
    typename: table.typename,
    metadata: emptyMap,
    startstops: [
      new Map<string, unknown>()
        .set("action", "compute")
        .set("start", table.starts[at])
        .set("stop", table.stops[at]),
    ],
    stimulus_id: table.stimulus_id,
    result: Serialized.acme([value]),
  }),
});

/** Columns for `key-in-memory` messages that include a small result. */
export const keysInMemory: Columns<SchedulerToClient> = createColumnCodec<
  WithOp<SchedulerToClient, "key-in-memory">,
  WithOp<Table, "keys-in-memory">
>({
  single: "key-in-memory",
  op: "keys-in-memory",
  valueOf: ({ type, workers, result }) =>
    type === undefined && workers === undefined ? result?.loneFrame : undefined,
  createTable: () => ({ op: "keys-in-memory", keys: [], lengths: [], values: noBytes }),
  add: () => true,
  row: ({ keys }, at, value) => ({
    op: "key-in-memory",
    key: keys[at]!,
    result: Serialized.acme([value]),
  }),
});
