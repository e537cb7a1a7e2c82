// Handles the `acme serve` requests that read a run's state, table and results, wait for it or cancel it.
import { setTimeout as sleep } from "node:timers/promises";
import {
  CallReads,
  cancelRun,
  describeChanges,
  describeProgress,
  describeRun,
  PythonReader,
  type RunDescription,
  updateContainer,
  waitForRun,
  writeReport,
} from "@acme/map";
import type { ServeEvent, ServeRequest } from "@acme/protocol";
import { readResults } from "@acme/runs";
import { machineMemoryBytes } from "@acme/runtime";
import { shortenEnd } from "@acme/runtime/text";
import { totalBytes } from "@acme/runtime/values";
import { commandLimits } from "../limits.js";
import type { AnswerWriter } from "./answers.js";

type RunRequest = Extract<ServeRequest, { folder: string }>;

export class RunReader {
  readonly #answers: AnswerWriter;
  readonly #pythonReader = new PythonReader();
  readonly #callReads = new CallReads();

  constructor(answers: AnswerWriter) {
    this.#answers = answers;
  }

  async describe(request: RunRequest & { readonly op: "describe" }): Promise<object> {
    const { folder, name, isLookup } = request;
    await updateContainer(folder, { name });
    const lookUp = () => this.#callReads.lookingUp(() => describeProgress(folder, { name }));
    return summarizeRun(await (isLookup ? lookUp() : describeRun(folder, { name })));
  }

  version(request: RunRequest): Promise<string> {
    return this.#pythonReader.version(request);
  }

  async table(request: RunRequest & { readonly op: "table" }): Promise<object> {
    const { folder, name } = await this.#checkRunVersion(request);
    const results = await readResults(folder, { name });
    for await (const text of results.pythonRows())
      await this.#answers.send({ event: "rows", text });
    const { columns, inputColumns } = results;
    const changes = await describeChanges(folder, { name });
    const warnings = [...changes, ...results.warnings];
    const metadata = {
      columns,
      inputColumns,
      warnings,
      runWarnings: [...changes, ...results.runWarnings],
    };
    if (!request.withLayout) return metadata;
    return { ...metadata, layout: await results.pythonLayout(), memoryBytes: machineMemoryBytes() };
  }

  async report(request: RunRequest & { readonly op: "report" }): Promise<string> {
    const { folder, name } = await this.#checkRunVersion(request);
    return writeReport(folder, { name, file: request.file });
  }

  /** @throws NoRunError if the run's version differs from the one in the request */
  async #checkRunVersion(request: RunRequest): Promise<RunRequest> {
    if (request.version !== undefined) await this.#pythonReader.version(request);
    return request;
  }

  count(request: RunRequest & { readonly op: "count" }): Promise<number> {
    return this.#pythonReader.count(request, request.atMost);
  }

  /** Sends at least one result of a range. Stops early at an unreadable result or at the size limit. */
  async values(request: RunRequest & { readonly op: "values" }): Promise<void> {
    let bytes = 0;
    const positions = [...requestedPositions(request)];
    for await (const values of this.#pythonReader.read(request, positions)) {
      await this.#answers.sendValues(values);
      for (const { data } of values) bytes += data.file?.bytes ?? totalBytes(data.parts);
      if (bytes >= commandLimits.servedValuesBytes) return;
    }
  }

  async cancel({ folder, name }: RunRequest): Promise<object> {
    return summarizeRun(await cancelRun(folder, { name }));
  }

  wait(request: RunRequest, signal: AbortSignal): Promise<object> {
    return this.#callReads.lookingUp(() => this.#wait(request, signal));
  }

  async #wait({ folder, name }: RunRequest, signal: AbortSignal): Promise<object> {
    const runEnd = waitForRun(folder, { name });
    const { servePollMs, servePollShare } = commandLimits;
    for (;;) {
      const startMs = performance.now();
      const polling = describeProgress(folder, { name }).then((run) =>
        this.#answers.send(toProgressEvent(run)),
      );
      const pauseMs = () => Math.max(servePollMs, (performance.now() - startMs) / servePollShare);
      const nextPoll = polling.then(() => sleep(pauseMs(), undefined, { signal }));
      const endedRun = await Promise.race([runEnd, nextPoll]);
      if (endedRun === undefined) continue;
      await polling;
      await this.#answers.send(toProgressEvent(endedRun));
      return summarizeRun(endedRun);
    }
  }
}

function* requestedPositions({
  from,
  to,
  skip,
}: RunRequest & { readonly op: "values" }): Generator<number> {
  const skipped = new Set(skip);
  for (let position = from; position < to; position++) if (!skipped.has(position)) yield position;
}

/** Returns the description without the lists that grow with the number of calls. */
function summarizeRun({ paths, inputs, failures, ...metadata }: RunDescription): object {
  return { ...metadata, failures: failures.slice(0, commandLimits.maxListedFailures) };
}

function toProgressEvent({ calls, done, failed, failures, detached }: RunDescription): ServeEvent {
  const [first] = failures;
  const waitingNote = detached?.waitingFor && `waiting for ${detached.waitingFor.text}`;
  return {
    event: "progress",
    total: calls,
    done,
    failed,
    firstFailure:
      first && shortenEnd(`call ${first.index}: ${first.error}`, commandLimits.errorChars),
    dashboard: detached?.dashboard?.link,
    note: detached?.cause ?? waitingNote ?? undefined,
  };
}
