// Prints warnings while a map runs: a call was killed, a call is retried in a larger job, or no worker can run the
// calls. Each kind of kill and each job size is reported only once per session.
import { isOutOfMemory } from "@acme/calls";
import { taskIdAt } from "@acme/changes";
import { callName, formatWalltime, sizeText, spellingFor } from "@acme/runtime/text";
import type { JobSize } from "../core/state.js";
import { type CallKilledError, getErrorCode, type MapFailure } from "../errors/map-errors.js";
import type { MapDefinition } from "../options/compute-options.js";
import { memorySetting } from "../options/per-call-options.js";
import { scriptArrayIndices } from "../report/call-names.js";
import type { RunPrinter } from "../report/run-printer.js";
import type { RunSession } from "../session/run-session.js";
import type { DispatchParts } from "./dispatch-parts.js";

export class CallWarnings {
  /** The kinds of warnings that have been given, such as the limits at which calls were killed. */
  readonly #warnedKinds = new Set<string>();
  readonly #definition: MapDefinition;
  readonly #printer: RunPrinter;
  readonly #folder: RunSession | undefined;
  readonly #hasOwnJobs: () => boolean;

  constructor({ definition, printer, folder }: DispatchParts, hasOwnJobs: () => boolean) {
    this.#definition = definition;
    this.#printer = printer;
    this.#folder = folder;
    this.#hasOwnJobs = hasOwnJobs;
  }

  ofMissingLanguage(language: string | null): void {
    const worker = language === null ? "worker" : `${language} worker`;
    const optionText = spellingFor(this.#definition.options.advice)(
      "python: true",
      "--python python3",
    );
    const pythonHint =
      language === "Python" ? `; with ${optionText} acme's own workers run them` : "";
    const text = `there is no ${worker} yet: the calls wait for the first one${pythonHint}`;
    this.#printer.print(text, "WARNING");
  }

  ofLargerJob(index: number, { memoryBytes, walltimeS }: JobSize): void {
    const sizes = [memoryBytes && sizeText(memoryBytes), walltimeS && formatWalltime(walltimeS)];
    const job = `a job with ${sizes.filter(Boolean).join(" and ")}`;
    this.#warnOnce(job, index, `was killed at a limit, and runs again in ${job}`);
  }

  ofCrowdedOut(index: number): void {
    const text = "was killed because memory ran out, and runs again with fewer calls beside it";
    this.#warnOnce("crowded out", index, text);
  }

  #warnOnce(kind: string, index: number, text: string): void {
    if (this.#warnedKinds.has(kind)) return;
    this.#warnedKinds.add(kind);
    const taskId = this.#folder ? taskIdAt(this.#folder.calls, index) : index;
    const isPython = this.#definition.options.advice === "python";
    const call = { index, taskId, arrayIndex: scriptArrayIndices(this.#definition)?.[index] };
    this.#printer.print(`${callName(call, isPython)} ${text}`, "WARNING");
  }

  /**
   * Warns immediately about a killed call, since the user may want to stop a run in which every call would
   * be killed.
   */
  ofKill({ index, error }: MapFailure): void {
    if (getErrorCode(error) === "CALL_KILLED") {
      this.#warnOnce((error as CallKilledError).limit, index, `failed: ${error.message}`);
    } else if (isOutOfMemory(error)) {
      const spell = spellingFor(this.#definition.options.advice);
      const maxMemHint = this.#hasOwnJobs() ? `, or ${spell("maxMem")} for such calls alone` : "";
      const setting = memorySetting(this.#definition.inputs, index, spell);
      const text = `was killed, probably out of memory: raise ${setting}${maxMemHint}`;
      this.#warnOnce("memory", index, text);
    }
  }
}
