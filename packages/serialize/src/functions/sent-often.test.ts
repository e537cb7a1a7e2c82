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

test("it has the values of the moment, however they were changed", () => {
  expect(Object.keys(printed.results)).toHaveLength(11);
  for (const [name, { here, away, later }] of Object.entries(printed.results)) {
    expect(new Set(here).size, name).toBeGreaterThan(1);
    expect(away, name).toEqual(here);
    // A snapshot has what functions captured, but not their own fields.
    if (name !== "property" && name !== "renamed") expect(later, name).toEqual(here);
  }
});

test("a loop of 200 that never waits asks V8 only at first", () => {
  expect(Object.keys(printed.asked)).toEqual(["withHelper", "inline", "bound", "imported"]);
  for (const [name, count] of Object.entries(printed.asked)) {
    expect(count, name).toBeGreaterThan(0);
    expect(count, name).toBeLessThan(40);
  }
});

test("a module that the program changes later is still remarked on", () => {
  expect(printed.remarks).toEqual(["CHANGED_MODULE"]);
});

test("what is said later about how it travels counts at once", () => {
  expect(printed.choice).toEqual({ byValue: 2, hasText: true });
});

test("V8 need not list all scripts for each function that is made from a text", () => {
  expect(printed.generated.made).toEqual(Array.from({ length: 1200 }, (_, i) => i));
  expect(printed.generated.listings).toBe(0);
});
