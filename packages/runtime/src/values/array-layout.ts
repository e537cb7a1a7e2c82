// Helpers for the memory layout of multidimensional arrays, in NumPy's terms. Strides count elements, not
// bytes.

type Shape = readonly number[];

/** The last index varies fastest in `"C"` order, and the first in `"F"` order. */
type Order = "C" | "F";

interface Layout {
  readonly shape: Shape;
  readonly strides: readonly number[];
}

export const sizeOf = (shape: Shape): number => shape.reduce((size, n) => size * n, 1);

export function stridesOf(shape: Shape, order: Order): number[] {
  let step = 1;
  const strides = (order === "C" ? shape.toReversed() : shape).map((length) => {
    const stride = step;
    step *= length;
    return stride;
  });
  return order === "C" ? strides.reverse() : strides;
}

/** Whether the elements lie in this order, without gaps or repetitions. */
export function isContiguous({ shape, strides }: Layout, order: Order): boolean {
  const fits = (stride: number, axis: number) => shape[axis] === 1 || strides[axis] === stride;
  return sizeOf(shape) === 0 || stridesOf(shape, order).every(fits);
}

/** A copy of an array whose axes are permuted or broadcast. The caller checks the bounds. */
export function copyInCOrder(bytes: Uint8Array, itemBytes: number, layout: Layout): Uint8Array {
  const { shape, strides } = layout;
  const copy = new Uint8Array(sizeOf(shape) * itemBytes);
  let to = 0;
  const copyAxis = (axis: number, start: number): void => {
    if (axis === shape.length) {
      for (let at = 0; at < itemBytes; at++) copy[to++] = bytes[start + at]!;
      return;
    }
    const step = strides[axis]! * itemBytes;
    for (let i = 0; i < shape[axis]!; i++) copyAxis(axis + 1, start + i * step);
  };
  // Skip empty arrays, whose other axes may be arbitrarily long.
  if (copy.length > 0) copyAxis(0, 0);
  return copy;
}

/** A copy in the other byte order. */
export function swapBytes(bytes: Uint8Array, itemBytes: number): Uint8Array {
  const copy = new Uint8Array(bytes.length);
  for (let at = 0; at < bytes.length; at += itemBytes) {
    for (let i = 0; i < itemBytes; i++) copy[at + i] = bytes[at + itemBytes - 1 - i]!;
  }
  return copy;
}
