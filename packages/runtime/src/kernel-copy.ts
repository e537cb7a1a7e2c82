// Copies ranges between files in the kernel, which lets XFS, Btrfs and NFS 4.2 share blocks instead of
// rewriting them. Node supports this only for whole files.
import { createRequire } from "node:module";

type CopyFileRange = (
  ...args: [
    from: number,
    fromAt: BigInt64Array,
    to: number,
    toAt: null,
    bytes: number,
    flags: number,
    done: () => void,
  ]
) => void;

/** Smaller ranges are copied synchronously, because waking a pool thread takes longer than the copy. */
const threadMinBytes = 4096;

/** Undefined until first use, and null if unavailable. */
let copyFileRange: CopyFileRange | null | undefined;

/**
 * Copies a range of an open file to the current position of `target`, and advances that position.
 *
 * @returns the number of bytes copied, which may be fewer than requested. It is 0 without Linux or the
 *   optional package `koffi`, across file systems, at the end of the source, and on a full disk. The caller
 *   must then fall back to reading and writing, which also reveals any error.
 * @example
 * ```ts
 * const copied = await copyInKernel({ fd: source, at: 4096, length: 1e6 }, target);
 * ```
 */
export function copyInKernel(
  { fd, at, length }: { readonly fd: number; readonly at: number; readonly length: number },
  target: number,
): Promise<number> {
  if (copyFileRange === undefined) copyFileRange = load();
  return new Promise((resolve) => {
    if (copyFileRange === null || copyFileRange === undefined) return resolve(0);
    // The kernel updates `position` from another thread, and koffi holds no reference to it. The callback's
    // reference protects it from garbage collection.
    const position = BigInt64Array.of(BigInt(at));
    copyFileRange(fd, position, target, null, length, 0, () => resolve(Number(position[0]) - at));
  });
}

function load(): CopyFileRange | null {
  if (process.platform !== "linux") return null;
  try {
    const koffi: typeof import("koffi") = createRequire(import.meta.url)("koffi");
    const copy = koffi
      .load(null)
      .func("intptr_t copy_file_range(int, int64_t *, int, int64_t *, size_t, unsigned int)");
    return (from, fromAt, to, toAt, bytes, flags, done) => {
      // Run in the thread pool, because the call blocks on disk I/O.
      if (bytes >= threadMinBytes) return copy.async(from, fromAt, to, toAt, bytes, flags, done);
      copy(from, fromAt, to, toAt, bytes, flags);
      done();
    };
  } catch {
    // koffi is optional, and the function needs glibc 2.27 or later.
    return null;
  }
}
