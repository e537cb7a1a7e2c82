// Finds the arrays that could be the axis of others, such as `freqs` beside a spectrum: they are strictly
// monotonic, and the same in all previewed calls. So is a schedule of learning rates, which is why the HTML report
// only offers them. Call `SharedAxes.preview` for each call, and then `finish` once.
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

  /** Returns the previews of a call's arrays. Their axes are provisional, but take their room in the report. */
  preview(call: number, arrays: readonly NumericArray[]): ArrayPreview[] {
    const candidates = this.#candidates ?? arrays.filter(isMonotonic);
    this.#candidates = candidates.filter((one) => arrays.some((array) => isSameArray(one, array)));
    return arrays.map((array) => this.#withAxes(createArrayPreview(call, array)));
  }

  /** Gives the previews their final axes. */
  finish(previews: readonly ArrayPreview[]): ArrayPreview[] {
    return previews.map((preview) => this.#withAxes(preview));
  }

  #withAxes(preview: ArrayPreview): ArrayPreview {
    const { shape, indexes } = preview;
    if (indexes === undefined) return preview;
    const axes = this.#candidates
      ?.filter(({ name, data }) => name !== preview.name && data.length === Math.max(...shape))
      .map(({ name, data }) => ({ name, values: indexes.map((at) => data[at] as number) }));
    return { ...preview, axes };
  }
}
