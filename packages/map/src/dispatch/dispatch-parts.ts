// The constructor argument that `CallDispatcher` shares with its helpers: the map, and where its outcomes go.

import type { MapRules } from "../core/state.js";
import type { MapDefinition } from "../options/compute-options.js";
import type { RunPrinter } from "../report/run-printer.js";
import type { MapReportBuilder } from "../report/run-report.js";
import type { RunSession } from "../session/run-session.js";

export interface DispatchParts {
  readonly definition: MapDefinition;
  readonly rules: MapRules;
  readonly report: MapReportBuilder;
  readonly printer: RunPrinter;
  readonly folder: RunSession | undefined;
  /** Whether results arrive as Python pickles. */
  readonly isPickled: boolean;
  readonly onResults: (results: readonly object[]) => void;
}
