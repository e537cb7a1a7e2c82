// Any value that is stored reads back equal, whatever the other calls returned.
import { inspect } from "node:util";
import { readResults, tuple } from "@acme/runs";
import { seedOf } from "@acme/runtime/values";
import { expect, test } from "vitest";
import { runHere } from "../fixtures/run-here.js";

const scalars: readonly (readonly unknown[])[] = [
  [0, -0, 1, -2.5, 2 ** 53, Number.NaN, Number.NEGATIVE_INFINITY],
  [true, false],
  ["", "a", " ä ", "1", "a\0", "\ud800"],
  [0n, -5n, 2n ** 63n, 2n ** 70n],
  [null, undefined, new Date(5), { data: [1], shape: [1], unit: "mV" }],
];

function randomValues(seed: number, count: number): unknown[] {
  let draws = 0;
  const pick = <T>(choices: readonly T[]) => choices[seedOf(seed, draws++) % choices.length] as T;
  const some = <T>(make: () => T) => Array.from({ length: pick([0, 1, 1, 2]) }, make);
  const value = (depth: number): unknown => {
    const kind = pick(scalars);
    const leaves = [
      () => pick(kind),
      () => some(() => pick(kind)),
      () => new (pick([Float64Array, Int16Array]))(some(() => pick([1, -7]))),
      () => BigInt64Array.from(some(() => 3n)),
    ];
    const inner = () => value(depth + 1);
    const collections = [
      () => some(inner),
      () => tuple(...some(inner)),
      () => Object.fromEntries(some(() => [pick(["a", "b/c"]), inner()])),
    ];
    return pick(depth < 3 ? [...leaves, ...collections] : leaves)();
  };
  return Array.from({ length: count }, () => value(0));
}

/** Lists of numbers come back as typed arrays, and nested ones as `{ data, shape, dtype }`. */
function asLists(item: unknown): unknown {
  if (Array.isArray(item) || ArrayBuffer.isView(item))
    return Array.from(item as unknown[], asLists);
  if (typeof item !== "object" || item === null || item instanceof Date) return item;
  if (!("dtype" in item))
    return Object.fromEntries(Object.entries(item).map(([name, one]) => [name, asLists(one)]));
  const { data, shape, dtype } = item as { data: unknown[]; shape: number[]; dtype: string };
  const elements = Array.from(data, (one) => (dtype === "bool" ? one === 1 : one)).values();
  const nest = ([length, ...rest]: number[]): unknown =>
    length === undefined ? elements.next().value : Array.from({ length }, () => nest(rest));
  return nest(shape);
}

async function readBack(values: readonly unknown[], options: Parameters<typeof runHere>[1] = {}) {
  const { folder } = await runHere(values, { fsync: false, ...options });
  const results = await readResults(folder);
  return Promise.all(values.map((_, call) => results.value(call)));
}

test.for(["files", "packed", "single", "serialized"] as const)(
  "random values read back equal with the output %s",
  async (output) => {
    const values = randomValues(output.length, 250);
    const found = await readBack(values, { output });
    for (const [call, value] of values.entries())
      expect(asLists(found[call]), inspect(value, { depth: 5 })).toEqual(asLists(value));
  },
);

test.for(
  [
    [["#red"], ["#green"]],
    [["#red", "#blue"], []],
    ["a", ["a", "b"], 5, Float64Array.of(5), [true], [["a"]], [[], ["a"]], [["a"], { b: 1 }]],
  ].map((values) => ({ values })),
)("lists of one or none stay lists: $values", async ({ values }) => {
  expect(await readBack(values)).toEqual(values);
});
