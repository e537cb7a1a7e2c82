// Most functions return results that differ only in the elements of their arrays. Python sends the elements apart
// from the pickle, so that is then the same for all calls. `patternOf` saves reading it again and again.

/** Builds a new value around the buffers of another answer with the same pickle. */
export type ValuePattern = (buffers: readonly Uint8Array[]) => unknown;

type ArrayClass = new (buffer: ArrayBufferLike, byteOffset: number, length: number) => unknown;

/**
 * @param value - what was read from a pickle with these buffers
 * @returns undefined unless the value is a tree of lists and plain objects, in which each buffer is one typed array
 */
export function patternOf(
  value: unknown,
  buffers: readonly Uint8Array[],
): ValuePattern | undefined {
  const seen = new Set<object>();
  const viewed = new Set<number>();

  const ofArray = (array: ArrayBufferView & { length: number }): ValuePattern | undefined => {
    const at = buffers.findIndex(
      ({ buffer, byteOffset, byteLength }) =>
        buffer === array.buffer &&
        byteOffset === array.byteOffset &&
        byteLength === array.byteLength,
    );
    if (at < 0 || viewed.has(at) || Buffer.isBuffer(array)) return undefined;
    viewed.add(at);
    const [Class, length] = [array.constructor as ArrayClass, array.length];
    return (others) => {
      const { buffer, byteOffset } = others[at] as Uint8Array;
      return new Class(buffer, byteOffset, length);
    };
  };

  const ofNode = (node: unknown): ValuePattern | undefined => {
    if (typeof node !== "object" || node === null) return () => node;
    if (seen.has(node)) return undefined;
    seen.add(node);
    if (ArrayBuffer.isView(node)) return ofArray(node as Uint8Array);
    const isList = Array.isArray(node);
    if (!isList && Object.getPrototypeOf(node) !== Object.prototype) return undefined;
    if (Object.hasOwn(node, "__proto__")) return undefined;
    const members = Object.values(node).map(ofNode);
    if (!members.every((member) => member !== undefined)) return undefined;
    if (isList) return (others) => members.map((member) => member(others));
    const names = Object.keys(node);
    return (others) => {
      const copy: Record<string, unknown> = {};
      for (let k = 0; k < names.length; k++) copy[names[k] as string] = members[k]?.(others);
      return copy;
    };
  };

  const pattern = ofNode(value);
  // A buffer that is not viewed may have been converted, and so be in the pattern as a constant.
  return viewed.size === buffers.length ? pattern : undefined;
}
