// The options of the report's numeric axes and colour legends. Their ticks show numbers with all their digits.
import { isLogarithmic } from "./plot-choice.js";

/** Ticks are round numbers, so this only removes the noise of floating point, as in 0.30000000000000004. */
function tickLabel(tick: number): string {
  if (Number.isSafeInteger(tick)) return String(tick);
  const value = Number(tick.toPrecision(14));
  return Math.abs(value) < 1e-4 || Math.abs(value) >= 1e15 ? value.toExponential() : String(value);
}

const extentOf = (values: readonly number[]): [min: number, max: number] => [
  values.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY),
  values.reduce((a, b) => Math.max(a, b), Number.NEGATIVE_INFINITY),
];

export function numberAxis(values: readonly number[], { mayBeLog = true } = {}) {
  if (mayBeLog && isLogarithmic(values)) return { type: "log", tickFormat: tickLabel } as const;
  const [min, max] = extentOf(values);
  // Over a longer span, Plot's own ticks are whole numbers anyway.
  const hasIntegerTicks = min <= max && max - min <= 12 && values.every(Number.isInteger);
  const ticks = hasIntegerTicks && {
    ticks: Array.from({ length: max - min + 1 }, (_, k) => min + k),
  };
  return { type: "linear", tickFormat: tickLabel, ...ticks } as const;
}

/** Returns the ticks and size of the legend of a continuous colour scale. Its margins hold half a label. */
export function rampOptions(isLog: boolean, values: readonly number[]) {
  const powers = isLog ? powersOfTen(...extentOf(values)) : [];
  const ticks = powers.length > 1 ? powers : 4;
  return { ticks, tickFormat: tickLabel, width: 320, marginLeft: 32, marginRight: 32 };
}

export function powersOfTen(min: number, max: number): number[] {
  const firstExponent = Math.ceil(Math.log10(min));
  return Array.from({ length: Math.floor(Math.log10(max)) - firstExponent + 1 }, (_, k) =>
    Number(`1e${firstExponent + k}`),
  );
}
