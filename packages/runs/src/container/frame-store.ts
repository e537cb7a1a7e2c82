// Keeps the data frames of a run until its container is written: small columns in memory, and of large ones
// only their place in the call's file.
import { arrayOfBytes, type Dtype, dataset, streamedDataset } from "@acme/hdf5";
import type { Frame } from "@acme/python";
import { elementsInFile, stackedElements, toFixedWidth } from "../files/stacked-arrays.js";
import { resultLimits, storageLimits } from "../limits.js";
import { frameGroup, frameVectors, type VectorStore } from "./frame-groups.js";

/** Builds the groups of all frames of one container, within budgets for columns, text and numbers that they share. */
export class FrameStore {
  readonly #copiesLarge: boolean;
  #vectorsLeft: number = resultLimits.frameColumns;
  #textBytesLeft: number = resultLimits.textBytes;
  #numberBytesLeft: number = storageLimits.stackBytes;

  constructor(copiesLarge: boolean) {
    this.#copiesLarge = copiesLarge;
  }

  /**
   * Builds the group of a frame. Without `copiesLarge`, a frame with a large column is refused.
   *
   * @param path - of the file that has the frame
   * @param offsetOf - finds a column in that file
   * @returns undefined if the frame exceeds a limit
   */
  add(frame: Frame, path: string, offsetOf: (data: Uint8Array) => number | undefined) {
    const vectors = frameVectors(frame);
    const texts = vectors.filter(({ elements }) => elements === "str");
    const textBytes = texts.reduce((sum, { data }) => sum + data.length, 0);
    if (vectors.length > this.#vectorsLeft || textBytes > this.#textBytesLeft) return undefined;
    if (!this.#copiesLarge && vectors.some(({ data }) => isLarge(data))) return undefined;
    this.#vectorsLeft -= vectors.length;
    this.#textBytesLeft -= textBytes;
    const store: VectorStore = ({ elements, data, length }, attributes) => {
      const [shape, dtype] = [[length], elements as Dtype];
      if (dtype === "str") {
        const lines = data.toString().split("\0", length);
        return dataset(toFixedWidth({ data: lines, shape, dtype }), { attributes });
      }
      const start = isLarge(data) || this.#numberBytesLeft < 0 ? offsetOf(data) : undefined;
      if (start === undefined) {
        this.#numberBytesLeft -= data.length;
        // A view would keep the whole file in memory.
        return dataset(arrayOfBytes(new Uint8Array(data), dtype, shape), { attributes });
      }
      const source = elementsInFile(path, start, { shape, dtype });
      const { blocks } = stackedElements({ slot: shape, stackAt: 0, dtype }, [source]);
      return streamedDataset({ shape, dtype, blocks, attributes });
    };
    return frameGroup(frame, store);
  }
}

const isLarge = (data: Uint8Array): boolean => data.length > storageLimits.smallBytes;
