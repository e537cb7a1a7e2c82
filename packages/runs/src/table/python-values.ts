// Reads the results of a run for Python: its own pickles as they are, and everything else as a pickle that is
// made here. Executes nothing but what `readResults` loads. Changes nothing in the folder.
import { PyTuple, pythonNode, writePickle } from "@acme/python";
import { readPart, readStart } from "../files/frame-files.js";
import { storedFile } from "../files/stored-files.js";
import type { StoredRun } from "../records/run-file.js";
import { RunState, type StoredResult } from "../state/run-state.js";
import { type RunResults, readResults } from "./read-results.js";
import { arrayShapes, arraysOf, finishedCall } from "./stored-calls.js";

/** A result that has been found. */
export interface ResultForPython {
  /** The file that it is in, if reading it would execute code from there. */
  readonly executes: string | undefined;
  /** If there is one, the pickle holds the datasets that it refers to. */
  readonly recipe: string | undefined;
  pickle(): Promise<Uint8Array>;
}

/** The results of a run as they were when this was made. */
export class PythonValues {
  readonly #state: RunState;
  #results: Promise<RunResults> | undefined;

  private constructor(state: RunState) {
    this.#state = state;
  }

  static async load(storedRun: StoredRun): Promise<PythonValues> {
    return new PythonValues(await RunState.load(storedRun));
  }

  get count(): number {
    return this.#state.count;
  }

  /** @throws NoResultError */
  async at(position: number): Promise<ResultForPython> {
    const call = await finishedCall(this.#state, position);
    const { written, folder } = call.result as StoredResult;
    const file = storedFile(folder, written);
    const { shapes, apart = [], types } = written;
    const pickle = async () => {
      if (file.name.endsWith(".pickle")) {
        const start = readStart(file.path, file.part);
        return readPart(start, { at: 0, length: start.size });
      }
      if (types === undefined)
        return this.#converted(call.id, (shapes?.length ?? 1) + apart.length);
      const names = [...arrayShapes(written).keys()];
      const arrays = await arraysOf(this.#state, call, names);
      const datasets = names.map((name) => arrays.get(name));
      // Python knows no text of a fixed number of bytes.
      return pickleOf(
        datasets.map((one) => (Array.isArray(one?.data) ? { ...one, dtype: "str" } : one)),
      );
    };
    const isOnlyArrays = shapes !== undefined && apart.length === 0;
    return { executes: isOnlyArrays ? undefined : file.path, recipe: types?.recipe, pickle };
  }

  /** The result of a program, of JavaScript or of a Python file, as a JavaScript program gets it. */
  async #converted(id: number, outputs: number): Promise<Uint8Array> {
    const { folder, name } = this.#state.storedRun.paths;
    this.#results ??= readResults(folder, { name });
    const value = await (await this.#results).value(id);
    return pickleOf(outputs > 1 ? new PyTuple(value as never[]) : value);
  }
}

const pickleOf = (value: unknown): Uint8Array =>
  writePickle(value as never, { convert: pythonNode }).bytes;
