// Chooses the range of a colour scale, so that one outlier does not give all other values the same colour.
import { isLogarithmic } from "./plot-choice.js";

/** An outlier lies outside the range of the middle 80 % of the values, by more than this many times its width. */
const outlierSpreads = 3;

/** Returns the type and domain of a scale for finite values. `isClipped` is true if the domain leaves out outliers. */
export function colourRange(values: readonly number[], { mayBeLog = true } = {}) {
  const sorted = values.toSorted((a, b) => a - b);
  const trimCount = sorted.length < 5 ? 0 : Math.ceil((sorted.length - 1) / 10);
  const middle = sorted.slice(trimCount, sorted.length - trimCount);
  const isLog = mayBeLog && isLogarithmic(sorted) && (middle.at(-1) ?? 0) >= 10 * (middle[0] ?? 0);
  const transform = isLog ? Math.log : Number;
  const [low, high] = [transform(middle[0] ?? 0), transform(middle.at(-1) ?? 0)];
  const outlierDistance = outlierSpreads * (high - low) || Number.POSITIVE_INFINITY;
  const inliers = sorted.filter(
    (value) =>
      transform(value) >= low - outlierDistance && transform(value) <= high + outlierDistance,
  );
  const domain: [number, number] = [inliers[0] ?? 0, inliers.at(-1) ?? 0];
  /** Returns a value's place on the scale, where the domain reaches from 0 to 1. */
  const shareOf = (value: number) =>
    (transform(value) - transform(domain[0])) / (transform(domain[1]) - transform(domain[0]));
  return {
    type: isLog ? ("log" as const) : ("linear" as const),
    domain,
    shareOf,
    isClipped: inliers.length < sorted.length,
  };
}
