// Collects the limits of maps into the public `mapLimits`. Each limit is defined near the code that uses
// it.

import { callLimits } from "@acme/calls";
import { storageLimits } from "@acme/runs/limits";
import { dispatchLimits } from "./dispatch/limits.js";
import { inputLimits } from "./inputs/limits.js";
import { optionLimits } from "./options/limits.js";
import { messageLimits } from "./report/limits.js";

export const mapLimits = Object.freeze({
  ...storageLimits,
  ...inputLimits,
  ...optionLimits,
  ...messageLimits,
  ...dispatchLimits,
  ...callLimits,
  /** @deprecated Use `failuresShown`. */
  failuresTold: storageLimits.failuresShown,
  /** @deprecated Use `fileNamesShown`. */
  fallbacksTold: storageLimits.fileNamesShown,
  /** @deprecated Use `inlineElements`. */
  elementsTold: storageLimits.inlineElements,
  /** @deprecated Use `runFolderWarning`. */
  runFoldersTold: storageLimits.runFolderWarning,
  /** @deprecated Use `indexesShown`. */
  indexesTold: messageLimits.indexesShown,
  /** @deprecated Use `sharedWarningBytes`. */
  sharedToldBytes: dispatchLimits.sharedWarningBytes,
});
