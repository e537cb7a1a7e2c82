// Lines up the columns of the frames that calls returned in one field, and names the columns of their long table.
// Python's `_long_table.py` follows the same rules.
import { getOrInsert } from "@acme/runtime/values";
import { fieldNames, ownName, reserveName } from "../../container/fields.js";
import type { FrameVector, ResultFrame } from "./result-frames.js";

interface Slot {
  readonly isIndex: boolean;
  /** Null if the frames have given it none, or, as series, different ones. */
  name: string | null;
  readonly defaultName: string;
}

/** The key and name of an index that has one level and no name. */
const plainIndex = "index";

/** The levels of the index and the columns that any of the frames has, in order of their first appearance. */
export class FrameColumns {
  readonly #slots = new Map<string, Slot>();
  #hasRows = false;

  /** Empty frames count only if all are empty, since they are often made without the usual index or columns. */
  add(frame: ResultFrame): void {
    if (frame.rowCount === 0 && this.#hasRows) return;
    if (frame.rowCount > 0 && !this.#hasRows) this.#slots.clear();
    this.#hasRows = frame.rowCount > 0;
    for (const [key, { name }, slot] of keyedVectors(frame)) {
      if (frame.rowCount === 0 && slot.isIndex && name === null) continue;
      const known = getOrInsert(this.#slots, key, () => ({ ...slot, name }));
      if (known.name !== name) known.name = null;
    }
  }

  /**
   * Call this after all frames have been added. The frames' own names stay, and the others get a prefix.
   *
   * @returns the names of the columns, and a function that finds the vectors of a frame by their places in `own`
   */
  layOut(call: string, inputs: readonly string[]) {
    const slots = [...this.#slots].sort(([, a], [, b]) => Number(b.isIndex) - Number(a.isIndex));
    const places = new Map(slots.map(([key], place) => [key, place]));
    // A column keeps its name before a level of the index does.
    const named = [...this.#slots.values()]
      .filter(({ name }) => name !== null)
      .sort((a, b) => Number(a.isIndex) - Number(b.isIndex));
    const givenNames = fieldNames(named.map(({ name }) => [name as string]));
    const given = new Map(named.map((slot, k) => [slot, givenNames[k]]));
    const usedNames = new Set(givenNames);
    const own = slots.map(([, slot]) => given.get(slot) ?? ownName(slot.defaultName, usedNames));
    return {
      own,
      inputs: inputs.map((name) => reserveName(name, usedNames, "input_")),
      call: ownName(call, usedNames),
      position: ownName("position", usedNames),
      vectorsOf(frame: ResultFrame): [place: number, vector: FrameVector][] {
        const index =
          frame.index.length === 0 && places.has(plainIndex) ? [numbering(frame)] : frame.index;
        return keyedVectors({ ...frame, index }).flatMap(([key, vector]) =>
          places.has(key) ? [[places.get(key) as number, vector]] : [],
        );
      },
    };
  }
}

const numbering = ({ rowCount }: ResultFrame): FrameVector => ({
  name: null,
  read: (count) => Array.from({ length: Math.min(count, rowCount) }, (_, row) => row),
});

/** Gives each vector a key that its counterparts in other frames have too. */
function keyedVectors({ index, columns, isSeries }: ResultFrame) {
  const counts = new Map<string, number>();
  const keyed = (key: string, vector: FrameVector, slot: Omit<Slot, "name">) => {
    const count = counts.get(key) ?? 0;
    counts.set(key, count + 1);
    return [count === 0 ? key : `${count} ${key}`, vector, slot] as const;
  };
  return [
    ...index.map((level, k) => {
      const defaultName = index.length === 1 ? plainIndex : `level_${k}`;

      const key = level.name === null ? defaultName : `level ${level.name}`;
      return keyed(key, level, { isIndex: true, defaultName });
    }),
    ...columns.map((column) =>
      keyed(isSeries ? "series" : `column ${column.name ?? ""}`, column, {
        isIndex: false,
        defaultName: "values",
      }),
    ),
  ];
}
