// Copies ranges between files in the kernel, which lets XFS, Btrfs and NFS 4.2 share blocks instead of
// rewriting them. Node supports this only for whole files.
import { createRequire } from "node:module";

type CopyFileRange = (
  ...args: [
    from: number,
    fromAt: BigInt64Array,
    to: number,
    toAt: BigInt64Array | null,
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
 * Copies a range of an open file into `target`.
 *
 * @param targetAt - where to write. By default it is the current position of `target`, which then advances.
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
  targetAt?: number,
): Promise<number> {
  if (copyFileRange === undefined) copyFileRange = load();
  return new Promise((resolve) => {
    if (copyFileRange === null || copyFileRange === undefined) return resolve(0);
    // The kernel updates `positions` from another thread, and koffi holds no reference to them. The callback's
    // reference protects them from garbage collection.
    const positions = BigInt64Array.of(BigInt(at), BigInt(targetAt ?? 0));
    const toAt = targetAt === undefined ? null : positions.subarray(1);
    copyFileRange(fd, positions, target, toAt, length, 0, () => resolve(Number(positions[0]) - at));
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
      // Run in the thread pool, because the call blocks on disk I/O, and on copies to other places in the target.
      if (bytes >= threadMinBytes || toAt !== null)
        return copy.async(from, fromAt, to, toAt, bytes, flags, done);
      copy(from, fromAt, to, toAt, bytes, flags);
      done();
    };
  } catch {
    // koffi is optional, and the function needs glibc 2.27 or later.
    return null;
  }
}
