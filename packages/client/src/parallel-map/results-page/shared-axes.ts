// Finds the arrays that serve as the axis of others, such as `freqs` beside a spectrum: they are strictly
// monotonic, and the same in all previewed calls. The HTML report plots the others against them. Call
// `SharedAxes.preview` for each call, and then `finish` once.
import type { ArrayPreview } from "@acme/protocol/dashboard";
import type { NumericArray } from "@acme/runs";
import { createArrayPreview } from "./array-preview.js";

function isMonotonic({ shape, data }: NumericArray): boolean {
  const direction = Math.sign((data[1] ?? Number.NaN) - (data[0] ?? 0));
  const keepsDirection = (value: number, at: number) =>
    Number.isFinite(value) && (at === 0 || direction * (value - (data[at - 1] as number)) > 0);
  return shape.length === 1 && data.length > 2 && data.every(keepsDirection);
}

const isSameArray = (a: NumericArray, b: NumericArray): boolean =>
  a.name === b.name &&
  a.data.length === b.data.length &&
  a.data.every((value, at) => value === b.data[at]);

export class SharedAxes {
  /** The monotonic arrays that all calls so far have in common. */
  #candidates: readonly NumericArray[] | undefined;
  #callCount = 0;

  /** Returns the previews of a call's arrays. Their axes are provisional, but take their room in the report. */
  preview(call: number, arrays: readonly NumericArray[]): ArrayPreview[] {
    const candidates = this.#candidates ?? arrays.filter(isMonotonic);
    this.#candidates = candidates.filter((one) => arrays.some((array) => isSameArray(one, array)));
    this.#callCount += 1;
    return arrays.map((array) => this.#withAxis(createArrayPreview(call, array)));
  }

  /** Gives the previews their final axes, and drops the previews of the axes themselves. */
  finish(previews: readonly ArrayPreview[]): ArrayPreview[] {
    // A single call does not show whether a monotonic array is an axis or a result.
    if (this.#callCount < 2) this.#candidates = [];
    const finalPreviews = previews.map((preview) => this.#withAxis(preview));
    const axisNames = new Set(finalPreviews.map(({ axis }) => axis?.name));
    return finalPreviews.filter(({ name }) => !axisNames.has(name));
  }

  #withAxis(preview: ArrayPreview): ArrayPreview {
    const { name, shape, indexes } = preview;
    const array = this.#candidates?.find(({ data }) => data.length === Math.max(...shape));
    if (!array || !indexes || array.name === name) return { ...preview, axis: undefined };
    return {
      ...preview,
      axis: { name: array.name, values: indexes.map((at) => array.data[at] as number) },
    };
  }
}
