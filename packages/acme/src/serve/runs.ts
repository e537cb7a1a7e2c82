// Handles the `acme serve` requests that read a run's state, table and results, wait for it or cancel it.
import { setTimeout as sleep } from "node:timers/promises";
import {
  cancelRun,
  describeRun,
  PythonReader,
  type RunDescription,
  readResults,
  updateContainer,
  waitForRun,
  writeReport,
} from "@acme/client";
import type { ServeEvent, ServeRequest } from "@acme/protocol";
import { machineMemoryBytes } from "@acme/runtime";
import { shortenEnd } from "@acme/runtime/text";
import { commandLimits } from "../limits.js";
import type { Answers } from "./answers.js";

type OfRun = Extract<ServeRequest, { folder: string }>;

export class RunReader {
  readonly #answers: Answers;
  readonly #values = new PythonReader();

  constructor(answers: Answers) {
    this.#answers = answers;
  }

  async describe({ folder, name }: OfRun): Promise<object> {
    await updateContainer(folder, { name });
    return summaryOf(await describeRun(folder, { name }));
  }

  version(request: OfRun): Promise<string> {
    return this.#values.version(request);
  }

  async table(request: OfRun & { readonly op: "table" }): Promise<object> {
    const { folder, name } = await this.#checkRunVersion(request);
    const results = await readResults(folder, { name });
    for await (const text of results.pythonLines())
      await this.#answers.send({ event: "rows", text });
    const { columns, inputColumns, warnings } = results;
    const metadata = { columns, inputColumns, warnings };
    if (!request.withLayout) return metadata;
    return { ...metadata, layout: await results.pythonLayout(), memoryBytes: machineMemoryBytes() };
  }

  async report(request: OfRun & { readonly op: "report" }): Promise<string> {
    const { folder, name } = await this.#checkRunVersion(request);
    return writeReport(folder, { name, file: request.file });
  }

  /** @throws NoRunError if the run's version differs from the one in the request */
  async #checkRunVersion(request: OfRun): Promise<OfRun> {
    if (request.version !== undefined) await this.count(request);
    return request;
  }

  count(request: OfRun): Promise<number> {
    return this.#values.count(request);
  }

  /** Sends at least one result of a range. Stops early at an unreadable result or at the size limit. */
  async values(request: OfRun & { readonly op: "values" }): Promise<void> {
    let bytes = 0;
    for await (const { pickle, ...metadata } of this.#values.read(request, positionsOf(request))) {
      await this.#answers.sendValue(pickle, metadata);
      bytes += pickle.byteLength;
      if (bytes >= commandLimits.servedValuesBytes) return;
    }
  }

  async cancel({ folder, name }: OfRun): Promise<object> {
    return summaryOf(await cancelRun(folder, { name }));
  }

  async wait({ folder, name }: OfRun, signal: AbortSignal): Promise<object> {
    const ending = waitForRun(folder, { name });
    const { servePollMs, servePollShare } = commandLimits;
    for (;;) {
      const startMs = performance.now();
      const polling = describeRun(folder, { name }).then((run) =>
        this.#answers.send(progressOf(run)),
      );
      const pause = () => Math.max(servePollMs, (performance.now() - startMs) / servePollShare);
      const paused = polling.then(() => sleep(pause(), undefined, { signal }));
      const ended = await Promise.race([ending, paused]);
      if (ended === undefined) continue;
      await polling;
      await this.#answers.send(progressOf(ended));
      return summaryOf(ended);
    }
  }
}

function* positionsOf({ from, to, skip }: OfRun & { readonly op: "values" }): Generator<number> {
  const skipped = new Set(skip);
  for (let position = from; position < to; position++) if (!skipped.has(position)) yield position;
}

/** Returns the description without the lists that grow with the number of calls. */
function summaryOf({ paths, inputs, failures, ...metadata }: RunDescription): object {
  return { ...metadata, failures: failures.slice(0, commandLimits.maxListedFailures) };
}

function progressOf({ calls, done, failed, failures, detached }: RunDescription): ServeEvent {
  const [first] = failures;
  const waiting = detached?.waitingFor && `waiting for ${detached.waitingFor.text}`;
  return {
    event: "progress",
    total: calls,
    done,
    failed,
    firstFailure:
      first && shortenEnd(`call ${first.index}: ${first.error}`, commandLimits.errorChars),
    dashboard: detached?.dashboard?.link,
    note: detached?.cause ?? waiting ?? undefined,
  };
}
