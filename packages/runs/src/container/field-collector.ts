// Collects the fields of object results into columns for the container (a run's combined HDF5 file). A cell
// is one call's value in a column. Scalars and small arrays are kept in memory; for large arrays, only
// their location is kept.
//
// Start at `collectFields`, which feeds each call's files to a `FieldCollector`. `EarlyFields` begins the same work
// while the run is in progress.
import { basename } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type GroupNode, isStorableText, type NDArray, readDataset } from "@acme/hdf5";
import { getOrInsert, sizeOf } from "@acme/runtime/values";
import { onlyElement } from "../files/array-values.js";
import type { WrittenResult } from "../files/result-files.js";
import { separateOutputs } from "../files/result-names.js";
import { hasStorableTexts } from "../files/result-values.js";
import {
  copyArrayData,
  type ElementSource,
  elementsInFile,
  toElementSource,
  toFixedWidth,
} from "../files/stacked-arrays.js";
import { inspectStored, type StoredFile, storedFile } from "../files/stored-files.js";
import { isSmallJson } from "../inputs/arguments-text.js";
import { resultLimits, storageLimits } from "../limits.js";
import { fieldKey, type Scalar, toScalar } from "./fields.js";
import { FrameStore } from "./frame-store.js";
import type { LeftOut } from "./left-out.js";
import {
  hasUnread,
  type ObjectFile,
  objectFiles,
  readFields,
  type StoredFields,
  tryAsArray,
} from "./object-files.js";

/** One field of one call. `texts` holds strings whose lengths vary too much for a fixed-width type. */
export type Cell =
  | Scalar
  | { readonly json: string }
  | { readonly elements: ElementSource }
  | { readonly texts: NDArray }
  | { readonly frame: GroupNode };

/** One field of all calls. */
export interface FieldColumn {
  readonly path: readonly string[];
  /** Indexed by position. A cell is undefined if the call's field is missing or null. */
  readonly cells: (Cell | undefined)[];
}

/** The fields collected from all results of a run. */
export interface CollectedFields {
  readonly columns: readonly FieldColumn[];
  /** The values that are only in the per-call files. */
  readonly leftOut: LeftOut;
  /** Positions of the calls whose files are gone or damaged. */
  readonly lost: ReadonlySet<number>;
}

/**
 * Collects the fields of all results.
 *
 * @param options - `copiesLarge` includes large arrays; `early` has the fields collected during the run
 * @returns undefined if all results are HDF5 files, and none is a named tuple
 */
export async function collectFields(
  payload: string,
  results: readonly (WrittenResult | undefined)[],
  {
    copiesLarge,
    early,
  }: { readonly copiesLarge: boolean; readonly early?: EarlyFields | undefined },
): Promise<CollectedFields | undefined> {
  const { collector, next, waiting } = early?.take(copiesLarge) ?? newCollection(copiesLarge);
  let count = collector.calls;
  for (let at = next; at < results.length; at++) {
    const result = results[at];
    if (result?.shapes !== undefined && result.apart === undefined) continue;
    const files = result === undefined ? [] : (waiting.get(at) ?? objectFiles(payload, result));
    if (files.length === 0) continue;
    collector.add(at, files);
    // Reading is synchronous, so yield regularly to let heartbeats go out.
    if (++count % resultLimits.callsAtOnce === 0) await nextTurn();
  }
  for (const [at, outputs] of collector.singleOutputs(results)) {
    await collector.addOutputs(at, payload, results[at] as WrittenResult, outputs);
    if (++count % resultLimits.callsAtOnce === 0) await nextTurn();
  }
  return count === 0 ? undefined : collector.collected;
}

interface Collection {
  readonly collector: FieldCollector;
  /** The first position that the collector has not seen. */
  next: number;
  /** The files of later positions, with their content. */
  readonly waiting: Map<number, readonly ObjectFile[]>;
}

const newCollection = (copiesLarge: boolean): Collection => ({
  collector: new FieldCollector(copiesLarge),
  next: 0,
  waiting: new Map(),
});

