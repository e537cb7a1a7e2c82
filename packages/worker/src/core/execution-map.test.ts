// The table of executions beside a plain Map, on seeded histories.
import { expect, it } from "vitest";
import { Random } from "../scenarios/fake-shell.js";
import { ExecutionMap } from "./execution-map.js";

it("behaves like a Map, in whatever order executions end", () => {
  for (let seed = 1; seed <= 50; seed++) {
    const random = new Random(seed);
    const steps = Array.from({ length: 150 }, () => 3 - random.below(4 + (seed % 10)));
    const [ours, plain] = [new ExecutionMap<object>(), new Map<number, object>()];
    let id = 0;
    for (const step of steps) {
      id += Math.max(0, step);
      for (const map of [ours, plain]) step > 0 ? map.set(id, { id }) : map.delete(id + step);
      const values = [...plain.values()];
      expect([ours.size, ours.first, ours.values()]).toEqual([plain.size, values[0], values]);
    }
    for (let one = 0; one <= id + 1; one++) expect(ours.get(one)).toEqual(plain.get(one));
  }
});

it("rejects an id that is out of order", () => {
  const map = new ExecutionMap();
  map.set(2, {});
  expect(() => map.set(1, {})).toThrow(/numbered as they come/);
});
