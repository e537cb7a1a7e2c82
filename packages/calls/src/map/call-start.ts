// With the `checkpoints` option, a call can outlast a job: it is started again in the next one, and continues from
// its own files. `CallStart` runs one such start; begin at `run`. It warns the call before the job's time limit,
// and records the files that the call writes, so that later starts can tell whether it makes progress.

import { hostname } from "node:os";
import { isLog } from "@acme/changes/records";
import { isAcmeError } from "@acme/protocol";
import { deferred } from "@acme/runtime";
import { runningTask } from "@acme/runtime/task";
import { orElse } from "@acme/runtime/values";
import { CallNotContinuedError, StaleOutputError } from "../errors.js";
import { startLimits } from "../limits.js";
import { unrecorded } from "../observe/node-records.js";
import {
  type JobTime,
  openSeries,
  refusalOf,
  type StartRecord,
  totalMs,
} from "../starts/core/start-rules.js";
import type { StartFile } from "../starts/start-files.js";
import { StartWarning } from "../starts/start-warning.js";
import { digestOf, type Turn } from "../starts/take-turn.js";
import type { ContinuedCall } from "../task-context.js";
import type { FilesSoFar } from "../watch/unfinished-attempt.js";
import type { CallsReport } from "./calls-report.js";
import type { CurrentCall } from "./current-call.js";

/** Created by `runAsStart` for one start. After `run`, it is ended with either `finish` or `stop`. */
export class CallStart implements ContinuedCall {
  readonly warning: StartWarning;
  readonly #file: StartFile;
  /** The earlier starts that this one continues. */
  readonly #series: readonly StartRecord[];
  readonly #isFirst: boolean;
  readonly #startMs = Date.now();
  readonly #task = runningTask();
  readonly #written = new Set<string>();
  /** Rejected if the function calls `process.exit` after the warning, so that `run` stops waiting for it. */
  readonly #abandoned = deferred<never>();
  #call: CurrentCall | undefined;
  #jobTime: JobTime | undefined;
  #staleError: StaleOutputError | undefined;
  #hasBegun = false;
  #hasProcess = false;
  #isObserved = false;
  #checkedMs = Date.now();

  constructor({ file, earlier }: Turn, revision: number, jobTime: JobTime | undefined) {
    this.#file = file;
    this.#series = openSeries(earlier, revision);
    this.#isFirst = earlier.length === 0;
    this.#jobTime = jobTime;
    this.#abandoned.promise.catch(() => {});
    this.warning = new StartWarning(this.#startMs, () => {
      const error = new Error("the call has exited after the warning");
      this.#abandoned.reject(error);
      this.#task?.reschedule?.();
      throw error;
    });
    const job = process.env.SLURM_JOB_ID;
    file.add({
      revision,
      startMs: this.#startMs,
      host: hostname(),
      pid: process.pid,
      job,
      jobTime,
    });
  }

  get earlierStarts(): number {
    return this.#series.length;
  }

  /**
   * Runs the call, unless its earlier starts made no progress, were too many, or used outdated outputs.
   *
   * @throws CallNotContinuedError, StaleOutputError; the error that moves the task to another worker
   */
  async run(call: CurrentCall, invoke: () => unknown): Promise<unknown> {
    this.#call = call;
    unrecorded(() => this.#begin(call));
    call.files?.unfinished.reportTo(this);
    const timer = setInterval(() => void this.#tick().catch(() => {}), startLimits.tickMs);
    this.#hasBegun = true;
    try {
      return await Promise.race([invoke(), this.#abandoned.promise]);
    } catch (error) {
      // A batch script has found its job too short, and has not run.
      const isIdle = !this.#hasProcess && !this.warning.isGiven;
      if (isIdle && isAcmeError(error, "RESCHEDULE")) this.#hasBegun = false;
      throw error;
    } finally {
      clearInterval(timer);
      call.files?.unfinished.writeNow();
      this.#call = undefined;
      this.#throwIfOutcomeInvalid();
    }
  }

  #throwIfOutcomeInvalid(): void {
    if (this.#staleError !== undefined) throw this.#staleError;
    if (this.warning.isGiven) this.#task?.reschedule?.();
  }

  #begin(call: CurrentCall): void {
    const series = this.#series;
    const stale = series.at(-1)?.stale;
    if (stale !== undefined) throw new StaleOutputError(stale.paths, stale.reason);
    const declared = call.files?.declaredFiles() ?? [];
    const found = digestOf([...series.flatMap(({ written }) => written), ...declared]);
    const refusal = refusalOf(series, found);
    if (refusal !== undefined)
      throw new CallNotContinuedError(refusal, series.length, totalMs(series));
    this.#file.add({ found });
    if (series.length > 0) call.beginLog(`--- start ${series.length + 1} ---\n`);
  }

  /** Adds a process to those that are warned. Returns the function to call at its end. */
  addProcess(pid: number | undefined): () => void {
    this.#hasProcess = true;
    if (pid !== undefined) this.warning.pids.add(pid);
    return () => {
      if (pid !== undefined) this.warning.pids.delete(pid);
    };
  }

  /** Aborts the call if another start has taken over, and warns it if the job's time limit is near. */
  async #tick(): Promise<void> {
    if (Date.now() - this.#checkedMs >= startLimits.beatMs) {
      this.#checkedMs = Date.now();
      if (unrecorded(() => this.#file.isSuperseded)) {
        this.warning.give();
        this.#call?.abort(new Error("another start has taken over"));
      }
    }
    const jobTime = await this.warning.giveIfDue();
    if (this.#call === undefined || jobTime === this.#jobTime) return;
    this.#jobTime = jobTime;
    this.#file.add({ jobTime });
  }

  /** Adds newly written files to this start's record, and aborts the call if it has used outdated outputs. */
  noteFiles(soFar: FilesSoFar): void {
    const { isObserved, stale } = soFar;
    const written = soFar.written.filter((path) => !isLog(path) && !this.#written.has(path));
    if (written.length > 0 || isObserved !== this.#isObserved || stale !== undefined)
      this.#file.add({ written: written.slice(-startLimits.comparedFiles), isObserved, stale });
    for (const path of written) this.#written.add(path);
    this.#isObserved = isObserved;
    if (stale === undefined) return;
    this.#staleError ??= new StaleOutputError(stale.paths, stale.reason);
    this.#call?.abort(this.#staleError);
  }

  /** Ends a start that has an outcome. Returns its report, with the time of all starts. */
  async finish(report: CallsReport): Promise<CallsReport> {
    // Most calls need one start, and should not cost a file for good.
    const isKept = !this.#isFirst && report.usages[0] !== "found";
    const [result] = report.values;
    if (isKept && result) orElse(() => this.#file.add({ result }), undefined);
    await this.#file.close(isKept ? "finished" : undefined);
    if (this.#series.length === 0) return report;
    const earlierMs = totalMs(this.#series);
    return {
      ...report,
      durationsMs: report.durationsMs.map((ms) => ms + earlierMs),
      // The CPU time of killed starts is unknown, and that of the last one alone would look like idling.
      usages: report.usages.map((usage) =>
        usage === null || usage === "found" ? usage : { ...usage, cpuMs: undefined },
      ),
    };
  }

  /** Ends a start that has no outcome. */
  stop(): Promise<void> {
    return this.#file.close(this.#hasBegun ? "stopped" : undefined);
  }
}
