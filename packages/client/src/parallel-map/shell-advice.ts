// Renames the options in our own messages for somebody who typed `acme map`. Many of these messages
// are made on workers or in other packages, which do not know who started the map.
import { isAcmeError } from "@acme/protocol";
import type { ComputeMapOptions } from "./compute-options.js";

type Reader = ComputeMapOptions["advice"];

const flags: Readonly<Record<string, string>> = {
  "(outputDir, --output-dir)": "(--output-dir)",
  '`output: "memory"`': "--output memory",
  'output: "none"': "--reads none",
  "memoryLimit or memPerWorker": "--mem",
  "cleanupThresholdDays, or cleanup(),": "rm -r",
  "const client = await localClusterSetup()": "--local",
  "local: true": "--local",
  "with needs": "with --needs",
  cleanupPayload: "--cleanup-payload",
  exitCodes: "--exit-codes",
  "gracePeriodMs (--grace-period)": "--grace-period",
  gracePeriodMs: "--grace-period",
  memPerWorker: "--mem",
  nWorkers: "--workers",
  outputDir: "--output-dir",
  resultDims: "--result-dims",
  resultDtype: "--result-dtype",
  resultShape: "--result-shape",
  setupTimeout: "--setup-timeout",
  timeLimitMs: "--time-limit",
};

const names = Object.keys(flags).map((name) => name.replaceAll(/[()]/g, "\\$&"));

// Only whole words: a path or a program's argument may contain such a name.
const anyName = new RegExp(`(?<=^|\\s)(?:${names.join("|")})(?=$|[\\s,;:)]|\\.(?:\\s|$))`, "g");

/** One line of ours, with the options as its reader would give them. */
export const forReader = (text: string, reader: Reader): string =>
  reader === "shell" ? text.replaceAll(anyName, (name) => flags[name] ?? name) : text;

/** Changes the first line of an error of ours; further lines are what the user's code printed. */
export function adviseReader<T>(error: T, reader: Reader): T {
  if (reader !== "shell" || !(error instanceof Error)) return error;
  const { code } = error as { code?: unknown };
  // Errors that come back from workers have kept their code, but not their class.
  if (!isAcmeError(error) && !/^(?:COMMAND|RESULT|CALL)_/.test(String(code))) return error;
  const value = error.message.replace(/^.*/, (line) => forReader(line, reader));
  return Object.defineProperty(error, "message", { value, configurable: true, writable: true });
}
