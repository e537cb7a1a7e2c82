// Reduces an array of numbers to a small curve or image.
import type { ArrayPreview } from "@acme/protocol/dashboard";
import type { NumericArray } from "@acme/runs";
import { reportLimits } from "./limits.js";

/** Creates the preview of an array. For more than two dimensions, only the first slice is shown. */
export function createArrayPreview(
  call: number,
  { name, shape, data }: NumericArray,
): ArrayPreview {
  const [width = 1, height] = shape.filter((size) => size > 1).reverse();
  const reduced =
    height === undefined ? downsampleCurve(data) : downsampleImage(data, height, width);
  return { call, name, shape, ...reduced };
}

/** Rounds to six digits, which is enough for a plot and keeps the file small. */
const roundForPlot = (value: number): number | null =>
  Number.isFinite(value) ? Number(value.toPrecision(6)) : null;

/** Splits `length` into at most `maxBins` parts, and returns their boundaries, including the end. */
function binEdges(length: number, maxBins: number): number[] {
  const binCount = Math.min(length, maxBins);
  return Array.from({ length: binCount + 1 }, (_, k) => Math.floor((k * length) / binCount));
}

/** Downsamples a curve, keeping the minimum and maximum of each part so that no spike is lost. */
function downsampleCurve(data: Float64Array): Pick<ArrayPreview, "indexes" | "values"> {
  const { curvePoints } = reportLimits;
  const starts = binEdges(data.length, data.length > curvePoints ? curvePoints / 2 : curvePoints);
  const indexes = starts.slice(1).flatMap((end, part) => {
    let low = starts[part] as number;
    let high = low;
    for (let at = low; at < end; at++) {
      const value = data[at] as number;
      if (value < (data[low] as number) || Number.isNaN(data[low])) low = at;
      if (value > (data[high] as number) || Number.isNaN(data[high])) high = at;
    }
    return low === high ? [low] : [Math.min(low, high), Math.max(low, high)];
  });
  return { indexes, values: indexes.map((at) => roundForPlot(data[at] as number)) };
}

/** Each pixel is the mean of the finite values of its block. */
function downsampleImage(data: Float64Array, height: number, width: number) {
  const rowEdges = binEdges(height, reportLimits.imagePixels);
  const columnEdges = binEdges(width, reportLimits.imagePixels);
  const values = rowEdges.slice(1).flatMap((bottom, y) =>
    columnEdges.slice(1).map((right, x) => {
      let [sum, count] = [0, 0];
      for (let row = rowEdges[y] as number; row < bottom; row++) {
        for (const value of data.subarray(
          row * width + (columnEdges[x] as number),
          row * width + right,
        )) {
          if (!Number.isFinite(value)) continue;
          sum += value;
          count += 1;
        }
      }
      return roundForPlot(sum / count);
    }),
  );
  return { width: columnEdges.length - 1, values };
}
