// Creates arrays of numbers to map over, like Python's `range` and NumPy's `linspace`.
import { ArgumentError } from "@acme/protocol";
import { inputLimits } from "./limits.js";

/**
 * Returns evenly stepped numbers like Python's `range`: `range(3)` is `[0, 1, 2]`.
 *
 * @param start - first number; if it is the only argument, it is `stop` and counting starts at 0
 * @param stop - end, excluded
 * @param step - increment, not 0; negative counts down
 * @throws ArgumentError if a number is not finite, `step` is 0, or there are over 100 million
 * @example
 * ```ts
 * range(5, 0, -2); // [5, 3, 1]
 * ```
 */
export function range(start: number, stop?: number, step = 1): number[] {
  const [first, end] = stop === undefined ? [0, start] : [start, stop];
  if (![first, end, step].every(Number.isFinite) || step === 0) {
    throw new ArgumentError(
      `range(${first}, ${end}, ${step}) has no end: give finite numbers and a step other than 0`,
    );
  }
  const length = Math.max(0, Math.ceil((end - first) / step));
  return buildNumberList("range", length, (i) => first + i * step);
}

/** Builds the array with a loop, since `Array.from` takes minutes for tens of millions of entries. */
function buildNumberList(
  caller: string,
  length: number,
  numberAt: (i: number) => number,
): number[] {
  if (length > inputLimits.rangeLength) {
    throw new ArgumentError(
      `${caller}() would make ${length} numbers, more than ${inputLimits.rangeLength}: give a generator ` +
        "that makes them one by one to each()",
    );
  }
  const values: number[] = [];
  for (let i = 0; i < length; i++) values.push(numberAt(i));
  return values;
}

/**
 * Returns `count` evenly spaced numbers from `start` to `stop` inclusive, like NumPy's `linspace`.
 *
 * @throws ArgumentError if `count` is not a non-negative integer
 * @example
 * ```ts
 * linspace(0, 1, 5); // [0, 0.25, 0.5, 0.75, 1]
 * ```
 */
export function linspace(start: number, stop: number, count: number): number[] {
  if (!Number.isSafeInteger(count) || count < 0) {
    throw new ArgumentError(
      `linspace cannot make ${count} numbers: give a whole number of at least 0`,
    );
  }
  if (![start, stop].every(Number.isFinite)) {
    throw new ArgumentError(
      `linspace(${start}, ${stop}, ${count}) is invalid: give two finite numbers`,
    );
  }
  // Use `stop` itself as the last number, to avoid a rounding error.
  return buildNumberList("linspace", count, (i) =>
    i > 0 && i === count - 1 ? stop : start + ((stop - start) * i) / Math.max(1, count - 1),
  );
}
