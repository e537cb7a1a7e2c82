// Intercepts stdout and stderr, so that output can be attributed to the running call. It covers both the
// streams, which the console uses, and writes to the file descriptors, which most loggers use.
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

type OutputSink = (data: string | Uint8Array) => boolean;

type AnyFunction = (...args: unknown[]) => unknown;

/**
 * Passes all later stdout and stderr output of this thread to `sink`. Call it only once.
 *
 * @param sink - returns false to let the output through to its normal destination
 */
export function captureOutput(sink: OutputSink): void {
  for (const stream of [process.stdout, process.stderr]) captureStream(stream, sink);
  patchFs("writeSync", (fd, data, ...rest) => {
    const bytes = isOutputFd(fd) ? bytesToWrite(data, rest) : undefined;
    return bytes !== undefined && sink(bytes) ? bytes.byteLength : undefined;
  });
  patchFs("write", (fd, data, ...rest) => {
    const callback = rest.pop() as AnyFunction;
    const bytes = isOutputFd(fd) ? bytesToWrite(data, rest) : undefined;
    if (bytes === undefined || !sink(bytes)) return undefined;
    process.nextTick(callback, null, bytes.byteLength, data);
    return null;
  });
  patchFs("writevSync", (fd, parts) => {
    const bytes = isOutputFd(fd)
      ? Buffer.concat((parts as ArrayBufferView[]).map(asBuffer))
      : undefined;
    return bytes !== undefined && sink(bytes) ? bytes.byteLength : undefined;
  });
  patchFs("writev", (fd, parts, ...rest) => {
    const bytes = isOutputFd(fd)
      ? Buffer.concat((parts as ArrayBufferView[]).map(asBuffer))
      : undefined;
    if (bytes === undefined || !sink(bytes)) return undefined;
    process.nextTick(rest.pop() as AnyFunction, null, bytes.byteLength, parts);
    return null;
  });
  for (const name of ["writeFileSync", "appendFileSync"] as const) {
    patchFs(name, (fd, data) => {
      const bytes = isOutputFd(fd) ? bytesToWrite(data, []) : undefined;
      return bytes !== undefined && sink(bytes) ? null : undefined;
    });
  }
  // Also update the named ESM imports of these functions.
  syncBuiltinESMExports();
}

function captureStream(stream: NodeJS.WriteStream, sink: OutputSink): void {
  const original = stream.write;
  stream.write = ((data: unknown, ...rest: unknown[]) => {
    const isData = typeof data === "string" || data instanceof Uint8Array;
    const bytes =
      isData && typeof rest[0] === "string" ? bytesToWrite(data, [null, rest[0]]) : data;
    if (!isData || !sink(bytes as string | Uint8Array)) {
      return Reflect.apply(original, stream, [data, ...rest]);
    }
    const callback = rest.at(-1);
    if (typeof callback === "function") process.nextTick(callback as AnyFunction, null);
    return true;
  }) as typeof stream.write;
}

type FsWriteName =
  "write" | "writeSync" | "writev" | "writevSync" | "writeFileSync" | "appendFileSync";

/** Patches an `fs` function. `override` returns undefined to call the original, or null to return undefined. */
function patchFs(name: FsWriteName, override: AnyFunction): void {
  const original = fs[name] as unknown as AnyFunction;
  const patched = (...args: unknown[]): unknown => {
    const result = override(...args);
    if (result === undefined) return Reflect.apply(original, fs, args);
    return result === null ? undefined : result;
  };
  // Copy the original's properties, which include the one that `util.promisify` uses.
  Object.defineProperties(patched, Object.getOwnPropertyDescriptors(original));
  Object.assign(fs, { [name]: patched });
}

const isOutputFd = (fd: unknown): boolean => fd === 1 || fd === 2;

const asBuffer = ({ buffer, byteOffset, byteLength }: ArrayBufferView): Buffer =>
  Buffer.from(buffer as ArrayBuffer, byteOffset, byteLength);

/** Returns the bytes that `fs.writeSync(fd, data, ...rest)` would write, or undefined for invalid arguments. */
function bytesToWrite(data: unknown, rest: readonly unknown[]): Uint8Array | undefined {
  if (typeof data === "string") {
    const encoding = typeof rest[1] === "string" ? (rest[1] as BufferEncoding) : "utf8";
    return Buffer.isEncoding(encoding) ? Buffer.from(data, encoding) : undefined;
  }
  if (!ArrayBuffer.isView(data)) return undefined;
  const [first, second] = rest;
  const range =
    typeof first === "object" && first !== null ? first : { offset: first, length: second };
  const { offset, length } = range as { offset?: unknown; length?: unknown };
  const from = typeof offset === "number" ? offset : 0;
  const count = typeof length === "number" ? length : data.byteLength - from;
  return asBuffer(data).subarray(from, from + count);
}
