// Long values arrive as lists and maps whether or not they were encoded in advance, and encoding in
// advance yields regularly.
import { describe, expect, it } from "vitest";
import { wireLimits } from "../limits.js";
import { Serialized } from "./payloads.js";
import { LongValue } from "./special-values.js";
import { decodeMessage, encodeMessage, packAhead } from "./wire-codec.js";

/** @returns how often it gave way */
const writeAhead = (message: unknown): number => [...packAhead(message)].length;
const numbers = (length: number) => Array.from({ length }, (_, i) => i);
const sent = (message: object) => decodeMessage(encodeMessage(message));

const message = (length: number) => ({
  id: "s",
  parts: {
    squares: LongValue.list(numbers(length), (n) => n * n),
    byName: LongValue.map(numbers(length), (n) => [`n${n}`, { n, odd: n % 2 === 1 }]),
    nested: LongValue.list(numbers(2), () => LongValue.list(numbers(length), (n) => n)),
  },
});

describe("long values", () => {
  it.each([0, 1, 15, 16, 63, 64, 65, 70_000])("encode like ordinary values: %i parts", (length) => {
    const all = numbers(length);
    const plain = {
      id: "s",
      parts: {
        squares: all.map((n) => n * n),
        byName: new Map(all.map((n) => [`n${n}`, { n, odd: n % 2 === 1 }])),
        nested: [all, all],
      },
    };
    const ahead = message(length);
    writeAhead(ahead);
    const atOnce = message(length);
    for (const one of [ahead, atOnce, atOnce]) {
      expect(Buffer.compare(encodeMessage(one)[0]!, encodeMessage(plain)[0]!)).toBe(0);
    }
  });

  it("count towards the message limits, even if encoded in advance", () => {
    const half = wireLimits.containersPerDocument / 2;
    const long = () => LongValue.list(Array.from({ length: half / 64 }), () => lists);
    const lists = Array.from({ length: 64 }, () => []);
    const tooMany = [long(), long()];
    writeAhead(tooMany);
    expect(() => encodeMessage(tooMany)).toThrow(/containersPerDocument/);
  });

  it("can be lazy pairs, where the last value of a key wins", () => {
    const made: number[] = [];
    const pairs = function* (): Iterable<[string, number]> {
      for (const n of numbers(1_000)) {
        made.push(n);
        yield [`n${n % 999}`, n];
      }
    };
    const long = LongValue.pairs(1_000, pairs());
    packAhead(long).next();
    expect(made.length).toBeLessThan(100);
    const map = sent(long) as Map<string, number>;
    expect([map.size, map.get("n0"), map.get("n998")]).toEqual([999, 999, 998]);
  });

  it("can contain payloads, whose frames are added to the message", () => {
    const payload = Serialized.acme([new Uint8Array([7])]);
    const long = LongValue.list(numbers(200), (n) => (n === 150 ? payload : n));
    writeAhead(long);
    const list = sent(long) as unknown[];
    expect(list).toHaveLength(200);
    expect((list[150] as Serialized).frames).toEqual(payload.frames);
  });

  it("are encoded incrementally as they were at the start", () => {
    const items = numbers(1_000);
    let pauses = 0;
    const long = LongValue.list(items, (n) => [n, pauses]);
    for (const _ of packAhead({ long })) {
      pauses += 1;
      items.length = 0;
    }
    expect(pauses).toBeGreaterThan(10);
    const list = (sent({ long }) as Map<string, [number, number][]>).get("long");
    expect(list).toHaveLength(1_000);
    expect(list?.at(-1)?.[1]).toBeGreaterThan(10);
  });
});
