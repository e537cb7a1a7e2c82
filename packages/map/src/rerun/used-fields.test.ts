// Which fields of its arguments a command can see.
import { readTemplate } from "@acme/calls";
import { expect, test } from "vitest";
import { usedPartFor } from "./used-fields.js";

const row = { sample: "s01", "Age (years)": "30", notes: "fine" };

test.each([
  ["{sample} {seed}", [row], [{ sample: "s01" }]],
  ["{Age_years} {sample.stem}", [row], [{ sample: "s01", "Age (years)": "30" }]],
  ["{sample} {0}", [row], [row]],
  ["{1.notes}", [row, row, 7], [{}, { notes: "fine" }, 7]],
  ["{sheet.sample}", [{ sheet: row, rate: 2 }], [{ sheet: { sample: "s01" } }]],
  ["{sheet.sample} {sheet}", [{ sheet: row }], [{ sheet: row }]],
  ["{seed}", [{ seed: 5, notes: "" }], [{ seed: 5 }]],
])("%s", (line, args, used) => {
  expect(args.map(usedPartFor(line.split(" ").map(readTemplate)))).toEqual(used);
});
