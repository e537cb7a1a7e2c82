// What people read first says what the records say.
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { headlines } from "./headlines.js";

const read = (path: string) => readFileSync(new URL(path, import.meta.url), "utf8");
const record = (name: string) => JSON.parse(read(`../results/${name}.json`));

it("the page has the figures of the records", () => {
  const made = headlines({
    bench: record("bench"),
    newest: record("bench-newest"),
    overheads: record("python-overheads"),
    programs: record("python-programs"),
  });
  expect(made).toMatch(/^\| Node .* tasks\/s .*×/m);
  expect(made).toMatch(/^\| Python .*×/m);
  expect(read("../../docs/benchmarks.md")).toContain(made);
});
