// With the `checkpoints` option, a call that outlasts its job is started again in another. This file polls the
// records of those starts while a map runs, and prints a progress line for each restart.
import {
  type CallStarts,
  continuedCalls,
  laterStarts,
  startLimits,
  startsFolder,
} from "@acme/calls";
import type { CallList } from "@acme/changes";
import type { RunPaths } from "@acme/runs";
import { formatClock } from "@acme/runtime/text";
import { orElse } from "@acme/runtime/values";
import type { MapDefinition } from "../options/compute-options.js";
import { makeCallsFormatter, scriptArrayIndices } from "./call-names.js";
import type { RunPrinter } from "./run-printer.js";

/** Prints a line for each call that starts again. Returns the function that stops this. */
export function watchStarts(
  definition: MapDefinition,
  run: { readonly paths: RunPaths; readonly calls: CallList } | undefined,
  printer: RunPrinter,
): (() => void) | undefined {
  if (run === undefined || !definition.options.checkpoints) return undefined;
  const folder = startsFolder(run.paths.records);
  const nameCalls = makeCallsFormatter(
    scriptArrayIndices(definition),
    run.calls,
    definition.options.advice,
  );
  const onStart = ({ taskId, starts, ms }: CallStarts) => {
    const time = formatClock(Math.round(ms / 1_000));
    printer.print(`${nameCalls([taskId])} has had ${starts} starts, ${time} so far`);
  };
  let known = new Set(laterStarts(folder));
  const poll = () => {
    const names = laterStarts(folder);
    const added = names.filter((name) => !known.has(name));
    known = new Set(names);
    for (const call of orElse(() => continuedCalls(folder, added), [])) onStart(call);
  };
  const timer = setInterval(poll, startLimits.pollMs).unref();
  return () => {
    clearInterval(timer);
    poll();
  };
}
