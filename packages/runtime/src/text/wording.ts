// Messages that name options. A program and the command `acme map` spell those differently, and code on
// a worker does not know which of the two has started the map: so a message is a function of the spelling.

/** Whom a message is for; default: the author of a program. */
export type Reader = "program" | "shell" | undefined;

/** Spells an option for one reader. `flag` is for what the table below does not have. */
export type Spelling = (option: string, flag?: string) => string;

/**
 * A message, which may depend on its reader.
 *
 * @example
 * ```ts
 * const text: Wording = (spell) => `give a higher ${spell("timeLimitMs")}`;
 * text(spellingFor("shell")); // "give a higher --time-limit"
 * ```
 */
export type Wording = string | ((spell: Spelling) => string);

const flags: Readonly<Record<string, string>> = {
  account: "--account",
  batchSystem: "--batch-system",
  allocation: "--allocation",
  callsPerProcess: "--calls-per-process",
  cleanupPayload: "--cleanup-payload",
  container: "--container",
  cpusPerCall: "--cpus-per-call",
  exitCodes: "--exit-codes",
  gpusPerCall: "--gpus-per-call",
  gracePeriodMs: "--grace-period",
  ignore: "--ignore",
  jobExtra: "--job-option",
  jobOptions: "--job-option",
  local: "--local",
  maxMem: "--max-mem",
  maxWalltime: "--max-walltime",
  memPerCall: "--mem-per-call",
  memPerWorker: "--mem",
  needs: "--needs",
  nWorkers: "--workers",
  outputDir: "--output-dir",
  partition: "--partition",
  prologue: "--prologue",
  python: "--python",
  resultDims: "--result-dims",
  resultDtype: "--result-dtype",
  resultShape: "--result-shape",
  setupTimeout: "--setup-timeout",
  timeLimitMs: "--time-limit",
  walltime: "--walltime",
};

export const spellingFor =
  (reader: Reader): Spelling =>
  (option, flag = flags[option] ?? option) =>
    reader === "shell" ? flag : option;

export const worded = (wording: Wording, spell: Spelling): string =>
  typeof wording === "function" ? wording(spell) : wording;
