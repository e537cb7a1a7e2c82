// The HTML report plots the arrays in results, but has no room for all their values. `createArrayPreview` reduces
// an array to a small curve if it has one axis, and to a small image if it has more.
import type { ArrayPreview } from "@acme/protocol/dashboard";
import type { NumericArray } from "@acme/runs";
import { reportLimits } from "./limits.js";

export function createArrayPreview(call: number, array: NumericArray): ArrayPreview {
  const { name, shape, data } = array;
  const sizes = shape.filter((size) => size > 1);
  return {
    call,
    name,
    shape,
    ...(sizes.length < 2 ? downsampleCurve(data) : imagePreview(array, sizes)),
  };
}

/** Keeps six digits of the differences between the values, which is enough for a plot and keeps the file small. */
function roundForPlot(values: readonly number[]): (number | null)[] {
  const finite = values.filter(Number.isFinite);
  const [min, max] = [Math.min(...finite), Math.max(...finite)];
  const sharedDigits = Math.floor(Math.log10(Math.max(-min, max) / (max - min))) || 0;
  const digits = Math.min(17, 6 + Math.max(0, sharedDigits));
  return values.map((one) => (Number.isFinite(one) ? Number(one.toPrecision(digits)) : null));
}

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
  return { indexes, values: roundForPlot(indexes.map((at) => data[at] as number)) };
}

/** Where the pixels of an array's first picture are in its data. */
interface Picture {
  readonly height: number;
  readonly width: number;
  readonly channels: number;
  readonly isChannelFirst: boolean;
}

/** The channels of RGBA. A longer axis is a side of the picture, or counts pictures. */
const maxChannels = 4;

/** Reads the last axes like matplotlib's `imshow`. Channels come first only if the values are colours too. */
function findPicture({ data, dtype }: NumericArray, sizes: readonly number[]): Picture {
  const [last = 1, middle = 1, first = 1] = sizes.toReversed();
  const hasColours = () => colourRange(data.subarray(0, first * middle * last), dtype).isUsual;
  const isColourAxis = (size: number) => size === 3 || size === maxChannels;
  const isShortAxis = last <= maxChannels && Math.min(first, middle) > maxChannels;
  if (isShortAxis || (first > 1 && isColourAxis(last) && hasColours()))
    return { height: first, width: middle, channels: last, isChannelFirst: false };
  const isChannelFirst =
    isColourAxis(first) && Math.min(middle, last) > maxChannels && hasColours();
  return { height: middle, width: last, channels: isChannelFirst ? first : 1, isChannelFirst };
}

/** Returns the values of black and of full brightness. The usual ones are 0 and 1, or 255 for integers. */
function colourRange(values: Float64Array, dtype: NumericArray["dtype"]) {
  let [low, high, areWhole] = [0, 1, true];
  for (const value of values) {
    if (!Number.isFinite(value)) continue;
    low = Math.min(low, value);
    high = Math.max(high, value);
    areWhole &&= Number.isInteger(value);
  }
  const areBytes = dtype === "uint8" || (areWhole && low === 0 && high > 1 && high <= 255);
  return { low, high: areBytes ? 255 : high, isUsual: areBytes || (low === 0 && high === 1) };
}

const blockSide = (length: number): number => Math.ceil(length / reportLimits.imagePixels);

function imagePreview(
  array: NumericArray,
  sizes: readonly number[],
): Pick<ArrayPreview, "image" | "values"> {
  const picture = findPicture(array, sizes);
  const { height, width, channels, isChannelFirst } = picture;
  const data = array.data.subarray(0, height * width * channels);
  const layout = {
    width: Math.min(width, reportLimits.imagePixels),
    height: Math.min(height, reportLimits.imagePixels),
    aspect: width / height,
    ...(Math.max(width, height) > reportLimits.imagePixels && {
      block: [blockSide(height), blockSide(width)] as const,
    }),
  };
  const notes = data.length < array.data.length ? ["its first slice"] : [];
  if (channels < 3) {
    if (channels > 1) notes.push("its first channel");
    return { image: { ...layout, notes }, values: roundForPlot(blockMeans(data, picture, 0)) };
  }
  const { low, high, isUsual } = colourRange(data, array.dtype);
  notes.push(`as ${"RGBA".slice(0, channels)}${isChannelFirst ? " with channels first" : ""}`);
  if (!isUsual) notes.push("scaled to its own range");
  const bytes = new Uint8ClampedArray(maxChannels * layout.width * layout.height).fill(255);
  const blankPixels: number[] = [];
  for (let channel = 0; channel < channels; channel++) {
    for (const [pixel, mean] of blockMeans(data, picture, channel).entries()) {
      bytes[maxChannels * pixel + channel] = (255 * (mean - low)) / (high - low);
      if (Number.isNaN(mean)) blankPixels.push(pixel);
    }
  }
  for (const pixel of blankPixels) bytes[maxChannels * pixel + 3] = 0;
  return { image: { ...layout, notes, rgba: Buffer.from(bytes).toString("base64") }, values: [] };
}

/** Reduces one channel. Each pixel is the mean of the finite values of its block, or NaN if it has none. */
function blockMeans(data: Float64Array, picture: Picture, channel: number): number[] {
  const { height, width, channels, isChannelFirst } = picture;
  const [offset, stride] = isChannelFirst ? [channel * height * width, 1] : [channel, channels];
  const rowEdges = binEdges(height, reportLimits.imagePixels);
  const columnEdges = binEdges(width, reportLimits.imagePixels);
  return rowEdges.slice(1).flatMap((bottom, y) =>
    columnEdges.slice(1).map((right, x) => {
      let [sum, count] = [0, 0];
      for (let row = rowEdges[y] as number; row < bottom; row++) {
        for (let column = columnEdges[x] as number; column < right; column++) {
          const value = data[offset + stride * (row * width + column)] as number;
          if (!Number.isFinite(value)) continue;
          sum += value;
          count += 1;
        }
      }
      return sum / count;
    }),
  );
}
