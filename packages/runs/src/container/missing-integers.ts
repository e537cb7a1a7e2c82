// Integers have no NaN, and a 0 in place of a missing one would look like a result. So the container stores an
// extreme value there, and names it in the attribute `_FillValue`, by which xarray and netCDF mask it.
import { type Attributes, asArray } from "@acme/hdf5";
import { commonDtype, type ResultLayout } from "../files/result-values.js";
import { type ElementSources, raggedLengths, stackedElements } from "../files/stacked-arrays.js";

/** The extremes of these types, such as 255, are usual results, which must not be masked. */
const widerTypes: Readonly<Record<string, string>> = {
  int8: "int16",
  uint8: "int16",
  int16: "int32",
  uint16: "int32",
  uint32: "int64",
};

/** The root attribute with the type that the calls returned, if `result_0` has a wider one. */
export const returnedTypeAttribute = "acme_result_dtype";

/** Returns the lowest value of a signed type, the highest of an unsigned one, and undefined for other types. */
export function missingInteger(dtype: string): bigint | undefined {
  const [, unsigned, bits] = /^(u?)int(\d+)$/.exec(dtype) ?? [];
  if (bits === undefined) return undefined;
  return unsigned ? 2n ** BigInt(bits) - 1n : -(2n ** (BigInt(bits) - 1n));
}

export const fillAttribute = (fill: number | bigint, dtype: string): Attributes => ({
  _FillValue: asArray(fill, { dtype }),
});

/**
 * Returns the type, fill value and attributes of a dataset for elements of the given type. Without gaps it gets no
 * `_FillValue`, for which xarray would convert it to floats.
 */
export function storageOf(returnedType: string, hasGaps: boolean) {
  const dtype = hasGaps ? (widerTypes[returnedType] ?? returnedType) : returnedType;
  const fill = missingInteger(dtype);
  if (fill === undefined) return { dtype, attributes: {} };
  return { dtype, fill, attributes: hasGaps ? fillAttribute(fill, dtype) : {} };
}

/** Whether a stacked array has elements that no call has returned. @param shapes - undefined without a result */
export const hasGaps = (
  layout: ResultLayout,
  shapes: readonly (readonly number[] | undefined)[],
): boolean => shapes.includes(undefined) || new Set(raggedLengths(layout, shapes)).size > 1;

/** Stacks arrays for a dataset of the container. */
export function stackWithFill(layout: ResultLayout, sources: ElementSources) {
  const returnedType = layout.dtype ?? commonDtype(sources.map((source) => source?.dtype));
  const shapes = sources.map((source) => source?.shape);
  const { dtype, fill, attributes } = storageOf(returnedType, hasGaps(layout, shapes));
  const { blocks } = stackedElements({ ...layout, dtype }, sources, fill);
  return { dtype, blocks, attributes, returnedType };
}
