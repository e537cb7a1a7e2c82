// Goal: a relation behaves like a Set whatever its size. Method: random edits of both.
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  copyItems,
  firstItem,
  has,
  type Relation,
  sampleFrom,
  sizeOf,
  withItem,
  withoutItem,
} from "./collections.js";

describe("relations", () => {
  it("behave like sets", () => {
    const items = Array.from({ length: 40 }, (_, id) => ({ id }));
    const edit = fc.record({ add: fc.boolean(), at: fc.nat(39) });
    fc.assert(
      fc.property(fc.array(edit, { maxLength: 200 }), (edits) => {
        let relation: Relation<{ id: number }> = null;
        const model = new Set<{ id: number }>();
        for (const { add, at } of edits) {
          const item = items[at] as { id: number };
          relation = add ? withItem(relation, item) : withoutItem(relation, item);
          if (add) model.add(item);
          else model.delete(item);
          expect(has(relation, item)).toBe(add);
          expect(sizeOf(relation)).toBe(model.size);
        }
        expect(new Set(copyItems(relation))).toEqual(model);
        expect(firstItem(relation) !== null).toBe(model.size > 0);
      }),
    );
  });

  it("return consecutive items from any starting index", () => {
    const items = Array.from({ length: 20 }, (_, id) => ({ id }));
    const relationOf = (count: number) =>
      items.slice(0, count).reduce<Relation<{ id: number }>>(withItem, null);
    const idsOf = (count: number, from: number) =>
      sampleFrom(relationOf(count), from, 3).map(({ id }) => id);
    expect(idsOf(0, 5)).toEqual([]);
    expect(idsOf(1, 5)).toEqual([0]);
    expect(idsOf(3, 1)).toEqual([0, 1, 2]);
    expect(idsOf(4, 7)).toEqual([3, 0, 1]);
    expect(idsOf(20, 19)).toEqual([19, 0, 1]);
  });
});
