// `linesOfKilledCalls` turns the trails that killed calls have left in a run folder into lines of its observations.
// `trails.ts` explains them. The process that plans the run does this, since the calls' workers are gone.

import { join } from "node:path";
import {
  type AttemptLine,
  type Dependency,
  fileActivity,
  isLog,
  moveDependency,
  SeenFolders,
  statOf,
  UserFiles,
} from "@acme/changes/records";
import { namesInSync, readTextNow } from "@acme/runtime/files";
import { addTo, orElse } from "@acme/runtime/values";
import type { WatchRules } from "./session-watch.js";
import type { ProcessLine } from "./trails.js";

interface KilledRun
  extends Pick<WatchRules, "overwrites" | "cwd" | "revision" | "lookedMs" | "machine"> {
  /** Translates a path, if the project has moved since. */
  move(path: string): string;
  /** Whether a path is one of the run's results or stored modules. */
  isExcluded(path: string): boolean;
}

interface Trail {
  readonly text: string;
  readonly process: readonly ProcessLine[];
  readonly startMs: number;
  readonly endMs: number;
}

export function linesOfKilledCalls(run: KilledRun): AttemptLine[] {
  const byCall = new Map<number, Trail[]>();
  for (const name of namesInSync(run.overwrites)) {
    const [, processName, kind, id] = /^(.+)\.(call|python)-(\d+)$/.exec(name) ?? [];
    const path = join(run.overwrites, name);
    const stats = id === undefined ? undefined : statOf(path);
    if (stats === undefined) continue;
    const process = readProcess(join(run.overwrites, `${processName}.process`));
    // Python was killed while it imported the function, so the number is that of an earlier map's call.
    if (kind === "python" && process.length === 0) continue;
    const times = { startMs: stats.birthtimeMs || stats.mtimeMs, endMs: stats.mtimeMs };
    addTo(byCall, Number(id), { text: readTextNow(path) ?? "", process, ...times });
  }
  return [...byCall].flatMap(([id, trails]) => lineOf(id, trails, run) ?? []);
}

/** Skips a line that the kill has cut off. */
const readProcess = (path: string): ProcessLine[] =>
  (readTextNow(path) ?? "").split("\n").flatMap((text) => orElse(() => JSON.parse(text), []));

/** A call has several trails if it has run programs, or was killed more than once. */
function lineOf(i: number, trails: readonly Trail[], run: KilledRun): AttemptLine | undefined {
  const { cwd, revision, lookedMs, machine, move } = run;
  const inOrder = trails.toSorted((a, b) => a.startMs - b.startMs);
  const text = inOrder.flatMap((one) => one.text.split("\0").map(move)).join("\0");
  const lines = trails.flatMap((one) => one.process);
  const moved = (entries: Dependency[]) => entries.map((one) => moveDependency(one, move));
  const common = moved(lines.flatMap((one) => one.common));
  const modules = new Set(common.flatMap(([kind, path]) => (kind === "module" ? path : [])));
  const project = [cwd, ...new Set(lines.flatMap((one) => one.project).map(move))];
  const { used, loaded, outputs, gaps } = fileActivity(text, {
    userFiles: new UserFiles(project, process.env, { folder: run.overwrites, lookedMs, machine }),
    folders: new SeenFolders(),
    startMs: inOrder[0]?.startMs ?? 0,
    isExcluded: (path) => modules.has(path) || run.isExcluded(path),
  });
  if (outputs.every(([path, how]) => how === "folder" || isLog(path))) return undefined;
  return {
    ...{ state: "failed", isUnfinished: true, i, revision, cwd, common, outputs },
    t: Math.floor(Math.max(...trails.map((one) => one.endMs))),
    used: [...moved(lines.flatMap((one) => one.used)), ...used, ...loaded],
    gaps: [...new Set([...lines.flatMap((one) => one.gaps), ...gaps])],
  };
}
