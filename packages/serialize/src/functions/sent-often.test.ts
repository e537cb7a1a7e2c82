// A function that is sent again and again is examined less, and still arrives as it is each time.
import { beforeAll, expect, test } from "vitest";
import { runFixture } from "./fixtures/run.js";

interface Printed {
  results: Record<string, { here: unknown[]; away: unknown[]; later: unknown[] }>;
  asked: Record<string, number>;
  remarks: string[];
  choice: unknown;
  generated: { made: number[]; listings: number };
}

let printed: Printed;

beforeAll(async () => {
  printed = (await runFixture("sent-often.mjs")) as unknown as Printed;
}, 60_000);

test("a function is sent with its current values, however they changed", () => {
  expect(Object.keys(printed.results)).toHaveLength(11);
  for (const [name, { here, away, later }] of Object.entries(printed.results)) {
    expect(new Set(here).size, name).toBeGreaterThan(1);
    expect(away, name).toEqual(here);
    // The saved values have what functions captured, but not their own fields.
    if (name !== "property" && name !== "renamed") expect(later, name).toEqual(here);
  }
});

test("a synchronous loop of 200 sends inspects the function only at first", () => {
  expect(Object.keys(printed.asked)).toEqual(["withHelper", "inline", "bound", "imported"]);
  for (const [name, count] of Object.entries(printed.asked)) {
    expect(count, name).toBeGreaterThan(0);
    expect(count, name).toBeLessThan(40);
  }
});

test("a later change to a module still causes a warning", () => {
  expect(printed.remarks).toEqual(["CHANGED_MODULE"]);
});

test("a later change of serialization options applies immediately", () => {
  expect(printed.choice).toEqual({ byValue: 2, hasText: true });
});

test("V8 need not list all scripts for each generated function", () => {
  expect(printed.generated.made).toEqual(Array.from({ length: 1200 }, (_, i) => i));
  expect(printed.generated.listings).toBe(0);
});
