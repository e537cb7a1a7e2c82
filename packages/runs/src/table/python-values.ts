// Reads a run's results as pickles for Python. Stored pickles are passed through, and other results are
// converted. No code is executed except what `readResults` loads.
import { PyTuple, pythonNode, writePickle } from "@acme/python";
import { readPart, readStart } from "../files/frame-files.js";
import type { WrittenResult } from "../files/result-files.js";
import { storedFile } from "../files/stored-files.js";
import type { StoredRun } from "../records/run-file.js";
import { RunState } from "../state/run-state.js";
import { type OpenTable, openTable } from "./open-table.js";
import { readValue } from "./read-results.js";
import { RunParts } from "./run-parts.js";
import { arrayShapes, finishedCall, type ResultPlace, readCallArrays } from "./stored-calls.js";

/** One result, ready to be pickled for Python. */
export interface ResultForPython {
  /** The result's file, if loading the result could execute code from it. */
  readonly executes: string | undefined;
  /** The recipe that restores the Python types. If set, `pickle` returns the datasets that it refers to. */
  readonly recipe: string | undefined;
  pickle(): Promise<Uint8Array>;
}

/** A snapshot of a run's results. */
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

  /** @throws NoResultError */
  async at(position: number): Promise<ResultForPython> {
    return this.#resultOf(await finishedCall(this.#state, position, true));
  }

  /** Like `at`, for a result that may be newer than the snapshot, in a run that this process owns. */
  inFolder(folder: string, position: number, written: WrittenResult): ResultForPython {
    const result = { written, folder, place: "payload" } as const;
    return this.#resultOf({ id: position, at: position, result });
  }

  #resultOf(call: ResultPlace): ResultForPython {
    const { written, folder } = call.result as NonNullable<ResultPlace["result"]>;
    const file = storedFile(folder, written);
    const { shapes, apart = [], types, form } = written;
    const pickle = async () => {
      if (file.name.endsWith(".pickle")) {
        const start = readStart(file.path, file.part);
        return readPart(start, { at: 0, length: start.size });
      }
      const isTuple = form ? form.of === "tuple" : (shapes?.length ?? 1) + apart.length !== 1;
      if (types === undefined) return this.#pickleConverted(call.id, isTuple);
      const names = [...arrayShapes(written).keys()];
      const arrays = await readCallArrays(this.#state, call, names);
      const datasets = names.map((name) => arrays.get(name));
      // Convert fixed-width text, for which Python has no type, to ordinary strings.
      return toPickle(
        datasets.map((one) => (Array.isArray(one?.data) ? { ...one, dtype: "str" } : one)),
      );
    };
    const isOnlyArrays = shapes !== undefined && apart.length === 0;
    return { executes: isOnlyArrays ? undefined : file.path, recipe: types?.recipe, pickle };
  }

  /** Pickles the value that `readResults` returns, for results of programs, JavaScript and Python files. */
  async #pickleConverted(id: number, isTuple: boolean): Promise<Uint8Array> {
    this.#table ??= openTable(this.#state);
    const value = await readValue(this.#state, (await this.#table).table, id);
    return toPickle(isTuple ? new PyTuple(value as never[]) : value);
  }
}

const toPickle = (value: unknown): Uint8Array =>
  writePickle(value as never, { convert: pythonNode }).bytes;
