// Sends a map's status to the cluster's dashboard every second and at the end: its progress, its failures,
// and the calls behind its tasks.
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import type { Session } from "@acme/futures";
import { getPythonInfo } from "@acme/futures";
import { mapTasksTopic } from "@acme/protocol";
import type { FailedCall, KindCount, MapStatus } from "@acme/protocol/dashboard";
import type { RunPaths } from "@acme/runs";
import { shortenMiddle } from "@acme/runtime/text";
import { commandSpec } from "../command/command.js";
import type { CallDispatcher } from "../dispatch/call-dispatcher.js";
import type { MapFailure } from "../errors/map-errors.js";
import type { MapDefinition } from "../options/compute-options.js";
import { reportCommand } from "../report/advice.js";
import { newsText, stackText } from "../report/failure-text.js";
import { messageLimits } from "../report/limits.js";
import type { MapReportBuilder } from "../report/run-report.js";
import { shownArgumentsText } from "../report/shown-arguments.js";

/** The sources of the reported status. */
interface ReportedRun {
  readonly name: string;
  readonly hasProfile: boolean;
  readonly report: MapReportBuilder;
  readonly calls: Pick<CallDispatcher, "mapId" | "inputsOf" | "descriptions">;
  /** The run folder, or undefined if results are not stored in files. */
  readonly folder:
    | {
        readonly paths: RunPaths;
        readonly nameInFolder: string | undefined;
        readonly container: { readonly path: string | undefined; readonly isPacked: boolean };
      }
    | undefined;
}

/** Whether the profiler can sample the calls: JavaScript functions, and Python functions on Dask's workers. */
export const isProfiled = ({ fn, options }: MapDefinition): boolean =>
  getPythonInfo(fn) === undefined ? commandSpec(fn) === undefined : options.python === undefined;

export class MapReporter {
  readonly #id = randomUUID();
  readonly #session: Pick<Session, "call">;
  readonly #run: ReportedRun;
  readonly #startedMs: number;
  readonly #reportCommand: string | null;
  readonly #timer: NodeJS.Timeout;
  /** Failures that the scheduler has not yet acknowledged. */
  readonly #pendingFailures: FailedCall[] = [];
  #pendingReport: Promise<void> | undefined;

  /** Starts periodic reporting. A very short run is reported only once, by `end`. */
  constructor(session: Pick<Session, "call">, run: ReportedRun) {
    this.#session = session;
    this.#run = run;
    const { report, folder } = run;
    this.#startedMs = Date.now() - report.elapsedMs;
    this.#reportCommand = folder
      ? reportCommand(folder.paths.folder, folder.nameInFolder, { anywhere: true })
      : null;
    report.onFailure = (failure) => {
      if (report.failed > messageLimits.failuresWritten) return;
      this.#pendingFailures.push(
        toFailedCall(failure, folder?.container.isPacked ? undefined : folder?.paths),
      );
    };
    this.#timer = setInterval(() => {
      this.#pendingReport ??= this.#report().finally(() => {
        this.#pendingReport = undefined;
      });
    }, messageLimits.newsMs).unref();
  }

  /** Sends the final status. Waits briefly for the reply, since the client may be closed next. */
  async end(): Promise<void> {
    clearInterval(this.#timer);
    const finalReport = Promise.resolve(this.#pendingReport).then(() => this.#report());
    await new Promise((resolve) => {
      const timer = setTimeout(resolve, messageLimits.newsMs);
      void finalReport.then(resolve).finally(() => clearTimeout(timer));
    });
  }

  async #report(): Promise<void> {
    try {
      const longest = await this.#longestCalls();
      const { mapId: map = null, descriptions } = this.#run.calls;
      const tasks = descriptions?.take() ?? [];
      // Not awaited, so that the end of a short map takes no further round trip.
      if (tasks.length > 0)
        this.#callScheduler({ op: "log_event", topic: mapTasksTopic, msg: { map, tasks } }).catch(
          () => {},
        );
      do {
        const failures = this.#pendingFailures.slice(0, messageLimits.failuresInNews);
        const status = mapStatus(this.#id, this.#startedMs, this.#run);
        const msg = { ...status, map, reportCommand: this.#reportCommand, failures, longest };
        await this.#callScheduler({ op: "log_event", topic: "acme-map", msg });
        this.#pendingFailures.splice(0, failures.length);
      } while (this.#pendingFailures.length >= (this.#hasEnded ? 1 : messageLimits.failuresInNews));
    } catch {
      // If the scheduler is unreachable, the next update tries again.
    }
  }

  get #hasEnded(): boolean {
    return toDashboardState(this.#run.report) !== "running";
  }

  /** Asks the scheduler for the longest-running calls and adds their inputs, which only this process has. */
  async #longestCalls(): Promise<{ map: string; index: number; inputs: string }[]> {
    const { calls } = this.#run;
    const map = calls.mapId;
    if (map === undefined || this.#hasEnded) return [];
    // The status is sent even if the scheduler does not answer this.
    const indexes = await this.#callScheduler({ op: "longest_calls", map }).catch(() => []);
    return (indexes as number[]).flatMap((index) => {
      const inputs = calls.inputsOf(index);
      return inputs === undefined ? [] : [{ map, index, inputs }];
    });
  }

  #callScheduler(request: Parameters<Session["call"]>[0]): Promise<unknown> {
    return this.#session.call(request, { timeoutMs: messageLimits.newsTimeoutMs });
  }
}

/** The scheduler adds the times of the kinds of failure. */
type ReportedStatus = Omit<MapStatus, "reportCommand" | "failures" | "kinds"> & {
  readonly kinds: readonly Pick<KindCount, "kind" | "count">[];
};

function mapStatus(id: string, startedMs: number, run: ReportedRun): ReportedStatus {
  const { name, hasProfile, report, calls, folder } = run;
  const { total, done, failed, errorKinds, elapsedMs } = report;
  const state = toDashboardState(report);
  return {
    id,
    name,
    state,
    calls: Number.isFinite(total) ? total : null,
    done,
    failed,
    reused: report.resumed,
    callMs: calls.descriptions?.callMs ?? null,
    hasProfile,
    startedMs,
    endedMs: state === "running" ? null : startedMs + elapsedMs,
    folder: folder?.paths.folder ?? null,
    container: folder?.container.path ?? null,
    kinds: [...errorKinds]
      .sort(([, a], [, b]) => b - a)
      .slice(0, messageLimits.kindsInNews)
      .map(([kind, count]) => ({ kind, count })),
  };
}

function toDashboardState({ status, failed }: MapReportBuilder): MapStatus["state"] {
  if (status === "complete") return failed > 0 ? "failed" : "done";
  return status === "waiting" ? "running" : status;
}

/** @param paths - undefined if calls have no log files */
function toFailedCall(failure: MapFailure, paths: RunPaths | undefined): FailedCall {
  const { error, worker, logTail: output } = failure;
  const index = failure.taskId ?? failure.index;
  return {
    index,
    atMs: Date.now(),
    attempt: failure.attempts,
    error: newsText(error),
    traceback: shortenMiddle(stackText(error), messageLimits.newsChars),
    inputs: shownArgumentsText(failure),
    worker,
    output,
    log: paths === undefined ? null : join(paths.logs, `${paths.name}_${index}.log`),
  };
}
