// Reads what single calls of a run have returned, from their files or from the container that has taken
// their place. It sees the run as it was when it was opened, and changes nothing.
import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import {
  type DatasetSummary,
  type GroupIndex,
  indexGroups,
  inspectFile,
  type NDArray,
  readDataset,
} from "@acme/hdf5";
import {
  describeResult,
  outputFile,
  outputsApart,
  payloadFile,
  type WrittenResult,
} from "../calls/result-files.js";
import { countInside } from "../folder/container.js";
import { isInContainer, type KnownRun } from "../folder/run-description.js";
import { StackedReader } from "../folder/stacked-reader.js";
import { taskIdAt } from "../rerun/match-calls.js";
import { CallIndex, type IndexedCall } from "./call-index.js";
import { checkedStart } from "./object-files.js";

/** One call, and where its result is. */
export interface StoredCall extends Pick<IndexedCall, "entry"> {
  readonly at: number;
  readonly id: number;
  /** Undefined if it has none. */
  readonly result: WrittenResult | undefined;
  /** Its HDF5 file is gone, and the container has what was in it. */
  readonly isInside: boolean;
}

/** The outputs of a result that are arrays, by their names. */
export function arrayShapes({ shapes = [], apart }: WrittenResult): Map<string, readonly number[]> {
  const others = outputsApart(apart);
  const all = Array.from({ length: shapes.length + (apart?.length ?? 0) }, (_, k) => `result_${k}`);
  const names = all.filter((name) => !Object.hasOwn(others, name));
  return new Map(names.map((name, k) => [name, shapes[k] as readonly number[]]));
}

/** A container that holds all results. */
interface Holder {
  /** Tells it from one that has replaced it. */
  readonly stamp: string;
  readonly groups: GroupIndex | undefined;
  readonly stacked: StackedReader | undefined;
}

export class StoredCalls {
  readonly count: number;
  readonly payload: string;
  readonly #known: KnownRun;
  readonly #index: CallIndex;
  readonly #holder: Holder | undefined;

  private constructor(known: KnownRun, index: CallIndex, holder: Holder | undefined) {
    this.count = known.run.count ?? index.end;
    this.payload = known.paths.payload;
    this.#known = known;
    this.#index = index;
    this.#holder = holder;
  }

  static async open(known: KnownRun): Promise<StoredCalls> {
    const index = await CallIndex.read(known);
    if (!isInContainer(known.run) || (await countInside(known)) === undefined) {
      return new StoredCalls(known, index, undefined);
    }
    const { container } = known.paths;
    const stamp = stampOf(container);
    const [groups, stacked] = [await indexGroups(container), await StackedReader.open(known)];
    return new StoredCalls(known, index, { stamp, groups, stacked });
  }

  async callsAt(positions: readonly number[]): Promise<StoredCall[]> {
    const { run, calls } = this.#known;
    const ids = positions.map((at) => taskIdAt(calls, at));
    const found: StoredCall[] = [];
    for (const [k, { file, entry }] of this.#index.callsOf(ids).entries()) {
      const [at, id] = [positions[k] as number, ids[k] as number];
      const told = entry?.state === "done" ? entry : undefined;
      const isInside = !file && this.#holder !== undefined && (!told || told.shapes !== undefined);
      let result: WrittenResult | undefined = isInside || told?.file === file ? told : undefined;
      if (!result && isInside) result = await this.#describeInside(at, id);
      // Without flushing, only a checksum in the journal shows that a file is whole.
      else if (!result && file && run.fsync) result = await describeResult(this.payload, file);
      found.push({ at, id, entry, result, isInside });
    }
    return found;
  }

  /** For a call whose line in the journal was lost in a crash before the run was tidied. */
  async #describeInside(at: number, id: number): Promise<WrittenResult | undefined> {
    const { groups, stacked } = this.#holder as Holder;
    const { name } = this.#known.paths;
    const own = (await groups?.([`comp_${at}`]))?.get(`comp_${at}`) ?? [];
    const shapes = [...(stacked ? [stacked.shapeAt(at)] : []), ...own.map(({ shape }) => shape)];
    const apart: string[] = [];
    for (let k = 0; k <= shapes.length + apart.length; k++) {
      const file = outputFile(name, id, k);
      if (existsSync(join(this.payload, file))) apart.push(file);
    }
    const result = { file: payloadFile(name, id), bytes: 0, crc32: 0, shapes, apart };
    return shapes.length === 0 ? undefined : result;
  }

  /**
   * Some arrays of a call that is done.
   *
   * @throws Error if its file is gone or damaged, or the container has been replaced
   */
  async arraysOf(call: StoredCall, names: readonly string[]): Promise<Map<string, NDArray>> {
    const result = call.result as WrittenResult;
    const arrays = new Map<string, NDArray>();
    const read = async (path: string, summaries: readonly DatasetSummary[] = []) => {
      for (const one of summaries.filter(({ name }) => names.includes(name))) {
        arrays.set(one.name, (await readDataset(path, one)) as NDArray);
      }
    };
    if (call.isInside) {
      const { container } = this.#known.paths;
      const { stamp, groups, stacked } = this.#holder as Holder;
      const first = names.includes("result_0") && stacked?.read([call.at]);
      if (first) arrays.set("result_0", first.get(call.at) as NDArray);
      const name = `comp_${call.at}`;
      if (arrays.size < names.length) await read(container, (await groups?.([name]))?.get(name));
      if (stampOf(container) !== stamp) throw new Error(`${container} has been replaced meanwhile`);
    } else {
      const { path, bytes, size } = checkedStart(join(this.payload, result.file), result);
      await read(path, (await inspectFile(bytes.length === size ? bytes : path, names))?.datasets);
    }
    if (arrays.size === names.length) return arrays;
    throw new Error(`the result of call ${call.id} is damaged`);
  }
}

function stampOf(path: string): string {
  const { ino, mtimeMs } = statSync(path);
  return `${ino} ${mtimeMs}`;
}
