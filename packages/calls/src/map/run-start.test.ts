// A call whose result a new coordinator has missed is reported as its starts have computed it.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { makeSubfolder } from "@acme/runtime/files";
import { expect, onTestFinished, test } from "vitest";
import { startsFolder } from "../starts/start-files.js";
import type { CallJob } from "./call-job.js";
import { runTaskCalls } from "./make-calls.js";
import { runAsStart } from "./run-start.js";

test("a missed result has the time of its series, and the place of its last start", async () => {
  const records = mkdtempSync(join(tmpdir(), "acme-starts-"));
  onTestFinished(() => rmSync(records, { recursive: true }));
  makeSubfolder(startsFolder(records));
  const starts = [
    { revision: 0, host: "n0", end: "finished" },
    { revision: 1, host: "n1", end: "stopped" },
    { revision: 1, host: "n2", job: "42", end: "finished", result: "stored" },
  ];
  for (const [at, start] of starts.entries()) {
    const text = `${(at + 1) * 60_000}\n${JSON.stringify({ ...start, startMs: at * 60_000 })}\n`;
    writeFileSync(join(startsFolder(records), `7.${at + 1}`), text);
  }
  const watch = { folder: join(records, ".observed"), revision: 1, lookedMs: 0 };
  const sent = { attempt: 1, rows: [[7]] } as const;
  const report = await runAsStart({ watch, context: {} } as CallJob, sent, (_, missed) =>
    runTaskCalls({ calls: [] } as unknown as CallJob, sent, [], {
      find: () => missed,
      put: String,
    }),
  );
  expect(report).toMatchObject({
    values: ["stored"],
    durationsMs: [120_000],
    usages: [null],
    where: { host: "n2", jobId: "42" },
  });
});
