// Arrow functions of many shapes are asked for their `this`, and must not have done anything then.
import { expect, it } from "vitest";
import { lexicalThis } from "./inspector.js";
import { type FunctionNode, parseFunctionText } from "./syntax.js";

type Shape = (...args: never[]) => unknown;

class Counter {
  count = 0;
  increment = () => this.count++;

  /** All of them count, wherever they begin. */
  shapes(): Record<string, Shape> {
    const add = (): number => ++this.count;
    return {
      expression: () => this.count++,
      itself: () => this,
      sum: () => add() + this.count,
      method: () => this.shapes() && add(),
      assigned: () => (this.count = 5),
      template: () => `${this.count++}`,
      deleted: () => delete (this as Partial<this>).count,
      block: () => {
        this.count++;
      },
      statements: () => {
        const before = add();
        return this.count - before;
      },
      looping: () => {
        for (;;) this.count++;
      },
      trying: () => {
        try {
          this.count++;
        } finally {
          add();
        }
      },
      throwing: () => {
        throw this.count++;
      },
      asynchronous: async () => this.count++,
      waiting: async () => {
        add();
        await this.count;
      },
      default: (x = add()) => this.count + x,
      onlyDefault: (x = this.count++) => x,
      rest: (...numbers: number[]) => {
        for (const x of numbers) this.count += x;
      },
      pattern: ({ a: { b = add() }, c: [d, e = add()] }: { a: { b?: number }; c: number[] }) =>
        this.count + b + (d ?? e),
      defaultPattern: ({ a = add() }: { a?: number } = { a: add() }) => this.count + a,
      iterated: ([first, ...others]: number[]) => {
        this.count += first ?? others.length;
      },
      nested: () => () => this.count++,
      called: () => {
        return later(this.count);
        function later(x: number) {
          return x + add();
        }
      },
    };
  }
}

const nodeOf = (fn: Shape) => parseFunctionText(fn.toString())?.node as FunctionNode;

it.each(Object.keys(new Counter().shapes()))("finds `this` in %s without running it", (name) => {
  const counter = new Counter();
  const shape = counter.shapes()[name]!;
  expect(lexicalThis(shape, nodeOf(shape))).toEqual({ self: counter });
  expect(counter.count).toBe(0);
  expect(lexicalThis(shape, nodeOf(shape))?.self).toBe(counter);
});

it("distinguishes the fields of a hundred instances", () => {
  const counters = Array.from({ length: 100 }, () => new Counter());
  const found = counters.map(({ increment }) => lexicalThis(increment, nodeOf(increment))?.self);
  expect(found.every((self, i) => self === counters[i])).toBe(true);
  expect(counters.every(({ count }) => count === 0)).toBe(true);
});

it("skips functions that would run code before the first breakpoint", () => {
  const counter = new Counter();
  const make = new Function("return ({ [this.count++]: x }) => x");
  const shape = make.call(counter) as Shape;
  expect(lexicalThis(shape, nodeOf(shape))).toBeUndefined();
  expect(counter.count).toBe(0);
});

it("leaves the program running normally", async () => {
  const { increment, ...rest } = new Counter();
  expect(lexicalThis(increment, nodeOf(increment))?.self).toMatchObject(rest);
  expect(increment()).toBe(0);
  await new Promise((resolve) => setImmediate(resolve));
  expect(increment()).toBe(1);
});
