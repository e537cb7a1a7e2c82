// Prints the messages of a running map and copies them to its log file. Uses only standard error, leaving
// standard output to the user's program.

import { join } from "node:path";
import { inspect } from "node:util";
import { firstOf } from "@acme/changes";
import { dashboardLines } from "@acme/credentials/dashboard-link";
import type { Session } from "@acme/futures";
import { InterruptedError } from "@acme/futures";
import type { ContainerFields, LinkReason, RunPaths } from "@acme/runs";
import { storageLimits } from "@acme/runs/limits";
import { commandText, standardError } from "@acme/runtime";
import { type Frontend, pluralize } from "@acme/runtime/text";
import type { Inputs } from "../inputs/inputs.js";
import {
  inputsText,
  leftOutNote,
  linksOnlyWarning,
  summaryText,
  viewResultsHint,
} from "./advice.js";
import { type FailedRun, failureText } from "./failure-text.js";
import { messageLimits } from "./limits.js";
import type { LogFile, LogLevel } from "./log-file.js";
import { ProgressBar } from "./progress-bar.js";
import type { MapReport, MapReportBuilder } from "./run-report.js";

/** The facts that are printed at the start of a session. */
interface RunStart {
  /** A description of where the calls run. */
  readonly location: string;
  readonly cluster?: Pick<Session, "address" | "dashboard"> | undefined;
  /** Whether the workers are batch jobs. */
  readonly inJobs?: boolean;
  /** Warnings about the options or inputs. */
  readonly notes: readonly string[];
  /** The number of results from earlier sessions. */
  readonly storedResults: number;
}

/** The facts about the run folder that are printed at the end of a session. */
interface FinishedFolder {
  readonly container: {
    readonly path: string | undefined;
    readonly isPacked: boolean;
    /** Result files that could not be stored in the requested format. */
    readonly fallbacks: readonly string[];
    /** Rows and columns of a result that may have been meant as a matrix. */
    readonly rows: readonly [number, number] | undefined;
    readonly fields: ContainerFields | undefined;
    readonly linkReason: LinkReason | undefined;
    readonly lacksStackedView: boolean;
  };
  readonly paths: RunPaths;
  readonly nameInFolder: string | undefined;
}

/** A program may compute many maps, and its user needs to learn only once how to see results. */
let hasShownResultsHint = false;

/**
 * Serves one session: `begin` prints the start, `update` and `end` drive the progress bar, and `results` or
 * `printFailures` prints the outcome. Other messages go through `print`, or `printDetail` for verbose mode.
 */
export class RunPrinter {
  readonly #name: string;
  readonly #report: MapReportBuilder;
  readonly #shouldPrint: boolean;
  /** If false, only warnings and errors are printed. If true, details and the output of calls are too. */
  readonly #verbose: boolean | undefined;
  readonly #frontend: Frontend;
  /** The cluster's dashboard. Undefined until calls are sent, and then null until it is worth showing. */
  dashboard: Session["dashboard"] | undefined;
  /** Receives messages whether or not they are printed. */
  log: LogFile | undefined;
  #bar: ProgressBar | undefined;
  #dashboardTimer: NodeJS.Timeout | undefined;
  #inJobs = false;

  /** @param options - `prints: false` suppresses ordinary messages, but not the response to a signal */
  constructor(
    name: string,
    report: MapReportBuilder,
    options: {
      readonly prints: boolean;
      readonly verbose?: boolean | undefined;
      readonly frontend?: Frontend;
    },
  ) {
    this.#name = name;
    this.#report = report;
    this.#shouldPrint = options.prints;
    this.#verbose = options.verbose;
    this.#frontend = options.frontend;
  }

