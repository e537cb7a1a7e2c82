// Implements `Client.report`: has the scheduler (acme's or Dask's) record activity while a function runs,
// and writes the resulting page to a file.
import { constants } from "node:fs";
import { access, stat } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { publishBytes } from "@acme/hdf5";
import { AcmeError, expectKind, isAcmeError, type WireValue } from "@acme/protocol";
import { assertFunction } from "./graph/call-keys.js";
import type { SchedulerCall, Session } from "./shell/session.js";

/** Thrown when {@link Client.report} or {@link writeReport} cannot make or write its report. */
export class ReportError extends AcmeError {
  readonly code = "REPORT_FAILED";
  /** Path of the report file. */
  readonly path: string;

  constructor(path: string, message: string, cause?: unknown) {
    super(`no report was written to ${path}: ${message}`, { cause });
    this.path = path;
  }
}

export async function report<T>(session: Session, file: string, run: () => T): Promise<Awaited<T>> {
  expectKind(["the file of report()", file], "text", '"run.html"');
  assertFunction("report", run);
  const path = resolve(file);
  await assertWritable(path);
  const recording = await startRecording(session, path, run);
  let value: Awaited<T>;
  try {
    value = await run();
  } catch (error) {
    await writeRecording(session, path, recording).catch(({ message }: Error) => {
      process.emitWarning(message, "AcmeWarning");
    });
    throw error;
  }
  await writeRecording(session, path, recording);
  return value;
}

/** Checks the path up front, so that the error does not come after a long computation. */
async function assertWritable(path: string): Promise<void> {
  const folder = dirname(path);
  try {
    await access(folder, constants.W_OK);
  } catch (error) {
    throw new ReportError(path, `nothing can be written to the folder ${folder}`, error);
  }
  const existing = await stat(path).catch(() => undefined);
  if (existing?.isDirectory()) throw new ReportError(path, "there is a folder of that name");
}

interface Recording {
  /** The start in seconds since the epoch, for schedulers that do not track it. */
  readonly start: number;
  readonly last_count: number;
  readonly code: string;
}

async function startRecording(
  session: Session,
  path: string,
  run: () => unknown,
): Promise<Recording> {
  const recording = { start: Date.now() / 1000, last_count: 0, code: String(run) };
  const identity = await queryScheduler(session, path, { op: "identity", n_workers: 0 });
  if (identity instanceof Map && identity.has("acme")) {
    const lastCount = await queryScheduler(session, path, { op: "start_performance_report" });
    return { ...recording, last_count: Number(lastCount) };
  }
  // Dask's scheduler starts recording the task stream on the first request for it.
  await queryScheduler(session, path, { op: "get_task_stream", start: 0, stop: 0 });
  return recording;
}

async function writeRecording(session: Session, path: string, recording: Recording): Promise<void> {
  // Without `inline`, Dask's page would load its scripts from the network.
  const request = { op: "performance_report", ...recording, mode: "inline" };
  const page = await queryScheduler(session, path, request);
  if (typeof page !== "string") throw new ReportError(path, "the scheduler gave no page");
  try {
    await publishBytes(path, [new TextEncoder().encode(page)], { replace: true });
  } catch (error) {
    throw new ReportError(path, (error as Error).message, error);
  }
}

async function queryScheduler(
  session: Session,
  path: string,
  request: SchedulerCall,
): Promise<WireValue> {
  try {
    return await session.call(request);
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    throw new ReportError(path, error.message, error);
  }
}
