// Collects the limits of maps for other packages. Each limit is defined near the code that uses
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
});
