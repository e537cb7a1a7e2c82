// The text of a dump is JSON, has a line for each entry of a section, and is made in pieces.
import { LongValue } from "@acme/protocol";
import { expect, it } from "vitest";
import { dumpLines } from "./dump-file.js";

const keys = Array.from({ length: 2_000 }, (_, i) => `task-${i}`);

it("writes one line per entry, in chunks", async () => {
  const dump = {
    scheduler: {
      id: "Scheduler-1",
      tasks: LongValue.map(keys, (key) => [key, { key, who_has: ["a"], annotations: new Map() }]),
      transition_log: LongValue.list(keys, (key) => [key, "waiting", 2n ** 60n]),
      workers: new Map([["a", new Map([["has_what", LongValue.list(keys, (key) => key)]])]]),
    },
    workers: {},
  };
  let pauses = 0;
  let text = "";
  for await (const piece of dumpLines(dump, async () => void pauses++)) text += piece;
  expect(JSON.parse(text)).toEqual({
    scheduler: {
      id: "Scheduler-1",
      tasks: Object.fromEntries(keys.map((key) => [key, { key, who_has: ["a"], annotations: {} }])),
      transition_log: keys.map((key) => [key, "waiting", 2 ** 60]),
      workers: { a: { has_what: keys } },
    },
    workers: {},
  });
  expect(text).toContain('\n   "task-7": {"key":"task-7","who_has":["a"],"annotations":{}},\n');
  expect(pauses).toBeGreaterThan(1);
});