  print(text: string, level: LogLevel = "INFO"): void {
    this.log?.line(level, text);
    const isQuiet = this.#verbose === false && level !== "WARNING" && level !== "ERROR";
    // Always mark warnings for Python. A notebook shows only the latest unmarked message, and only in its
    // progress display.
    const warnsPython = this.#frontend === "python" && level === "WARNING";
    if (!warnsPython && (!this.#shouldPrint || isQuiet)) return;
    this.#bar?.clear();
    printLine(warnsPython ? `WARNING: ${text}` : text);
  }

  /** Writes to the log file, and prints only in verbose mode. */
  printDetail(text: string): void {
    if (this.#verbose === true) this.print(text);
    else this.log?.line("INFO", text);
  }

  /** Advises which resources to request. That matters only if this session has run calls in batch jobs. */
  printResourceAdvice(text: string): void {
    if (this.#inJobs) this.print(text);
    else this.printDetail(text);
  }

  /** Warns that the results are probably wrong. As with input warnings, `--quiet` does not hide this. */
  warnOfResults(text: string): void {
    this.log?.line("WARNING", text);
    if (!this.#shouldPrint && (this.#frontend ?? "program") === "program") return;
    this.#bar?.clear();
    printLine(`WARNING: ${text}`);
  }

  /** Wraps a memory estimate with progress messages. The wrapper returns undefined if the trial calls fail. */
  withEstimateMessages(
    estimateMemory: () => Promise<number | undefined>,
  ): () => Promise<number | undefined> {
    return async () => {
      this.print("running a few calls locally to estimate their memory use");
      try {
        const bytes = await estimateMemory();
        if (bytes)
          this.print(`a call takes up to ${Math.ceil(bytes / 1e6)} MB, its worker included`);
        return bytes;
      } catch (error) {
        // This is only a warning, since the function may need something that exists only on compute nodes.
        const [reason] = (error instanceof Error ? error.message : String(error)).split("\n");
        this.print(`calls cannot be tried here (${reason})`, "WARNING");
        return undefined;
      }
    };
  }

  /** Prints the output of one call. */
  printCallLog(index: number, text: string): void {
    this.#bar?.clear();
    const lines = text.trimEnd().split("\n");
    standardError.write(lines.map((line) => `[${this.#name} ${index}] ${line}\n`).join(""));
  }

  /** Logs the error that ended the run. It is not printed, since the caller receives it. */
  thrown(error: unknown): void {
    // An abort reason can be any value, and the stack of a Ctrl-C is not useful.
    if (!(error instanceof Error)) this.log?.line("ERROR", `stopped: ${inspect(error)}`);
    else if (error instanceof InterruptedError) this.log?.line("ERROR", error.message);
    else this.log?.line("ERROR", error.stack ?? error.message);
  }

  begin(
    inputs: Inputs,
    { location, cluster, inJobs = false, notes, storedResults }: RunStart,
  ): void {
    const { description, isGuessed } = inputs;
    const count = this.#report.total;
    const calls = Number.isFinite(count) ? pluralize(count, "call") : "calls";
    const start = `${calls} of ${this.#name} on ${location}`;
    this.#inJobs = inJobs;
    if (inJobs) this.print(start);
    else this.printDetail(start);
    if (cluster !== undefined) this.#printClusterInfo(cluster);
    const inputsSummary = inputsText(description);
    if (isGuessed) this.print(inputsSummary);
    else if (inputsSummary !== "") this.printDetail(inputsSummary);
    for (const note of notes) this.print(note, "WARNING");
    if (this.#showsProgress)
      this.#bar = new ProgressBar(count, standardError, undefined, storedResults);
  }

  /** Whether to draw a progress bar. Python draws its own. */
  get #showsProgress(): boolean {
    return this.#shouldPrint && this.#verbose !== false && this.#frontend !== "python";
  }

  #printClusterInfo({ address, dashboard }: Pick<Session, "address" | "dashboard">): void {
    this.printDetail(`scheduler: ${address}`);
    this.dashboard = null;
    if (dashboard === null) return;
    this.printDetail(`for the dashboard's link: ${commandText("acme")} status ${address}`);
    const show = () => {
      this.dashboard = dashboard;
      // The link works only with its token, which must stay out of files that others may read.
      if (!this.#showsProgress || !standardError.isTTY) return;
      this.#bar?.clear();
      for (const line of dashboardLines(dashboard, address, true)) printLine(line);
    };
    this.#dashboardTimer = setTimeout(show, messageLimits.dashboardAfterMs).unref();
  }

  update(): void {
    const { done, failed, resumed } = this.#report;
    this.#bar?.update({ done: done + failed, failed, resumed });
  }

  end(): void {
    clearTimeout(this.#dashboardTimer);
    this.#bar?.end(this.#report.total);
    this.#bar = undefined;
  }

  printFailures(run: FailedRun): void {
    this.print(failureText(run), "WARNING");
  }

  results(finished: FinishedFolder, frontend?: Frontend): void {
    const { container, paths, nameInFolder } = finished;
    const { done } = this.#report;
    this.log?.line("ANNOUNCE", this.#doneText(done));
    this.print(summaryText(this.#name, this.#report, container.path ?? paths.folder));
    // The session that computed the results has said the rest.
    if (!this.#report.hasComputed) return;
    this.#printStorageNotes(finished, frontend);
    if (done === 0) return;
    const hint = viewResultsHint(paths.folder, frontend, nameInFolder);
    if (hasShownResultsHint) this.printDetail(hint);
    else this.print(hint);
    hasShownResultsHint ||= this.#shouldPrint && this.#verbose !== false;
  }

  /** Reports that the container holds only links, so that the user does not copy it alone and delete the folder. */
  printLinksNote({ container: { linkReason, lacksStackedView }, paths }: FinishedFolder): void {
    if (linkReason === undefined) return;
    const text = linksOnlyWarning(paths, linkReason, lacksStackedView);
    this.print(text, linkReason === "asked" && !lacksStackedView ? "INFO" : "WARNING");
    // A full disk is reported even in quiet mode. Unlike the documented size limit, the user cannot foresee
    // it.
    if (linkReason === "disk-full" && !this.#shouldPrint) standardError.write(`acme: ${text}\n`);
  }

  /** Reports results that are missing from the container, or stored in a form that the user may not expect. */
  #printStorageNotes({ container, paths }: FinishedFolder, frontend?: Frontend): void {
    const { fallbacks, rows, fields, isPacked } = container;
    const { folder, payload } = paths;
    const hasAllFields = fields?.leftOut.length === 0;
    const pickles = hasAllFields ? [] : fallbacks.filter((file) => file.endsWith(".pickle"));
    if (container.path !== undefined && fallbacks.length > 0 && !hasAllFields) {
      const shown = storageLimits.fileNamesShown;
      const names = fields ? firstOf(fields.leftOut, ", ", shown) : "the objects";
      const lacking = fields?.leftOutText ?? `${names} (in ${firstOf(fallbacks, ", ", shown)})`;
      if (frontend === "python") this.print(leftOutNote(".results", lacking));
      else this.print(leftOutNote("readResults()", lacking), "WARNING");
    }
    if (frontend === "python") return;
    if (rows !== undefined) this.print(matrixHint(rows, frontend));
    if (pickles.length === 0) return;
    const pickleText =
      pickles.length === 1
        ? "1 result is a Python-only object, stored as a pickle"
        : `${pickles.length} results are Python-only objects, stored as pickles`;
    if (isPacked) {
      const text = `${pickleText} in the packs in ${payload}`;
      this.print(
        `${text}: read them in Python with acme_js.open_run(${JSON.stringify(folder)}).results`,
        "WARNING",
      );
      return;
    }
    const example = JSON.stringify(join(payload, pickles[0] as string));
    this.print(
      `${pickleText} in ${payload}: ` +
        `${firstOf(pickles, ", ", storageLimits.fileNamesShown)}. ` +
        `Read one in Python with pickle.load(open(${example}, "rb"))`,
      "WARNING",
    );
  }

  printInterrupted(signalName: string): void {
    this.#bar?.breakLine();
    const signalLabel = signalName === "SIGINT" ? "Ctrl-C" : signalName;
    printLine(`${signalLabel}: cancelling; finished results are kept. Repeat to exit immediately`);
  }

  /** Prints the final counts of an interrupted run, including calls that finished during cancellation. */
  printFinalCounts({ done, failed }: Pick<MapReport, "done" | "failed">, resumeHint: string): void {
    const failures = failed === 0 ? "" : `, ${failed} failed`;
    printLine(this.#doneText(done) + failures);
    if (resumeHint !== "") printLine(resumeHint);
  }

  #doneText(done: number): string {
    const { total } = this.#report;
    const calls = Number.isFinite(total)
      ? `${done} of ${pluralize(total, "call")}`
      : pluralize(done, "call");
    return `${calls} of ${this.#name} ${done === 1 ? "is" : "are"} done`;
  }
}

const matrixHint = ([rows, length]: readonly [number, number], frontend: Frontend): string =>
  `a list of ${rows} lists is ${rows} outputs, result_0 to result_${rows - 1}; to store a matrix, return ` +
  `{ data: rows.flat(), shape: [${rows}, ${length}] }, or give ` +
  (frontend === "shell"
    ? `--result-shape _,${rows},${length}`
    : `resultShape: [null, ${rows}, ${length}]`);

function printLine(text: string): void {
  standardError.write(`acme: ${text}\n`);
}
