// What a worker records of calls that use more paths than their share.
import { mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { AttemptLine } from "@acme/changes/records";
import { expect, onTestFinished, test } from "vitest";
import { observerLimits } from "../limits.js";
import { TaskWatch } from "./call-watch.js";

/** Returns the line of a Python call that has tested for so many files. Its share is two. */
function lineAfterTests(count: number): AttemptLine {
  const cwd = realpathSync(mkdtempSync(join(tmpdir(), "acme-call-watch-")));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const folder = join(cwd, "observed");
  const watch = new TaskWatch(
    {
      ...{ folder, cwd, revision: 0, lookedMs: Date.now(), entriesPerCall: 2 },
      ...{
        syncs: false,
        replaces: false,
        preloads: true,
        sources: new Map(),
        searchedScripts: new Set(),
        variables: new Map(),
      },
      ...{ overwrites: join(cwd, "overwrites"), ignored: [] },
      ...{ results: [], shared: [], staleOutputs: [], lostVariables: [] },
      ...{ machine: undefined, searchPath: undefined, command: undefined, declared: undefined },
    },
    { isJavaScript: false },
  );
  const call = watch.begin(0, { inputs: [], facts: {} as never }, []);
  call.start();
  const text = Array.from({ length: count }, (_, at) => `N\0${cwd}/${at}\0\0`).join("");
  const records = { text, env: {}, startMs: Date.now() };
  call.observe({}, { isImport: false, records, modules: [], wroteNothing: false });
  call.succeed(1);
  void watch.flush();
  const [name = ""] = readdirSync(folder);
  return JSON.parse(readFileSync(join(folder, name), "utf8").replaceAll(`${cwd}/`, ""));
}

const absent = (...names: string[]) => names.map((name) => ["path", name, "absent"]);

test("a call that exceeds its share draws on the thread's reserve", () => {
  const { used, gaps } = lineAfterTests(3);
  expect({ used, gaps }).toEqual({ used: absent("0", "1", "2"), gaps: undefined });
});

test("a call that exceeds the reserve keeps its share, and has a gap", () => {
  const { used, gaps } = lineAfterTests(observerLimits.spareEntries + 3);
  expect({ used, gaps }).toEqual({ used: absent("0", "1"), gaps: ["a call used too many files"] });
});
