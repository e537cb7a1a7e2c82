// Goal: a peer reads the same messages whether they came in columns or not, and spoilt columns are
// refused. Method: random rows of plain and unusual messages go through the real codec both ways.
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { columnValueBytes, expandedMessagesMax } from "../limits.js";
import { Pickled, Serialized } from "../wire/payloads.js";
import { decodeMessage, encodeMessage, type WireMap } from "../wire/wire-codec.js";
import { type Columns, computeTasks, keysInMemory, tasksFinished } from "./columns.js";
import type { MessageReader } from "./schema.js";
import { schedulerToClient, schedulerToWorker, workerToScheduler } from "./streams.js";

const sent = (messages: readonly object[]) =>
  decodeMessage(encodeMessage(messages), true) as WireMap[];
const mapOf = (fields: object) => new Map(Object.entries(fields));
const bytesOf = (n: number) => Uint8Array.from({ length: n % 7 }, (_, i) => n + i);
const span = (action: string, start: number) => mapOf({ action, start, stop: start + 0.5 });
const large = new Uint8Array(columnValueBytes + 1);
const spec = { template: "f", items: bytesOf(1) };

const otherResults = [
  { result: Serialized.acme([large]), nbytes: large.length },
  { result: Serialized.acme([bytesOf(1), bytesOf(2)]), nbytes: 1 },
  { result: new Serialized({ serializer: "pickle" }, [bytesOf(1)]), nbytes: 1 },
  { result: Serialized.acme([bytesOf(1)], { more: 1 }), nbytes: 1 },
  { type: bytesOf(3) },
];

interface Direction {
  readonly columns: Columns<object>;
  readonly reader: MessageReader<object>;
  readonly plain: (n: number) => { op: string };
  readonly changes: readonly object[];
}

const directions: Direction[] = [
  {
    columns: computeTasks,
    reader: schedulerToWorker,
    plain: (n) => ({
      op: "compute-task",
      key: `f-${n}`,
      run_id: 2 ** 40 + n,
      priority: [0, n / 4],
      stimulus_id: "s",
      who_has: new Map(),
      nbytes: new Map(),
      run_spec: { template: "f", items: bytesOf(n) },
      resource_restrictions: null,
      actor: false,
      annotations: new Map(),
      span_id: null,
    }),
    changes: [
      { priority: [-3, 1] },
      { priority: [0, 1, 2] },
      { stimulus_id: "t" },
      { who_has: mapOf({ x: ["w"] }), nbytes: mapOf({ x: 8 }) },
      { run_spec: { ...spec, template: "g" } },
      { run_spec: { ...spec, items: large } },
      { run_spec: { ...spec, isolate: true } },
      { run_spec: { ...spec, buffers: Serialized.acme([large]) } },
      { run_spec: Pickled.of(bytesOf(2)) },
      { resource_restrictions: mapOf({ GPU: 1 }) },
      { actor: true },
      { annotations: mapOf({ executor: "process" }) },
      { span_id: "x" },
      { op: "steal-request" },
    ],
  },
  {
    columns: tasksFinished,
    reader: workerToScheduler,
    plain: (n) => ({
      op: "task-finished",
      key: `f-${n}`,
      run_id: n,
      nbytes: n % 7,
      type: null,
      typename: "number",
      metadata: new Map(),
      thread: null,
      startstops: [span("compute", n / 2)],
      stimulus_id: "s",
      result: Serialized.acme([bytesOf(n)]),
    }),
    changes: [
      ...otherResults,
      { nbytes: 99 },
      { typename: "string" },
      { stimulus_id: "t" },
      { thread: 1 },
      { metadata: mapOf({ a: 1 }) },
      { startstops: [] },
      { startstops: [span("transfer", 1)] },
      { startstops: [span("compute", 1), span("disk-write", 2)] },
      { startstops: [span("compute", Number.NaN)] },
      { op: "reschedule" },
    ],
  },
  {
    columns: keysInMemory,
    reader: schedulerToClient,
    plain: (n) => ({ op: "key-in-memory", key: `f-${n}`, result: Serialized.acme([bytesOf(n)]) }),
    changes: [...otherResults, { workers: ["w"] }, { op: "lost-data" }],
  },
];

describe.each(directions)("$columns.op", ({ columns, reader, plain, changes }) => {
  /** As bytes again, so that headers of payloads are compared too. */
  function received(written: readonly object[]): string {
    const messages: object[] = [];
    for (const map of sent(written)) {
      if (map.get("op") === columns.op) columns.unpack(map, messages);
      else messages.push(reader.read(map));
    }
    return Buffer.concat(encodeMessage(messages)).toString("latin1");
  }
  const row = (length: number) => Array.from({ length }, (_, n) => plain(n));

  it("combines consecutive similar messages into one frame", () => {
    const folded = columns.pack(row(1_000));
    expect(folded).toMatchObject([{ op: columns.op }]);
    expect(encodeMessage(folded)).toHaveLength(1);
  });

  it("preserves the messages and their order", () => {
    const unusual = fc.constantFrom(...changes, { key: ["größe", 1] });
    const rows = fc.array(fc.oneof(fc.constant({}), unusual), { maxLength: 20 });
    const isSame = fc.property(rows, (all) => {
      const messages = all.map((change, n) => ({ ...plain(n), ...change }));
      expect(received(columns.pack(messages))).toBe(received(messages));
    });
    fc.assert(isSame, { numRuns: 500 });
  });

  it.each([
    [{ keys: ["a"] }, "3 lengths for 1 keys"],
    [{ keys: ["a", null, "c"] }, "a task key"],
    [{ lengths: [1, 1, 2] }, "3 bytes of values, not 4"],
    [{ lengths: [-1, 2, 2] }, "lengths[0]"],
    [{ values: "abc" }, "Expected bytes"],
  ])("is rejected entirely with %j", (change, why) => {
    const [map] = sent([{ ...columns.pack(row(3))[0], ...change }]);
    const messages: object[] = [];
    expect(() => columns.unpack(map!, messages)).toThrow(why);
    expect(messages).toEqual([]);
  });

  it("expands to a limited number of messages", () => {
    const [map] = sent(columns.pack(row(3)));
    const many = new Array(expandedMessagesMax - 2);
    expect(() => columns.unpack(map!, many)).toThrow("expandedMessagesMax");
  });
});
