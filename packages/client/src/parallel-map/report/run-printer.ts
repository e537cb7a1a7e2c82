// What a run prints while it goes on, and writes into its log file. Everything goes to standard error;
// the program's own output stays its own.

import { join } from "node:path";
import { inspect } from "node:util";
import { dashboardLines } from "@acme/credentials/dashboard-link";
import { type ContainerFields, firstOf, type LinkReason, type RunPaths } from "@acme/runs";
import { storageLimits } from "@acme/runs/limits";
import { standardError } from "@acme/runtime";
import { counted, type Reader } from "@acme/runtime/text";
import { InterruptedError } from "../../errors.js";
import type { Session } from "../../shell/session.js";
import type { Inputs } from "../inputs/inputs.js";
import { existingText, howToSee, inputsText, linksText } from "./advice.js";
import { type FailedRun, failureText } from "./failure-text.js";
import type { LogFile, LogLevel } from "./log-file.js";
import { ProgressBar } from "./progress-bar.js";
import type { MapReport } from "./run-report.js";

/** How a run begins. */
interface RunStart {
  /** In words. */
  readonly where: string;
  readonly cluster?: Pick<Session, "address" | "dashboard"> | undefined;
  /** What is odd about what was asked for. */
  readonly notes: readonly string[];
  /** Results of earlier runs. */
  readonly known: number;
}

/** What there is to tell of the folder of a run that has ended. */
interface FinishedFolder {
  readonly container: {
    readonly path: string | undefined;
    readonly isPacked: boolean;
    /** Files of results that are not in the form that was asked for. */
    readonly fallbacks: readonly string[];
    /** Rows and columns of a result that may have been meant as a matrix. */
    readonly rows: readonly [number, number] | undefined;
    readonly fields: ContainerFields | undefined;
    readonly linkedBecause: LinkReason | undefined;
    readonly lacksView: boolean;
  };
  readonly paths: RunPaths;
  readonly nameInFolder: string | undefined;
}

export class RunPrinter {
  readonly #name: string;
  readonly #report: MapReport;
  readonly #prints: boolean;
  /** false: only what is odd; true: also what calls write. */
  readonly #verbose: boolean | undefined;
  readonly #reader: Reader;
  /** Of the cluster, once calls are sent to it. */
  dashboard: Session["dashboard"] | undefined;
  /** Gets everything that is said, printed or not. */
  log: LogFile | undefined;
  #bar: ProgressBar | undefined;

  /** @param how - `prints` false: it prints nothing but what a signal asks for */
  constructor(
    name: string,
    report: MapReport,
    how: {
      readonly prints: boolean;
      readonly verbose?: boolean | undefined;
      readonly reader?: Reader;
    },
  ) {
    this.#name = name;
    this.#report = report;
    this.#prints = how.prints;
    this.#verbose = how.verbose;
    this.#reader = how.reader;
  }

