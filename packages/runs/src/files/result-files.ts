// Writes per-call result files on the worker. Start at `ResultFiles`: `put` writes a result's files under temporary
// names, and `flush` gives them their final names. Results that finish close together are synced to disk as one
// group. `describeResult` reads the size, checksum and shapes of a file that already exists.

import { createReadStream, existsSync } from "node:fs";
import { join, sep } from "node:path";
import { crc32 } from "node:zlib";
import { type HeldLayout, heldLayout, inspectFile, PublishBatch, writeError } from "@acme/hdf5";
import { isAcmeError } from "@acme/protocol";
import { isGone, removeFile, systemErrorCode } from "@acme/runtime/files";
import { runningTask } from "@acme/runtime/task";
import { storageLimits } from "../limits.js";
import {
  type EncodedFile,
  encodeResult,
  type StorePlace,
  shapesAndDtype,
  type WrittenResult,
} from "./encode-result.js";
import { locateFrames, readPart, readStart } from "./frame-files.js";
import { type ArrayHolder, assertAllHeldIn } from "./held-parts.js";
import { outputInfoIn } from "./output-attributes.js";
import { payloadFile } from "./result-names.js";
import { passesThroughUnread } from "./result-values.js";

export {
  holdsNothing,
  type ResultOrigin,
  type StorePlace,
  type WrittenResult,
} from "./encode-result.js";

/**
 * Stores the results of one task. `put` each result, and `flush` whenever `isDue` and at the end. `discard` drops the
 * files that are not yet published.
 */
export class ResultFiles {
  readonly takesHeldArrays = true;
  readonly #location: StorePlace;
  readonly #batch: PublishBatch;
  #unpublished: Omit<EncodedFile, "parts">[] = [];
  #batchStartMs = 0;
  #hasWritten = false;
  /** The bytes in this batch that a holder wrote, and that never used this process's memory. */
  #heldBytes = 0;

  constructor(location: StorePlace) {
    const { fsync } = location.origin;
    this.#location = location;
    this.#batch = new PublishBatch({ syncs: fsync, syncsFolders: fsync });
  }

  /**
   * Finds a result that a lost worker published but never reported. That worker ran the calls in the same
   * order, so the search stops once this task has had to compute a result.
   */
  find(index: number): Promise<WrittenResult | undefined> | undefined {
    return this.#hasWritten ? undefined : this.#findResult(index);
  }

