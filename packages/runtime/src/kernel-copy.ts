// Copies between files inside the kernel, which lets XFS, Btrfs and NFS 4.2 share blocks instead of
// writing them again. Node offers that only for whole files. Knows nothing of what the files hold.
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

/** Undefined: not needed so far; null: not to be had here. */
let copyFileRange: CopyFileRange | null | undefined;

/**
 * Copies a range of one open file to the current position of another, and advances that.
 *
 * @returns how many bytes were copied, which may be fewer. It is 0 wherever the caller has to read and
 *   write them itself, which also tells the cause of an error: without Linux or the optional package
 *   `koffi`, between file systems, at the end of the source, and on a full disk.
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
    // The kernel reads and advances it in another thread, and koffi holds no reference to it. The callback
    // does, so it cannot be garbage-collected before.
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
    // In a thread of the pool, since it waits for the disk.
    return (...args) => copy.async(...args);
  } catch {
    // The package is optional, and glibc has the function from 2.27 on.
    return null;
  }
}
