// Warns the user when a script of a running command is edited, and stops the run if the edit is not undone.
// The calls check the scripts independently and wait on their workers.
import { resolve } from "node:path";
import { readDeclared, ScriptWatch, type SubmittedScripts, scriptLimits } from "@acme/calls";
import { displayPath } from "@acme/changes";
import { ArgumentError } from "@acme/protocol";
import { commandSpec } from "../command/command.js";
import type { MapDefinition } from "../options/compute-options.js";
import type { SessionFiles } from "../session/session-files.js";

/**
 * Returns the scripts to watch, or undefined if there are none.
 *
 * @throws ArgumentError
 */
export function submittedScripts(
  { fn, options, isHere, cwd = process.cwd() }: MapDefinition,
  { record }: Pick<SessionFiles, "record">,
): SubmittedScripts | undefined {
  const { scripts = [], lookedMs = 0 } = record.watched ?? {};
  const makes = [readDeclared(options), commandSpec(fn)?.files].flatMap((one) => one?.makes ?? []);
  const outputs = new Set(makes.map((template) => resolve(cwd, template.join(""))));
  const files = scripts.filter(([path]) => !outputs.has(path));
  return isHere || files.length === 0 ? undefined : { files, cwd, lookedMs, waitMs: editWaitMs() };
}

function editWaitMs(): number {
  const text = process.env.ACME_EDIT_WAIT_SECONDS;
  if (!text) return scriptLimits.waitMs;
  if (Number(text) >= 0) return Number(text) * 1_000;
  throw new ArgumentError(`ACME_EDIT_WAIT_SECONDS is a number of seconds, not "${text}"`);
}

interface EditListener {
  /** Called with the reason when calls start to wait, and with undefined when they continue. */
  onWaiting(text: string | undefined): void;
  /** Called when the edit to this script was not undone in time. */
  onTimeout(path: string): void;
}

/** Polls the scripts for edits. Returns a function that stops polling. */
export function watchEdits(submitted: SubmittedScripts, listener: EditListener): () => void {
  const watch = new ScriptWatch(submitted);
  let sinceMs: number | undefined;
  const timer = setInterval(() => {
    const path = watch.edited();
    if (path === undefined) {
      if (sinceMs !== undefined) listener.onWaiting(undefined);
      sinceMs = undefined;
    } else if (sinceMs === undefined) {
      sinceMs = performance.now();
      listener.onWaiting(waitingText(displayPath(path, submitted.cwd), submitted.waitMs));
    } else if (performance.now() - sinceMs >= submitted.waitMs) listener.onTimeout(path);
  }, scriptLimits.scriptCheckMs).unref();
  return () => clearInterval(timer);
}

function waitingText(path: string, ms: number): string {
  const time = ms >= 120_000 ? `${Math.round(ms / 60_000)} minutes` : `${ms / 1_000} s`;
  return (
    `${path} was edited after the run was submitted, so calls wait: undo the edit to let them go on, ` +
    `or the run stops in ${time}`
  );
}
