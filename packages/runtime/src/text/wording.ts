// Supports messages that mention options. The JavaScript API, `acme map` and Python spell options
// differently, and a worker does not know which of them started the map, so such a message is a function of
// the spelling.

/** The interface that the message's reader uses. The default is `"program"`, the JavaScript API. */
export type Reader = "program" | "shell" | "python" | undefined;

/** Spells an option for one reader. Pass `flag` and `python` for options missing from the tables below. */
export type Spelling = (option: string, flag?: string, python?: string) => string;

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

/** Python keywords that are not simply the flag with underscores. */
const keywords: Readonly<Record<string, string>> = {
  "--accept-new-code": "accept_new_code=True",
  "--allocation": "allocation=True",
  "--container linked": 'container="linked"',
  "--coordinator-option": "coordinator_options",
  "--dry-run": "plan()",
  "--job-option": "job_options",
  "--local": "local=True",
  "--mem": "mem_per_worker",
  "--output memory": "write_worker_results=False",
  "--pack": "pack=True",
  "--update": "update=True",
  "--workers": "n_workers",
};

function inPython(flag: string): string {
  if (Object.hasOwn(keywords, flag)) return keywords[flag] as string;
  const [, name, value] = /^--([a-z-]+)(?: (\S+))?$/.exec(flag) ?? [];
  if (name !== undefined) {
    const keyword = name.replaceAll("-", "_");
    if (value === undefined) return keyword;
    return `${keyword}=${/^\d+$/.test(value) ? value : JSON.stringify(value)}`;
  }
  return /^\w+$/.test(flag) ? flag.replaceAll(/[A-Z]/g, (one) => `_${one.toLowerCase()}`) : flag;
}

export const spellingFor =
  (reader: Reader): Spelling =>
  (option, flag = flags[option] ?? option, python = undefined) => {
    if (reader === "python") return python ?? inPython(flag);
    return reader === "shell" ? flag : option;
  };

export const worded = (wording: Wording, spell: Spelling): string =>
  typeof wording === "function" ? wording(spell) : wording;
