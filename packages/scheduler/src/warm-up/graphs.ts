// The graphs that a scheduler warms up with: single calls, a map, and an exchange of parts. Only
// shapes; nobody runs what they name. They have to be like real ones: whatever V8 has not seen here
// makes the compiled code of all functions around it void.
import { type NativeGraph, outlineGraph, Serialized } from "@acme/protocol";

export interface WarmUpGraph {
  readonly graph: NativeGraph;
  /** Keys whose results the client waits for. */
  readonly wanted: readonly string[];
}

const warmUp = { id: "warm-up", name: "warm-up", dependencies: [] };
/** Keys are as long as those of real graphs. */
const token = "0123456789abcdef0123456789abcdef";
const exchangeSize = 24;

/** A little of each kind: V8 is to have seen all of them before it compiles any. */
export function* firstGraphs(): Generator<WarmUpGraph> {
  yield* calls("first", 5);
  yield map("first", 80);
  yield graphOf("exchange-first", exchange(6));
}

/**
 * Many of each kind, the most usual first, since real work may come before the end.
 */
export function* allGraphs(): Generator<WarmUpGraph> {
  yield* firstGraphs();
  for (let round = 0; round < 5; round++) {
    yield map(round, 600);
    yield* calls(round, 80);
  }
  for (let round = 0; round < 4; round++)
    yield graphOf(`exchange-${round}`, exchange(exchangeSize));
}

function* calls(round: number | string, count: number): Generator<WarmUpGraph> {
  for (let i = 0; i < count; i++) yield graphOf(`call-${round}-${i}`, [[]]);
}

const map = (round: number | string, length: number): WarmUpGraph =>
  graphOf(
    `map-${round}`,
    Array.from({ length }, () => []),
  );

/** Sources, each cut into a part for every sink. */
function exchange(size: number): number[][] {
  const numbers = Array.from({ length: size }, (_, i) => i);
  const parts = numbers.flatMap((source) => numbers.map(() => [source]));
  const partOf = (source: number, sink: number) => size * (source + 1) + sink;
  const sinks = numbers.map((sink) => numbers.map((source) => partOf(source, sink)));
  return [...numbers.map(() => []), ...parts, ...sinks];
}

/** @param rows - for each task, which of the tasks before it are its inputs */
function graphOf(name: string, rows: readonly number[][]): WarmUpGraph {
  const keys = rows.map((_, i) => `${name}-${token}-${i}`);
  const inputs = new Set(rows.flat());
  const desired = keys.flatMap((_, i) => (inputs.has(i) ? [] : [i]));
  const templates = [{ ...warmUp, body: Serialized.acme([new Uint8Array(100)]) }];
  const graph = outlineGraph(keys, rows, {
    templates,
    desired: inputs.size === 0 ? "all" : desired,
  });
  return { graph, wanted: desired.map((i) => keys[i] as string) };
}
