// A "growing" map gets its calls one by one while it runs, so its inputs are not known in advance. This file appends
// those calls to `.acme/submitted.ndjson`, and reads them back. A call is found by its key, so a later session may
// submit the same calls in any order.
import { closeSync, fdatasyncSync, openSync, writeFileSync } from "node:fs";
import type { SubmittedVariables } from "@acme/protocol";
import { readTextNow } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { type TakenEntries, toEntry } from "../inputs/given-arguments.js";
import { decodeLabel } from "../inputs/labels.js";
import { storageLimits } from "../limits.js";
import type { RunPaths } from "./run-paths.js";

export interface SubmittedLine {
  /** The call's position, which is also its number. */
  readonly i: number;
  readonly key: string;
  /** How its arguments are shown, by name. */
  readonly labels: Readonly<Record<string, unknown>>;
  readonly variables?: SubmittedVariables | undefined;
}

/** Skips a line that a crash has cut short. Its call was never sent. */
export function* readSubmitted({ submitted }: RunPaths): Generator<SubmittedLine> {
  for (const text of (readTextNow(submitted) ?? "").split("\n")) {
    const line = orElse(() => (text ? (JSON.parse(text) as SubmittedLine) : undefined), undefined);
    if (line && Number.isSafeInteger(line.i) && line.i < storageLimits.callsOnDisk) yield line;
  }
}

/** The number of positions that have been given out. */
export function countSubmitted(paths: RunPaths): number {
  let count = 0;
  for (const { i } of readSubmitted(paths)) count = Math.max(count, i + 1);
  return count;
}

/**
 * Call this before sending the calls, so that no result can come to stand for another call.
 *
 * @throws errors of the file system
 */
export function appendSubmitted(
  { submitted }: RunPaths,
  lines: readonly SubmittedLine[],
  { syncs }: { readonly syncs: boolean },
): void {
  const file = openSync(submitted, "a");
  try {
    // Start with a newline, in case a full disk has left a partial line.
    writeFileSync(file, `\n${lines.map((line) => JSON.stringify(line)).join("\n")}`);
    if (syncs) fdatasyncSync(file);
  } finally {
    closeSync(file);
  }
}

/** The calls' arguments and the variables that differ, for display. Undefined if no call is listed. */
export function submittedArguments(paths: RunPaths): TakenEntries | undefined {
  const columns = new Map<string, TakenEntries["entries"][number]>();
  const lines = [...readSubmitted(paths)];
  const first = {};
  for (const { variables } of lines) Object.assign(first, variables?.first);
  for (const line of lines) {
    const { i, variables } = line;
    const own = Object.entries({ ...first, ...variables?.values }).filter(
      ([name]) => !(Object.hasOwn(line.labels, name) || variables?.lacking?.includes(name)),
    );
    const labels = { ...line.labels, ...Object.fromEntries(own) };
    for (const [name, label] of i < storageLimits.inputsTaken ? Object.entries(labels) : []) {
      const column = columns.get(name) ?? [];
      column[i] = toEntry(decodeLabel(label));
      columns.set(name, column);
    }
  }
  const names = Array.from(columns.keys(), (name) => name.replaceAll(/[\s/.]/g, "_"));
  return lines.length > 0 ? { names, entries: [...columns.values()], areLabels: true } : undefined;
}
