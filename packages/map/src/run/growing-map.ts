// A growing map gets its calls one by one while it runs, as from Python's `Executor`. `GrowingMap.submit` answers a
// call at once if the run folder already has its result, and otherwise passes it to the running map. Workers start
// only when the first call has to be computed.

import type { Client } from "@acme/futures";
import type { SubmittedCall, ValueData } from "@acme/protocol";
import { deferred } from "@acme/runtime";
import type { SharedCluster } from "../dispatch/shared-cluster.js";
import type { MapFailure } from "../errors/map-errors.js";
import type { CallArgs } from "../inputs/call-source.js";
import type { GrowingSource } from "../inputs/growing-inputs.js";
import type { MapDefinition, Output } from "../options/compute-options.js";
import type { RunSession } from "../session/run-session.js";
import { StoredCalls } from "../session/stored-calls.js";
import type { Growth } from "./map-computation.js";
import { MapRun } from "./map-run.js";

/** @internal */
export type SubmittedOutcome = { readonly id: number } & (
  | { readonly failure: MapFailure }
  | {
      readonly data: ValueData;
      /** Whether it is the result of an earlier session. That has no duration. */
      readonly isReplayed?: true;
      readonly durationMs?: number | undefined;
    }
);

/** @internal */
export interface GrowingMapParts {
  readonly cluster: SharedCluster;
  readonly onOutcome: (outcome: SubmittedOutcome) => Promise<void>;
}

/** @internal */
export class GrowingMap implements Growth {
  /** Resolves after `finish`, once all calls have ended. Rejects if the map stops or is refused. */
  readonly ended: Promise<void>;
  readonly #source: GrowingSource;
  readonly #parts: GrowingMapParts;
  readonly #failure = new AbortController();
  readonly #opened = deferred<void>();
  readonly #needsWorkers = deferred<boolean>();
  /** Python's numbers of the calls that have no outcome yet, by position. */
  readonly #ids = new Map<number, number>();
  /** Submissions are taken in order, once the folder is open. */
  #submissions: Promise<void> = this.#opened.promise;
  #session: RunSession | undefined;
  #stored: StoredCalls | undefined;
  #count = 0;
  readonly #lines: MapDefinition["options"]["lines"];

  constructor(definition: MapDefinition, source: GrowingSource, parts: GrowingMapParts) {
    this.#source = source;
    this.#parts = parts;
    const { options } = definition;
    this.#lines = options.lines;
    const signal = AbortSignal.any([this.#failure.signal, options.signal ?? []].flat());
    const adapted = { ...definition, options: { ...options, signal } };
    const run = new MapRun<unknown, Output>(adapted, this);
    this.ended = this.#reportOutcomes(run).finally(() => parts.cluster.leave(this));
  }

  /** Resolves once the map has read the user's modules and its folder, or has been refused. */
  async whenOpen(): Promise<void> {
    await Promise.race([this.#opened.promise, this.ended.catch(() => {})]);
  }

  /** @param calls - each with what a Python process needs to make it */
  submit(calls: readonly (readonly [SubmittedCall, carried: object])[]): void {
    this.#submissions = this.#submissions
      .then(() => this.#answerOrEnqueue(calls))
      .catch((error: unknown) => this.#failure.abort(error));
  }

  /** Lets the map's processes end if it has no calls, although the map stays open. */
  dismissProcesses(): void {
    void this.#submissions.then(() => this.#ids.size === 0 && this.#lines?.close());
  }

  /** Takes back the calls that have not started, as far as possible. Resolves to their ids. */
  async withdraw(): Promise<number[]> {
    await Promise.race([this.#submissions, this.ended.catch(() => {})]);
    return (await this.#source.withdraw()).map((position) => {
      const id = this.#ids.get(position) as number;
      this.#ids.delete(position);
      return id;
    });
  }

  /** Says that no further call will come. */
  finish(): void {
    void this.#submissions.then(() => {
      this.#source.end();
      this.#needsWorkers.resolve(false);
    });
  }

  async needsWorkers(session: RunSession | undefined, stop: AbortSignal): Promise<boolean> {
    this.#session = session;
    this.#stored = session && new StoredCalls(session);
    await session?.accept();
    stop.throwIfAborted();
    stop.addEventListener("abort", () => this.#needsWorkers.resolve(false), { once: true });
    this.#opened.resolve();
    return this.#needsWorkers.promise;
  }

  sharedClient(): Promise<Client | undefined> {
    return this.#parts.cluster.join(this);
  }

  onClient(client: Client): void {
    this.#parts.cluster.provide(this, client);
  }

  async #answerOrEnqueue(calls: readonly (readonly [SubmittedCall, object])[]): Promise<void> {
    const positions = await this.#stored?.place(calls.map(([call]) => call));
    const missing: [number, CallArgs][] = [];
    const found: [id: number, position: number][] = [];
    for (const [at, [{ id, labels }, carried]] of calls.entries()) {
      const position = positions?.[at] ?? this.#count++;
      if (this.#session?.done.has(position)) found.push([id, position]);
      else {
        this.#ids.set(position, id);
        missing.push([position, [labels, carried]]);
      }
    }
    this.#source.add(missing);
    if (missing.length > 0) this.#needsWorkers.resolve(true);
    for (const [id, position] of found)
      await this.#parts.onOutcome({ id, data: await this.#read(position), isReplayed: true });
  }

  async #reportOutcomes(run: MapRun<unknown, Output>): Promise<void> {
    for await (const call of run) {
      const id = this.#ids.get(call.index) as number;
      this.#ids.delete(call.index);
      if (call.status === "failed") await this.#parts.onOutcome({ id, failure: call });
      else {
        const data =
          "value" in call ? { parts: [call.value as Uint8Array] } : await this.#read(call.index);
        await this.#parts.onOutcome({ id, data, durationMs: call.durationMs });
      }
    }
  }

  #read(position: number): ValueData | Promise<ValueData> {
    return (this.#stored as StoredCalls).read(position).read();
  }
}
