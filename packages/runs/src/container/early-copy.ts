// Copies large arrays into the next container while a run goes on, so that little is left to do after its last call.
//
// The copy only saves time. It is a temporary file among the run's records, and after any problem it is deleted, and
// the container is written from the per-call files.

import { statfs } from "node:fs/promises";
import { basename, join } from "node:path";
import {
  type FileDraft,
  type GroupNode,
  missingElement,
  PartialFile,
  SHARED_MIN_BYTES,
  type StreamedDatasetNode,
} from "@acme/hdf5";
import { sizeOf } from "@acme/runtime/values";
import type { WrittenResult } from "../files/result-files.js";
import type { ResultLayout } from "../files/result-values.js";
import type { ElementSource } from "../files/stacked-arrays.js";
import { earlyCopyLimits } from "../limits.js";
import { copiesResultsOf } from "./container.js";
import {
  type ContainerContent,
  type CopiedResults,
  type DiskResult,
  type ResultArray,
  readDiskResult,
} from "./container-results.js";

type WaitingResult = readonly [at: number, result: WrittenResult];

/** `add` each result, `settle` after the last, and pass this to `endContainer`. Always end with `drop`. */
export class EarlyCopy implements CopiedResults {
  readonly draft: FileDraft;
  readonly #content: ContainerContent;
  readonly #holds: boolean;
  #addedCount = 0;
  #addedBytes = 0;
  /** An estimate of the size of all results. */
  #expectedBytes = 0;
  readonly #waiting: WaitingResult[] = [];
  readonly #results = new Map<number, DiskResult>();
  #file: PartialFile | undefined;
  #work: Promise<void> = Promise.resolve();
  #isDropped = false;
  /** The type of the rows in the stacked array. Rows of another type would overlap them. */
  #rowDtype: string | undefined;

  /** @param holds - whether the results are copied however large they are */
  constructor(content: ContainerContent, draft: FileDraft, holds: boolean) {
    this.#content = content;
    this.draft = draft;
    this.#holds = holds;
  }

  /** Whether the copy has taken any space, even if it has been dropped since. */
  get hasBegun(): boolean {
    return this.#file !== undefined;
  }

  /** Takes the only result of a call. @param callMs - how long the call took */
  add(at: number, result: WrittenResult, callMs = 0): void {
    if (this.#isDropped || result.shapes === undefined) return;
    this.#addedBytes += result.bytes;
    this.#addedCount += 1;
    if (result.bytes < SHARED_MIN_BYTES || callMs > earlyCopyLimits.callMs) return;
    const { count, layout } = this.#content;
    const expectedBytes = this.#addedBytes * Math.max(1, count / this.#addedCount);
    if (!this.#holds && !copiesResultsOf(this.#content, expectedBytes)) return;
    if (layout !== null && !hasFixedRows(layout)) return;
    this.#expectedBytes = expectedBytes;
    if (this.#waiting.push([at, result]) > 1) return;
    this.#work = this.#work.then(() => this.#copyWaiting()).catch(() => void this.drop());
  }

  /** Copies in groups, because each step of a copy waits in the thread pool behind the syncs of results. */
  async #copyWaiting(): Promise<void> {
    const { paths } = this.#content;
    while (this.#waiting.length > 0 && !this.#isDropped) {
      const disk = await statfs(paths.records);
      if (disk.bavail * disk.bsize < earlyCopyLimits.freeFactor * this.#expectedBytes)
        return void this.drop();
      this.#file ??= await PartialFile.create(join(paths.records, basename(paths.container)));
      const file = this.#file;
      const copies = this.#takeGroup().map(([at, written]) => this.#copy(file, at, written));
      // The file must stay open until the last copy has ended.
      await Promise.allSettled(copies);
      await Promise.all(copies);
    }
  }

  #takeGroup(): WaitingResult[] {
    let count = 0;
    for (let bytes = 0; bytes < earlyCopyLimits.bytesAtOnce; count++) {
      const next = this.#waiting[count];
      if (next === undefined || count === earlyCopyLimits.resultsAtOnce) break;
      bytes += next[1].bytes;
    }
    return this.#waiting.splice(0, count);
  }

  async #copy(file: PartialFile, at: number, written: WrittenResult): Promise<void> {
    const { paths, layout } = this.#content;
    const result = await readDiskResult(paths.payload, written);
    if (result === undefined) return;
    if (layout !== null) {
      await this.#copyRow(file, at, result.arrays[0]?.elements);
      this.#results.set(at, result);
      return;
    }
    const arrays: ResultArray[] = [];
    for (const array of result.arrays) arrays.push(await this.#copyArray(file, array));
    this.#results.set(at, { ...result, arrays });
  }

  /** The stacked array is the first thing in a container, so the addresses of its rows are known. */
  async #copyRow(file: PartialFile, at: number, elements: ElementSource | undefined) {
    const range = largeRange(elements);
    this.#rowDtype ??= elements?.dtype;
    if (range === undefined || elements?.dtype !== this.#rowDtype) return;
    await file.copy(range, this.draft.nextArrayAddress() + at * range.length);
  }

  /** @returns the array as the container will refer to it */
  async #copyArray(file: PartialFile, array: ResultArray): Promise<ResultArray> {
    const range = largeRange(array.elements);
    if (range === undefined) return array;
    const dataset = (await array.copy()) as StreamedDatasetNode;
    const address = this.draft.nextArrayAddress();
    const member = this.draft.add(dataset);
    await file.copy(range, address);
    return { ...array, copy: () => member };
  }

  /** Waits for the copies. @returns false if the copy has been dropped, and its draft cannot be used */
  async settle(): Promise<boolean> {
    await this.#work;
    if (this.#isDropped) await this.drop();
    return !(this.#isDropped && this.hasBegun);
  }

  resultAt(at: number): DiskResult | undefined {
    return this.#results.get(at);
  }

  async publish(tree: GroupNode): Promise<void> {
    const { paths, guard } = this.#content;
    await (this.#file as PartialFile).publish(paths.container, tree, guard);
  }

  /** Stops copying, and frees the space of an unpublished copy. Never rejects. */
  drop(): Promise<void> {
    if (!this.#isDropped) this.#work = this.#work.then(() => this.#file?.discard());
    this.#isDropped = true;
    return this.#work;
  }
}

/** Whether each result is one piece of the stacked array, of a size that does not depend on the others. */
const hasFixedRows = ({ slot, stackAt }: ResultLayout): boolean =>
  sizeOf(slot.slice(0, stackAt)) === 1 && slot.every(Number.isFinite);

/** Returns the place of elements that are worth a copy of their own. */
function largeRange(elements: ElementSource | undefined) {
  if (elements?.file === undefined) return undefined;
  const length = sizeOf(elements.shape) * missingElement(elements.dtype).length;
  return length < SHARED_MIN_BYTES ? undefined : { ...elements.file, length };
}
