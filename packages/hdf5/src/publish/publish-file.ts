// Publishes files atomically and durably: a file appears under its final name complete and flushed, or not at all.
// If two writers publish the same name, the first wins unless `replace` is set. `publishFile` writes an HDF5 tree,
// and `publishBytes` any content. `PublishBatch` is cheaper for many small files.
import { dirname } from "node:path";
import { encodeParts } from "../encode/encode-file.js";
import { type Part, totalPartBytes } from "../encode/file-body.js";
import type { GroupNode } from "../tree.js";
import { claimName, closeQuietly, measureFile, removeTemporary, syncFolder } from "./file-steps.js";
import { openTemporary } from "./temporary-files.js";
import { writeError } from "./write-errors.js";
import {
  backgroundCalls,
  blockingExceptFlushes,
  type OpenFile,
  type WriteResult,
  withBackgroundFlush,
  writeParts,
} from "./write-parts.js";

export interface PublishOptions {
  /** Distinguishes the temporary files of attempts at one result, e.g. a run counter. Default 0. */
  readonly attempt?: number | string;
  /** Whether to replace an existing file. Default false: the existing file is kept. */
  readonly replace?: boolean;
  /** The file's permissions, before the umask is applied. Default 0o666. */
  readonly mode?: number;
  /**
   * Whether to use synchronous I/O except for flushes, which is several times cheaper for small files.
   * Default false.
   */
  readonly blocking?: boolean;
  /**
   * Whether to fsync the folder. Defaults to `syncsFile`. If false, a power failure may lose the file's
   * name. To publish many files in one folder, set this to false and call {@link syncFolder} after the
   * last.
   */
  readonly syncsFolder?: boolean;
  /**
   * Whether to fsync the file. Default true. If false, a power failure may leave the name without its
   * content, but a process crash still cannot leave a partial file.
   */
  readonly syncsFile?: boolean;
  /** Whether to compute a checksum. Default true. If false, `crc32` is 0. */
  readonly checksums?: boolean;
  /**
   * A promise that must resolve before the file gets its name. The file is written and flushed meanwhile,
   * so files that must appear in order can be flushed in parallel. A rejection is rethrown unchanged.
   */
  readonly after?: Promise<unknown> | undefined;
  /**
   * Called immediately before the file gets its name, and prevents that by throwing. It is called again
   * after any failure, and an error that it throws then is passed on unchanged.
   */
  readonly guard?: (() => void) | undefined;
}

/** Describes the file that is now at `path`. */
export interface PublishedFile {
  readonly path: string;
  readonly bytes: number;
  /** CRC-32 of the whole file. */
  readonly crc32: number;
  /** False if an existing file was kept. The other fields then describe that file. */
  readonly published: boolean;
}

/**
 * Writes a file atomically, even under kill -9. It writes a temporary file in the same folder, fsyncs it,
 * hard-links it to the final name (the first writer wins), and fsyncs the folder. If hard links are not
 * permitted, the file is renamed instead.
 *
 * @param path - the final name; its folder must exist
 * @param root - the tree to write, see {@link file}
 * @param options - whether to replace an existing file, and what to flush
 * @returns the size and checksum of the file now at `path`, and whether this call wrote it
 * @throws Hdf5Error `disk-full`, `write-failed` (nothing is left behind), or an encoding error
 * @example
 * const tree = file({ members: { result_0: dataset([1, 2, 3]) } });
 * const { bytes, published } = await publishFile("out/f_0.h5", tree, { attempt: 1 });
 */
export async function publishFile(
  path: string,
  root: GroupNode,
  options: PublishOptions = {},
): Promise<PublishedFile> {
  return publishBytes(path, encodeParts(root), options);
}

/**
 * Publishes arbitrary bytes with the same guarantees as {@link publishFile}.
 *
 * @param path - the final name; its folder must exist
 * @param parts - the blocks of the content, in order
 * @param options - as for {@link publishFile}
 * @throws Hdf5Error `disk-full`, `write-failed`
 * @example
 * await publishBytes("out/run.json", [Buffer.from("{}")], { replace: true });
 */
export async function publishBytes(
  path: string,
  parts: readonly Part[],
  options: PublishOptions = {},
): Promise<PublishedFile> {
  const [prerequisite, publication] = await Promise.allSettled([
    options.after,
    publishParts(path, parts, options),
  ]);
  if (prerequisite.status === "rejected") throw prerequisite.reason;
  if (publication.status === "fulfilled") return publication.value;
  // If the guard throws now, its error is the likely cause of the failure, so report that one.
  options.guard?.();
  throw writeError(path, totalPartBytes(parts), publication.reason);
}

/**
 * Writes a file, replacing one of that name: {@link publishFile} with `replace: true`.
 *
 * @param path - the final name; its folder must exist
 * @param root - the tree to write
 * @throws Hdf5Error as {@link publishFile} does
 * @example
 * await writeFile("f.h5", file({ members: { comp_0: externalLink("f_payload/f_0.h5") } }));
 */
export async function writeFile(path: string, root: GroupNode): Promise<PublishedFile> {
  return publishFile(path, root, { replace: true });
}

async function publishParts(
  path: string,
  parts: readonly Part[],
  options: PublishOptions,
): Promise<PublishedFile> {
  const { attempt = 0, replace = false, blocking = false } = options;
  const { syncsFile = true, syncsFolder = syncsFile } = options;
  const calls = blocking ? blockingExceptFlushes : backgroundCalls;
  const temporary = await openTemporary(path, attempt, calls, options.mode);
  try {
    const written = await writeAndClose(temporary.handle, parts, options);
    await options.after;
    options.guard?.();
    const published = await claimName({ temporary: temporary.path, path, replace }, calls);
    if (syncsFolder) await syncFolder(dirname(path), calls);
    return { path, published, ...(published ? written : await measureFile(path)) };
  } finally {
    await removeTemporary(temporary.path, calls);
  }
}

async function writeAndClose(
  openFile: OpenFile,
  parts: readonly Part[],
  { syncsFile = true, checksums }: PublishOptions,
): Promise<WriteResult> {
  const handle = syncsFile ? withBackgroundFlush(openFile) : openFile;
  let written: WriteResult;
  try {
    written = await writeParts(handle, parts, checksums);
    if (syncsFile) await handle.sync();
  } catch (error) {
    await closeQuietly(handle);
    throw error;
  }
  // Network file systems report an exceeded quota on close, so errors here must propagate.
  await handle.close();
  return written;
}