  say(text: string, level: LogLevel = "INFO"): void {
    this.log?.line(level, text);
    const isQuiet = this.#verbose === false && level !== "WARNING" && level !== "ERROR";
    // A notebook shows only the last of the other messages, and none without its progress display.
    const warnsPython = this.#reader === "python" && level === "WARNING";
    if (!warnsPython && (!this.#prints || isQuiet)) return;
    this.#bar?.clear();
    tell(warnsPython ? `WARNING: ${text}` : text);
  }

  /** Results are probably not what was meant. Like a warning of inputs, `--quiet` does not hide it. */
  warnOfResults(text: string): void {
    this.log?.line("WARNING", text);
    if (!this.#prints && (this.#reader ?? "program") === "program") return;
    this.#bar?.clear();
    tell(`WARNING: ${text}`);
  }

  /** The same estimate, with a word before and after it; undefined if calls cannot be tried here. */
  estimated(estimateMemory: () => Promise<number | undefined>): () => Promise<number | undefined> {
    return async () => {
      this.say("running a few calls locally to estimate their memory use");
      try {
        const bytes = await estimateMemory();
        if (bytes) this.say(`a call takes up to ${Math.ceil(bytes / 1e6)} MB, its worker included`);
        return bytes;
      } catch (error) {
        // What it needs may be on the nodes only.
        const [why] = (error instanceof Error ? error.message : String(error)).split("\n");
        this.say(`calls cannot be tried here (${why})`, "WARNING");
        return undefined;
      }
    };
  }

  /** What one call wrote. */
  callLog(index: number, text: string): void {
    this.#bar?.clear();
    const lines = text.trimEnd().split("\n");
    standardError.write(lines.map((line) => `[${this.#name} ${index}] ${line}\n`).join(""));
  }

  /** The run has ended with an error, which whoever began it gets. */
  thrown(error: unknown): void {
    // The reason of a signal can be any value, and the stack of a Ctrl-C tells nothing.
    if (!(error instanceof Error)) this.log?.line("ERROR", `stopped: ${inspect(error)}`);
    else if (error instanceof InterruptedError) this.log?.line("ERROR", error.message);
    else this.log?.line("ERROR", error.stack ?? error.message);
  }

  begin({ count, description }: Inputs, { where, cluster, notes, known }: RunStart): void {
    const calls = Number.isFinite(count) ? counted(count, "call") : "calls";
    this.say(`${calls} of ${this.#name} on ${where}`);
    if (cluster !== undefined) this.#sayDashboard(cluster);
    const inputs = inputsText(description);
    if (inputs !== "") this.say(inputs);
    if (known > 0) this.say(existingText(known, count));
    for (const note of notes) this.say(note, "WARNING");
    if (this.#showsProgress) this.#bar = new ProgressBar(count, standardError, undefined, known);
  }

  /** Python draws a display of its own. */
  get #showsProgress(): boolean {
    return this.#prints && this.#verbose !== false && this.#reader !== "python";
  }

  #sayDashboard({ address, dashboard }: Pick<Session, "address" | "dashboard">): void {
    this.dashboard = dashboard;
    if (dashboard === null) return;
    for (const line of dashboardLines(dashboard, address, false)) this.log?.line("INFO", line);
    if (!this.#showsProgress) return;
    const isSeen = standardError.isTTY;
    for (const line of dashboardLines(dashboard, address, isSeen)) tell(line);
  }

  update(): void {
    const { done, failed, resumed } = this.#report;
    this.#bar?.update({ done: done + failed, failed, resumed });
  }

  end(): void {
    this.#bar?.end(this.#report.total);
    this.#bar = undefined;
  }

  failures(run: FailedRun): void {
    this.say(failureText(run), "WARNING");
  }

  results(finished: FinishedFolder, reader?: Reader): void {
    const { container, paths, nameInFolder } = finished;
    const { done } = this.#report;
    this.log?.line("ANNOUNCE", this.#doneText(done));
    this.say(`results are in ${container.path ?? paths.folder}`);
    this.#sayWhatIsApart(finished, reader);
    if (done > 0) this.say(howToSee(paths.folder, reader, nameInFolder));
  }

  /** Says that the container has only links, before somebody copies it home alone and deletes its folder. */
  links({ container: { linkedBecause, lacksView }, paths }: FinishedFolder): void {
    if (linkedBecause === undefined) return;
    const text = linksText(paths, linkedBecause, lacksView);
    this.say(text, linkedBecause === "asked" && !lacksView ? "INFO" : "WARNING");
    // Too large is documented and foreseeable; a full disk is reported even without progress messages.
    if (linkedBecause === "disk-full" && !this.#prints) standardError.write(`acme: ${text}\n`);
  }

  /** Which results are not in the container, or not in the form that may have been meant. */
  #sayWhatIsApart({ container, paths }: FinishedFolder, reader?: Reader): void {
    const { fallbacks, rows, fields, isPacked } = container;
    const { folder, payload } = paths;
    const pickles = fallbacks.filter((file) => file.endsWith(".pickle"));
    const others = fallbacks.filter((file) => !file.endsWith(".pickle"));
    const hasAllFields = fields?.leftOut.length === 0;
    if (reader === "python") {
      const text = `the HDF5 file may lack parts of ${counted(fallbacks.length, "result")}`;
      if (fallbacks.length > 0 && !hasAllFields) this.say(`${text}; .results has them in full`);
      return;
    }
    if (others.length > 0 && !hasAllFields) {
      const what = fields ? firstOf(fields.leftOut, ", ", storageLimits.fallbacksTold) : "objects";
      const how = isPacked
        ? "readResults reads all from the packs beside it"
        : `readSerialized reads all from the files beside it: ${firstOf(others, ", ", storageLimits.fallbacksTold)}`;
      this.say(`the container lacks ${what} of the results; ${how}`, "WARNING");
    }
    if (rows !== undefined) this.say(rowsText(rows, reader));
    if (pickles.length === 0) return;
    const pickled =
      pickles.length === 1
        ? "1 result is a Python-only object, stored as a pickle"
        : `${pickles.length} results are Python-only objects, stored as pickles`;
    if (isPacked) {
      const text = `${pickled} in the packs in ${payload}`;
      this.say(
        `${text}: read them in Python with acme_js.open_run(${JSON.stringify(folder)}).results`,
        "WARNING",
      );
      return;
    }
    const example = JSON.stringify(join(payload, pickles[0] as string));
    this.say(
      `${pickled} in ${payload}: ` +
        `${firstOf(pickles, ", ", storageLimits.fallbacksTold)}. ` +
        `Read one in Python with pickle.load(open(${example}, "rb"))`,
      "WARNING",
    );
  }

  interrupted(signalName: string): void {
    this.#bar?.breakLine();
    const how = signalName === "SIGINT" ? "Ctrl-C" : signalName;
    tell(`${how}: cancelling; finished results are kept. Repeat to exit immediately`);
  }

  /** @param counts - what there is of the run, with what ended while it was cancelled */
  leaving({ done, failed }: Pick<MapReport, "done" | "failed">, howToGoOn: string): void {
    const failures = failed === 0 ? "" : `, ${failed} failed`;
    tell(this.#doneText(done) + failures);
    if (howToGoOn !== "") tell(howToGoOn);
  }

  #doneText(done: number): string {
    const { total } = this.#report;
    const calls = Number.isFinite(total)
      ? `${done} of ${counted(total, "call")}`
      : counted(done, "call");
    return `${calls} of ${this.#name} ${done === 1 ? "is" : "are"} done`;
  }
}

const rowsText = ([rows, length]: readonly [number, number], reader: Reader): string =>
  `a list of ${rows} lists is ${rows} outputs, result_0 to result_${rows - 1}; to store a matrix, return ` +
  `{ data: rows.flat(), shape: [${rows}, ${length}] }, or give ` +
  (reader === "shell"
    ? `--result-shape _,${rows},${length}`
    : `resultShape: [null, ${rows}, ${length}]`);

function tell(text: string): void {
  standardError.write(`acme: ${text}\n`);
}