/**
 * Collects fields while a run goes on, from the content that workers send with small results. It opens no file.
 *
 * Results are collected in the order of their positions, so that the order and names of columns do not depend
 * on timing. Collection therefore stops at the first call without content, such as a failed or resumed one.
 * {@link collectFields} continues from there, and opens only the files whose content is not waiting here.
 */
export class EarlyFields {
  readonly #payload: string;
  readonly #copiesLarge: boolean;
  #collection: Collection | undefined;
  #waitingBytes = 0;

  constructor(payload: string, { copiesLarge }: { readonly copiesLarge: boolean }) {
    this.#payload = payload;
    this.#copiesLarge = copiesLarge;
    this.#collection = newCollection(copiesLarge);
  }

  /** @param content - as in {@link WrittenResult} */
  add(at: number, result: WrittenResult, content: string | undefined): void {
    const collection = this.#collection;
    if (collection === undefined) return;
    const { collector, waiting } = collection;
    if (at < collection.next || waiting.has(at)) {
      // A second result of one call makes the collected cells stale.
      this.#collection = undefined;
      return;
    }
    const isFull = this.#waitingBytes >= storageLimits.contentsWaitingBytes;
    if (content === undefined || (isFull && at > collection.next)) return;
    waiting.set(at, objectFiles(this.#payload, result, Buffer.from(content, "base64")));
    this.#waitingBytes += waitingBytes(result.bytes);
    // Limit the work per turn: a slow call may have held back many results, and heartbeats must still go
    // out.
    for (let left = resultLimits.callsAtOnce; left > 0; left--) {
      const files = waiting.get(collection.next);
      if (files === undefined) return;
      collector.add(collection.next, files);
      waiting.delete(collection.next++);
      this.#waitingBytes -= waitingBytes(files[0]?.content?.length ?? 0);
    }
  }

  /** Hands the collection over, once. Returns undefined if it was made for another form of container. */
  take(copiesLarge: boolean): Collection | undefined {
    const collection = this.#collection;
    this.#collection = undefined;
    return copiesLarge === this.#copiesLarge ? collection : undefined;
  }
}

/** Estimates the memory of a waiting file, with its path and the objects that describe it. */
const waitingBytes = (contentBytes: number): number => contentBytes + 512;

/** A dataset in a call's file, and the name of the field that it provides. */
interface Output {
  readonly field: string;
  readonly dataset: string;
  readonly isSingle: boolean;
}

/** Lists each dataset under its own name and, for a named tuple, also under the member's name. */
function listOutputs({ shapes = [], apart, names }: WrittenResult): Output[] {
  const separateFiles = separateOutputs(apart);
  return Array.from({ length: shapes.length + (apart?.length ?? 0) }, (_, k) => `result_${k}`)
    .filter((dataset) => !Object.hasOwn(separateFiles, dataset))
    .flatMap((dataset, k) => {
      const isSingle = sizeOf(shapes[k] ?? []) === 1;
      return [names?.[k] ?? [], dataset].flat().map((field) => ({ field, dataset, isSingle }));
    });
}

/** Returned in place of a cell for a value that the container leaves out. */
const unstorable = Symbol("unstorable");

/** Builds the columns within fixed memory budgets. Add each call, and then read `collected`. */
class FieldCollector {
  /** How many calls have been added. */
  calls = 0;
  readonly #copiesLarge: boolean;
  readonly #columns = new Map<string, FieldColumn>();
  readonly #omitted = new Map<string, Map<number, string>>();
  readonly #frames: FrameStore;
  readonly #lost = new Set<number>();
  #textBytesLeft: number = resultLimits.textBytes;
  #arrayBytesLeft: number = storageLimits.stackBytes;
  /** Caches the array that was re-read last, because it is requested in pieces. */
  #lastReread: { readonly of: object; readonly elements: ElementSource } | undefined;

  constructor(copiesLarge: boolean) {
    this.#frames = new FrameStore(copiesLarge);
    this.#copiesLarge = copiesLarge;
  }

  get collected(): CollectedFields {
    // Drop a column whose values are all either null or left out, since it would be empty.
    const columns = [...this.#columns.values()].filter(
      ({ path, cells }) => !this.#omitted.has(path.join(".")) || cells.some((c) => c !== undefined),
    );
    return { columns, leftOut: this.#omitted, lost: this.#lost };
  }

  add(at: number, files: readonly ObjectFile[]): void {
    this.calls += 1;
    let storedFields: StoredFields[];
    try {
      storedFields = files.map((file) => readFields(file, { withFrames: true }));
    } catch {
      this.#lost.add(at);
      return;
    }
    for (const [k, stored] of storedFields.entries()) {
      const file = files[k] as ObjectFile;
      const heldFrames = stored.frames.filter((one) => this.#addFrame(at, one, { file, stored }));
      // The labelled values of a series are fields too. Its group has those that cannot be.
      const isInSeries = (path: readonly string[]) =>
        heldFrames.some((one) => one.isWhole || fieldKey(one.path) === fieldKey(path.slice(0, -1)));
      for (const [index, { path }] of stored.fields.entries()) {
        const cell = this.#toCell(file, stored, index);
        const column = cell === unstorable ? undefined : this.#getOrAddColumn(path);
        if (column !== undefined) column.cells[at] = cell as Cell | undefined;
        else if (!isInSeries(path)) this.#omit(path, at, file);
      }
    }
  }

  /** @returns whether the container will hold the frame */
  #addFrame(
    at: number,
    { path, frame }: StoredFields["frames"][number],
    source: Omit<FieldSource, "index">,
  ): boolean {
    const built = this.#frames.add(frame, source.file.path, source.stored.offsetOf);
    const column = built && this.#getOrAddColumn(path);
    if (built === undefined || column === undefined) {
      this.#omit(path, at, source.file);
      return false;
    }
    column.cells[at] = { frame: built.member };
    for (const name of built.leftOut) this.#omit([...path, name], at, source.file);
    return true;
  }

  #omit(path: readonly string[], at: number, file: ObjectFile): void {
    const name = path.join(".");
    if (!this.#omitted.has(name) && this.#omitted.size >= resultLimits.fields) return;
    getOrInsert(this.#omitted, name, () => new Map()).set(at, basename(file.path));
  }

  /**
   * Yields each call's position with the scalar datasets that should also appear in columns, as they do in
   * the table. Members of named tuples always do. Members of plain tuples do only if the column exists
   * already, because another call's tuple contained `None`.
   */
  *singleOutputs(results: readonly (WrittenResult | undefined)[]): Generator<[number, Output[]]> {
    const existingColumns = [...this.#columns.values()]
      .filter(({ path, cells }) => path.length === 1 && cells.every((c) => typeof c !== "object"))
      .flatMap(({ path }) => path.filter((name) => /^result_\d+$/.test(name)));
    const columnOutputs = (result: WrittenResult | undefined) =>
      result === undefined || (result.names === undefined && existingColumns.length === 0)
        ? []
        : listOutputs(result).filter(
            ({ field, dataset }) => field !== dataset || existingColumns.includes(field),
          );
    if (existingColumns.length === 0 && results.every((result) => result?.names === undefined))
      return;
    const arrayFields = new Set<string>();
    for (const result of results) {
      for (const { field, isSingle } of columnOutputs(result))
        if (!isSingle) arrayFields.add(field);
    }
    for (const field of arrayFields) {
      // Remove the empty column, which would wrongly suggest that no call has a value.
      const cells = this.#columns.get(fieldKey([field]))?.cells;
      if (cells?.every((cell) => cell === undefined)) this.#columns.delete(fieldKey([field]));
    }
    for (const [at, result] of results.entries()) {
      const outputs = columnOutputs(result).filter(({ field }) => !arrayFields.has(field));
      if (outputs.length > 0) yield [at, outputs];
    }
  }

  async addOutputs(at: number, payload: string, result: WrittenResult, outputs: readonly Output[]) {
    const values = await readScalars(storedFile(payload, result), outputs).catch(() => {});
    if (values === undefined) return void this.#lost.add(at);
    for (const { field, dataset } of outputs) {
      const value = values.get(dataset);
      const cell = typeof value === "string" ? this.#cacheText(value, value.length) : value;
      // A complex number has no cell. The container stores it only as a dataset.
      if (cell === undefined || cell === unstorable) continue;
      const column = this.#getOrAddColumn([field]);
      if (column !== undefined) column.cells[at] = cell;
    }
  }

  #getOrAddColumn(path: readonly string[]): FieldColumn | undefined {
    const key = fieldKey(path);
    const isNew = !this.#columns.has(key) && this.#columns.size < resultLimits.fields;
    if (isNew) this.#columns.set(key, { path, cells: [] });
    return this.#columns.get(key);
  }

  #toCell(file: ObjectFile, stored: StoredFields, index: number) {
    const value = stored.fields[index]?.value;
    if (value === undefined || value === null) return undefined;
    const scalar = toScalar(value);
    if (scalar !== undefined && typeof scalar !== "string") return scalar;
    if (scalar !== undefined && isStorableText(scalar))
      return this.#cacheText(scalar, scalar.length);
    const array = scalar === undefined ? tryAsArray(value) : undefined;
    if (array !== undefined && hasStorableTexts(array)) {
      return this.#arrayCell(toFixedWidth(array), { file, stored, index });
    }
    if (!isSmallJson(value, resultLimits.jsonBytes)) return unstorable;
    const json = JSON.stringify(value);
    return this.#cacheText({ json }, json.length);
  }

  #cacheText(cell: Cell, bytes: number): Cell | typeof unstorable {
    if (bytes > this.#textBytesLeft) return unstorable;
    this.#textBytesLeft -= bytes;
    return cell;
  }

  #arrayCell(array: NDArray, source: FieldSource): Cell | typeof unstorable {
    const { data, shape, dtype } = array;
    const { file, stored, index } = source;
    if (dtype === "str") return this.#cacheText({ texts: array }, data.join("").length);
    const isTyped = ArrayBuffer.isView(data);
    const bytes = isTyped ? data.byteLength : sizeOf(shape) * Number(dtype.slice(1));
    if (bytes > storageLimits.smallBytes && !this.#copiesLarge) return unstorable;
    const start = isTyped ? stored.unread.get(data.buffer) : undefined;
    if (isTyped && start !== undefined) {
      return { elements: elementsInFile(file.path, start + data.byteOffset, array) };
    }
    if (bytes <= this.#arrayBytesLeft && !hasUnread(stored.fields[index]?.value, stored)) {
      this.#arrayBytesLeft -= bytes;
      // A view would keep the whole file in memory.
      return { elements: toElementSource({ ...array, data: copyArrayData(data) }) };
    }
    return {
      elements: this.#rereadSource({ ...file, content: undefined }, index, { shape, dtype }),
    };
  }

  /** Returns a source that re-reads an array which is neither kept in memory nor stored in HDF5's byte layout. */
  #rereadSource(
    file: ObjectFile,
    index: number,
    arrayType: Omit<ElementSource, "read">,
  ): ElementSource {
    const read = (at: number, into: Uint8Array) => {
      if (this.#lastReread?.of !== arrayType) {
        const array = tryAsArray(
          readFields(file, { readsAll: true, withFrames: true }).fields[index]?.value,
        );
        this.#lastReread = {
          of: arrayType,
          elements: toElementSource(toFixedWidth(array as NDArray)),
        };
      }
      this.#lastReread.elements.read(at, into);
    };
    return { ...arrayType, read };
  }
}

/** @throws Error if the file is gone or damaged */
async function readScalars(file: StoredFile, outputs: readonly Output[]) {
  const names = outputs.map(({ dataset }) => dataset);
  const summary = await inspectStored(file, names);
  const values = new Map<string, Scalar | undefined>();
  for (const datasetInfo of summary?.datasets.filter(({ name }) => names.includes(name)) ?? []) {
    values.set(
      datasetInfo.name,
      onlyElement((await readDataset(file.path, datasetInfo)) as NDArray),
    );
  }
  return summary && values;
}

interface FieldSource {
  readonly file: ObjectFile;
  readonly stored: StoredFields;
  readonly index: number;
}
