// Which JavaScript calls count as having advanced a copy of a random generator.
import { expect, it } from "vitest";
import { watchGenerators } from "./copied-generators.js";

function statesOf(fn: (x: number) => unknown, job = { fn }) {
  const end = watchGenerators(job, []);
  fn(7);
  return end?.();
}

class Engine {
  state = 42;
  next() {
    this.state = (this.state * 48271) % 2147483647;
    return this.state;
  }
  seed(value: number) {
    this.state = value;
  }
}

function mulberry(start: number) {
  let state = start;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    return Math.imul(state ^ (state >>> 15), state | 1) >>> 0;
  };
}

const wrapped = (engine: Engine) => () => engine.next();

it.each([
  ["a closure", () => mulberry(1)],
  ["an object", () => wrapped(new Engine())],
  ["a bound method", () => Engine.prototype.next.bind(new Engine())],
])("copies of a generator in %s report the same state, once", (_, make) => {
  const using = (random: () => number) => (x: number) => x + random();
  const [first, second] = [using(make()), using(make())];
  const job = { fn: first };
  const states = statesOf(first, job);
  expect(Object.keys(states ?? {})).toEqual([expect.stringMatching(/^random/)]);
  expect(statesOf(second)).toEqual(states);
  expect(statesOf(first, job)).toBeUndefined();
});

it("reports neither a seeded or unused generator, nor a cache or a counter", () => {
  const [engine, unused] = [new Engine(), mulberry(1)];
  let cached: number | undefined;
  let count = 0;
  const table = () => {
    count += 1;
    cached ??= Math.imul(3, 100_000) >>> 0;
    return cached;
  };
  const seeding = (x: number) => [engine.seed(x), engine.next()];
  expect(statesOf(seeding)).toBeUndefined();
  expect(statesOf((x) => mulberry(x)())).toBeUndefined();
  expect(statesOf((x) => x < 0 && unused())).toBeUndefined();
  expect([statesOf((x) => x + table()), statesOf((x) => x - table())]).toEqual([
    undefined,
    undefined,
  ]);
  expect(count).toBe(2);
});