  async #findResult(index: number): Promise<WrittenResult | undefined> {
    const { payload, name, origin } = this.#location;
    for (const extension of ["h5", "msgpack", "pickle"]) {
      const file = payloadFile(name, index, extension);
      // Every task checks this and the file rarely exists, so a synchronous check is cheapest.
      if (!existsSync(join(payload, file))) continue;
      const result = await describeResult(payload, file, origin.runId);
      if (result === undefined) continue;
      this.#batch.keepName(join(payload, file));
      return result;
    }
    return undefined;
  }

  /**
   * Stores a result. Calls of this method must not overlap. Returns a promise only if it has to wait.
   *
   * @param holder - holds the value's large arrays, and writes them itself unless they need converting
   * @throws ResultShapeError, ResultValueError, Hdf5Error; PythonCrashError if the holder dies
   */
  put(index: number, value: unknown, holder?: ArrayHolder): Promise<void> | void {
    this.#hasWritten = true;
    if (this.#batch.size === 0) this.#batchStartMs = performance.now();
    if (holder !== undefined) return this.#putHeld(index, value, holder);
    const files = encodeResult(this.#location, index, value);
    const [first, second] = Array.isArray(files) ? files : [];
    return first && !second ? this.#add(first) : this.#addAll(files);
  }

  async #putHeld(index: number, value: unknown, holder: ArrayHolder): Promise<void> {
    const { layout, dtype, kind } = this.#location;
    const passesThrough =
      kind === "serialized" ||
      passesThroughUnread(value, { index, layout, dtype }, (data) => holder.holds(data));
    if (!passesThrough) await holder.fetch();
    const files = await encodeResult(this.#location, index, value);
    assertAllHeldIn(files, holder);
    try {
      await this.#addAll(files, holder);
      for (const { byteLength } of holder.buffers) this.#heldBytes += byteLength;
    } catch (error) {
      // Report a Python crash instead of a write error, so that the map can retry with more memory.
      const { cause } = error as Error;
      throw isAcmeError(cause, "PYTHON_CRASHED") ? cause : error;
    }
  }

  /** Returns where the holder has to write the arrays of each of these calls, if its result looks like this one. */
  layOut(indexes: readonly number[], value: unknown, holder: ArrayHolder): Promise<HeldLayout[][]> {
    const layOut = async (index: number) =>
      (await encodeResult(this.#location, index, value)).flatMap(
        ({ name, parts }) => heldLayout(this.#pathOf(name), parts, holder) ?? [],
      );
    return Promise.all(indexes.map(layOut));
  }

  async #addAll(files: ReturnType<typeof encodeResult>, holder?: ArrayHolder): Promise<void> {
    for (const file of await files) await this.#add(file, holder);
  }

  #add(file: EncodedFile, holder?: ArrayHolder): Promise<void> | void {
    const { name, parts, partOf, contents } = file;
    // If writing fails, the batch does not grow, and the next file overwrites this entry.
    this.#unpublished[this.#batch.size] = { name, partOf, contents };
    return this.#batch.addBytes(this.#pathOf(name), parts, holder);
  }

  #pathOf(name: string): string {
    return this.#location.payload + sep + name;
  }

  /** Whether the batch is large or old enough to be flushed. */
  get isDue(): boolean {
    const { filesTogether, bytesTogether, togetherMs } = storageLimits;
    const { size, bytes } = this.#batch;
    if (size === 0) return false;
    if (size >= filesTogether || bytes >= bytesTogether) return true;
    return performance.now() - this.#batchStartMs >= togetherMs;
  }

  discard(): Promise<void> {
    this.#unpublished = [];
    return this.#batch.discard();
  }

  /**
   * Publishes the batch, and returns the outcome for each result in the order of `put`.
   *
   * @param after - must resolve before any result is published. Its rejection fails them all.
   */
  async flush(after?: Promise<unknown>): Promise<PromiseSettledResult<WrittenResult>[]> {
    const pendingFiles = this.#unpublished;
    this.#unpublished = [];
    runningTask()?.dropped?.(this.#batch.bytes - this.#heldBytes);
    this.#heldBytes = 0;
    const outcomes = await this.#batch.publish(after);
    const errors = new Map<string, unknown>();
    const written: PromiseSettledResult<WrittenResult>[] = [];
    for (const [at, outcome] of outcomes.entries()) {
      const { name: file, partOf, contents } = pendingFiles[at] as EncodedFile;
      if (partOf !== undefined) {
        if (outcome.status === "rejected") errors.set(partOf, outcome.reason);
      } else if (outcome.status === "rejected") written.push(outcome);
      else if (outcome.value.published && !errors.has(file)) {
        const { bytes, crc32 } = outcome.value;
        written.push({ status: "fulfilled", value: { file, bytes, crc32, ...contents } });
      } else written.push(...(await Promise.allSettled([this.#useExisting(file, errors)])));
    }
    return written;
  }

  /**
   * Returns the result that another attempt published first. Deletes the file and throws if it is unusable.
   *
   * @param errors - the errors from writing additional files, by main file
   */
  async #useExisting(file: string, errors: ReadonlyMap<string, unknown>): Promise<WrittenResult> {
    const { payload, origin } = this.#location;
    const result = errors.has(file) ? undefined : await describeResult(payload, file, origin.runId);
    if (result !== undefined) return result;
    const path = join(payload, file);
    await removeFile(path);
    throw (
      errors.get(file) ??
      writeError(path, 0, new Error("a damaged or unrelated file already had that name"))
    );
  }
}

/** Describes a result file. Undefined if it is missing, truncated, not written by acme, or from another run. */
export async function describeResult(
  payload: string,
  file: string,
  runId: string,
): Promise<WrittenResult | undefined> {
  const path = join(payload, file);
  if (!file.endsWith(".h5")) return describeSerialized(path, file);
  const summary = await inspectFile(path);
  if (summary === undefined || (summary.attributes.get("run_id") ?? runId) !== runId)
    return undefined;
  const codeHash = summary.attributes.get("code_hash");
  return {
    file,
    bytes: summary.bytes,
    crc32: await checksum(path),
    ...shapesAndDtype(
      summary.datasets.map(({ shape, dtype, textType }) => ({ shape, dtype: dtype ?? textType })),
    ),
    ...(typeof codeHash === "string" ? { codeHash } : {}),
    ...outputInfoIn(summary),
  };
}

/** The STOP opcode, with which every pickle ends. */
const pickleStop = 0x2e;

async function describeSerialized(path: string, file: string): Promise<WrittenResult | undefined> {
  try {
    const start = readStart(path);
    // The length fields show whether the file is complete.
    if (file.endsWith(".msgpack")) locateFrames(start);
    else if (readPart(start, { at: start.size - 1, length: 1 })[0] !== pickleStop) return undefined;
    return { file, bytes: start.size, crc32: await checksum(path) };
  } catch (error) {
    if (systemErrorCode(error) === undefined || isGone(error)) return undefined;
    throw error;
  }
}

/** CRC-32 of a whole file. */
export async function checksum(path: string): Promise<number> {
  let sum = 0;
  for await (const chunk of createReadStream(path, { highWaterMark: 1 << 18 })) {
    sum = crc32(chunk as Buffer, sum);
  }
  return sum;
}
