// Reads a run's results for Python: as the stored pickle, as the datasets of a recipe, or converted to a pickle.
// Large files are only located, and Python reads them itself. No code is executed except what `readResults` loads.
import { type DatasetSummary, type NDArray, textWidth } from "@acme/hdf5";
import type { ValueData } from "@acme/protocol";
import { PyTuple, pythonNode, writePickle } from "@acme/python";
import { readPart, readStart } from "../files/frame-files.js";
import { activeReadListener } from "../files/read-listener.js";
import type { WrittenResult } from "../files/result-files.js";
import { inspectStored, storedFile } from "../files/stored-files.js";
import { resultLimits, storageLimits } from "../limits.js";
import type { StoredRun } from "../records/run-file.js";
import { type CallState, RunState } from "../state/run-state.js";
import { type OpenTable, openTable } from "./open-table.js";
import { prefetch } from "./prefetch.js";
import { valueOfCall } from "./read-results.js";
import { RunParts } from "./run-parts.js";
import {
  arrayShapes,
  elementsIn,
  finishedCall,
  plainDatasetsIn,
  type ResultPlace,
  readCallArrays,
} from "./stored-calls.js";

/** One result, ready to be read for Python. */
export interface ResultForPython {
  /** The result's file, if loading the result could execute code from it. */
  readonly executes: string | undefined;
  /** Returns no promise for what is in memory, since that would cost more than the rest. */
  read(): ValueData | Promise<ValueData>;
}

/** A run's results, as they were when it was opened. */
export class PythonValues {
  readonly parts: RunParts;
  readonly #state: RunState;
  #table: Promise<OpenTable> | undefined;

  constructor(state: RunState) {
    this.#state = state;
    this.parts = new RunParts(state);
  }

  static async load(storedRun: StoredRun): Promise<PythonValues> {
    return new PythonValues(await RunState.load(storedRun));
  }

  get count(): number {
    return this.#state.count;
  }

  /**
   * Returns the results at the first of these positions: those that are small and intact, or else one.
   *
   * @throws NoResultError for the first position
   */
  async leading(positions: readonly [number, ...number[]]): Promise<ResultForPython[]> {
    // An observed call depends on each result that is noted, so none is read ahead for it.
    const count = activeReadListener() ? 1 : resultLimits.callsAtOnce;
    await this.parts.note(`position ${positions[0]}`);
    const state = this.#state;
    // Looking at one call first keeps a run of large results from being examined again and again.
    const [first] = await this.#smallResults(positions.slice(0, 1));
    if (first !== undefined)
      return [first, ...(await this.#smallResults(positions.slice(1, count)))];
    return [this.#resultOf(await finishedCall(state, positions[0], true))];
  }

  async #smallResults(positions: readonly number[]): Promise<ResultForPython[]> {
    const calls = await this.#state.callsAt(positions, { skipsSizes: true });
    const contents = await prefetch(calls);
    const end = calls.findIndex(({ result }) => !contents.has(result));
    return calls
      .slice(0, end < 0 ? undefined : end)
      .map((call) => this.#resultOf(call, contents.get(call.result)));
  }

  /** Returns a result that may be newer than this state, in a run that this process owns. */
  inFolder(folder: string, position: number, written: WrittenResult): ResultForPython {
    const result = { written, folder, place: "payload" } as const;
    return this.#resultOf({ id: position, at: position, result });
  }

  /** @param content - the verified bytes of the result's main file */
  #resultOf(call: ResultPlace, content?: Buffer): ResultForPython {
    const { written, folder } = call.result as Stored;
    const isOnlyArrays = written.shapes !== undefined && !written.apart?.length;
    const read = () => {
      if (written.file.endsWith(".pickle")) return pickleOf(call.result as Stored, content);
      if (written.types === undefined) return this.#converted(call as CallState, content);
      const datasets = content && plainDatasetsIn(content, written.shapes?.length ?? 0);
      if (datasets === undefined) return this.#readDatasets(call);
      const parts = datasets.map((one) => elementsIn(content as Buffer, one));
      return { recipe: written.types.recipe, dtypes: datasets.map(dtypeOf), parts };
    };
    return { executes: isOnlyArrays ? undefined : storedFile(folder, written).path, read };
  }

  async #readDatasets(call: ResultPlace): Promise<ValueData> {
    const result = call.result as Stored;
    const { folder, written } = result;
    const recipe = written.types?.recipe;
    const names = [...arrayShapes(written).keys()];
    const file = isForPythonToRead(result) ? storedFile(folder, written) : undefined;
    const summary = file && (await inspectStored(file));
    const found = names.map((name) => summary?.datasets.find((one) => one.name === name));
    if (found.length > 0 && found.every((one) => one && (one.dtype ?? one.textType))) {
      const datasets = found as DatasetSummary[];
      const ranges = datasets.map(
        ({ contiguous: one }) => [one?.at ?? 0, one?.bytes ?? 0] as const,
      );
      return { recipe, dtypes: datasets.map(dtypeOf), parts: [], file: locate(result, ranges) };
    }
    const arrays = await readCallArrays(this.#state, call, names);
    const encoded = names.map((name) => encodeArray(arrays.get(name) as NDArray));
    return { recipe, dtypes: encoded.map(([dtype]) => dtype), parts: encoded.map(([, x]) => x) };
  }

  /** Pickles the value that `readResults` returns, for results of programs, JavaScript and Python files. */
  async #converted(call: CallState, content: Buffer | undefined): Promise<ValueData> {
    const { shapes, apart = [], form } = (call.result as Stored).written;
    const isTuple = form ? form.of === "tuple" : (shapes?.length ?? 1) + apart.length !== 1;
    this.#table ??= openTable(this.#state);
    const value = await valueOfCall(this.#state, (await this.#table).table, call, content);
    const node = isTuple ? new PyTuple(value as never[]) : value;
    return { parts: [writePickle(node as never, { convert: pythonNode }).bytes] };
  }
}

type Stored = NonNullable<ResultPlace["result"]>;

/** An observed call would come to depend on the file, which `tidy` deletes, and not only on its value. */
const isForPythonToRead = ({ place, written }: Stored): boolean =>
  place !== "container" && written.bytes > storageLimits.smallBytes && !activeReadListener();

function locate({ folder, written }: Stored, ranges?: Located["ranges"]): Located {
  const { path, part } = storedFile(folder, written);
  const { bytes, crc32 } = written;
  const at = part?.at ?? 0;
  return { path, at, bytes, crc32, ranges: ranges ?? [[at, bytes]] };
}

type Located = NonNullable<ValueData["file"]>;

function pickleOf(result: Stored, content: Buffer | undefined): ValueData {
  if (content !== undefined) return { parts: [content] };
  if (isForPythonToRead(result)) return { parts: [], file: locate(result) };
  const { path, part } = storedFile(result.folder, result.written);
  const start = readStart(path, part);
  return { parts: [readPart(start, { at: 0, length: start.size })] };
}

/** NumPy has one type for text of a fixed width, whether it is ASCII or UTF-8. */
const dtypeOf = ({ dtype, textType }: DatasetSummary): string =>
  dtype ?? `S${textWidth(textType as string)}`;

/** Text is ended by NUL, which it cannot contain, since padding it to one width may take far more. */
function encodeArray({ data, dtype }: NDArray): [dtype: string, bytes: Uint8Array] {
  if (ArrayBuffer.isView(data))
    return [dtype, new Uint8Array(data.buffer, data.byteOffset, data.byteLength)];
  return ["str", Buffer.concat((data as readonly string[]).map((one) => Buffer.from(`${one}\0`)))];
}
