// Reports the end of a map to the user. `reportOutcome` prints its advice, its warnings and where its results are,
// and prints or throws its failures. `printFinalCounts` is for a map that a signal has interrupted.
import type { MapRules } from "../core/state.js";
import type { CallDispatcher } from "../dispatch/call-dispatcher.js";
import type { MapFailure } from "../errors/map-errors.js";
import type { MapDefinition } from "../options/compute-options.js";
import { debugHint, resumeHint, viewResultsHint } from "../report/advice.js";
import { createMapError } from "../report/failure-text.js";
import type { RunPrinter } from "../report/run-printer.js";
import type { MapReportBuilder } from "../report/run-report.js";
import type { RunSession } from "../session/run-session.js";
import { countEnded } from "../status/describe-run.js";

/** An error that is thrown later, such as why the container could not be finished. */
export type DeferredError = { readonly error: unknown } | undefined;

export interface RunEnding extends Pick<MapRules, "onError"> {
  readonly definition: MapDefinition;
  readonly report: MapReportBuilder;
  readonly printer: RunPrinter;
  readonly session: RunSession | undefined;
  readonly dispatcher: CallDispatcher | undefined;
}

export function showWarnings({ session, printer }: RunEnding): void {
  for (const text of session?.drainWarnings() ?? []) printer.print(text, "WARNING");
}

/** @throws MapError; the error of closing */
export async function reportOutcome(ending: RunEnding, closeError: DeferredError): Promise<void> {
  const { definition, report, printer, session, dispatcher, onError } = ending;
  const { advice } = definition.options;
  const { resourceAdvice } = dispatcher?.recorder ?? {};
  const warnedText = report.hasComputed ? await dispatcher?.recorder.warnedText() : undefined;
  if (resourceAdvice !== undefined) printer.printResourceAdvice(resourceAdvice);
  if (session !== undefined) printer.printLinksNote(session);
  showWarnings(ending);
  if (warnedText !== undefined) printer.print(warnedText, "WARNING");
  // A growing map has already passed each error to the submitter of the call.
  if (report.failed > 0 && !definition.inputs.growing) {
    const run = {
      ...report.failureSummary,
      name: definition.fn.name || "anonymous",
      resultsContainer: session?.container.path,
      isPython: advice === "python",
      failuresFile: session?.paths.failures,
      resumeHint: hintToResume(ending, onError !== "continue"),
      debugHint: (call: MapFailure) => debugHint(call, session, advice),
    };
    if (onError !== "continue") throw createMapError(run);
    printer.printFailures(run);
  }
  if (closeError !== undefined) throw closeError.error;
  if (session !== undefined) printer.results(session, advice);
}

/** @param withReport - whether to add how to view the report, because no later message will */
function hintToResume({ session, definition }: RunEnding, withReport = false): string {
  if (session === undefined) return "";
  const run = [session.paths.folder, definition.options.advice, session.nameInFolder] as const;
  return resumeHint(...run) + (withReport ? `\n${viewResultsHint(...run)}` : "");
}

/**
 * Prints the final counts after an interrupt. They are read from the folder, since calls may finish during
 * cancellation.
 */
export async function printFinalCounts(ending: RunEnding): Promise<void> {
  const { folder, name } = ending.session?.paths ?? {};
  const endedCounts = folder && name ? await countEnded(folder, name) : undefined;
  // A run that had not begun has been removed, so it cannot be resumed.
  const hint = endedCounts === undefined ? "" : hintToResume(ending);
  ending.printer.printFinalCounts(endedCounts ?? ending.report, hint);
}
