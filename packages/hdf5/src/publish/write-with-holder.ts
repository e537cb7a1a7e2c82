// Writes a file together with another process (the holder) that has some of its bytes. The holder writes
// its parts, and this process fills the gaps. publish-batch.ts then flushes and names the file.
import { randomUUID } from "node:crypto";
import type { Part } from "../encode/file-body.js";
import { crc32Combine } from "./crc32-combine.js";
import { temporaryStem } from "./temporary-files.js";
import { type BlockingFile, type WriteResult, writeParts } from "./write-parts.js";

/**
 * Another process that has the bytes of some parts of a file. The local buffers of those parts are
 * placeholders.
 *
 * @example
 * const part = new Uint8Array(3);
 * const holder = {
 *   holds: (one) => one.buffer === part.buffer,
 *   write: async () => undefined,
 *   takeWritten: () => undefined,
 *   fetch: async () => void part.set([1, 2, 3]),
 * };
 * const batch = new PublishBatch();
 * await batch.addBytes("out/bytes", [part], holder);
 * await batch.publish();
 */
export interface PartHolder {
  holds(part: ArrayBufferView): boolean;
  /**
   * Resizes the empty file, writes the parts at their positions, and closes it. The size is set first
   * because XFS reserves twice the space for a file that grows after being closed.
   *
   * @returns the CRC-32 of each part, or undefined if the holder cannot open or resize the file
   */
  write(layout: HeldLayout): Promise<readonly number[] | undefined>;
  /** Hands over the file with this final name, if the holder was given its layout in advance and has written it. */
  takeWritten(path: string): WrittenAhead | undefined;
  /** Copies the holder's bytes into the local placeholders. */
  fetch(): Promise<void>;
}

/** Where the held parts of a file belong. */
export interface HeldLayout {
  /** The file's final name, and the name under which it is written. */
  readonly path: string;
  readonly temporary: string;
  readonly size: number;
  readonly parts: readonly { readonly part: Uint8Array; readonly at: number }[];
}

type WrittenAhead = HeldLayout & { readonly checksums: readonly number[] };

/**
 * Returns the layout of a file for the holder, or undefined if that holds none of its parts.
 *
 * @example
 * const part = new Uint8Array(3);
 * heldLayout("out/bytes", [Uint8Array.of(1), part], { holds: (one) => one === part })?.parts[0]?.at; // 1
 */
export function heldLayout(
  path: string,
  parts: readonly Part[],
  holder: Pick<PartHolder, "holds">,
): HeldLayout | undefined {
  const heldParts: HeldLayout["parts"][number][] = [];
  let size = 0;
  for (const part of parts) {
    if (part instanceof Uint8Array && holder.holds(part)) heldParts.push({ part, at: size });
    size += part.length;
  }
  if (heldParts.length === 0) return undefined;
  // Randomize the name, so that the holder of an earlier, failed attempt cannot write here.
  const temporary = `${temporaryStem(path, randomUUID().slice(0, 8))}.tmp`;
  return { path, temporary, size, parts: heldParts };
}

const outline = ({ size, parts }: HeldLayout): string =>
  [size, ...parts.flatMap(({ part, at }) => [at, part.byteOffset, part.length])].join();

/** Writes the parts into a temporary file, which is empty unless the holder has written `ahead`. */
export async function writeWithHolder(
  handle: BlockingFile,
  parts: readonly Part[],
  held: { holder: PartHolder; layout: HeldLayout; ahead: WrittenAhead | undefined },
): Promise<WriteResult> {
  const { holder, layout, ahead } = held;
  if (ahead !== undefined && outline(ahead) !== outline(layout))
    throw new Error("the file does not fit the layout by which it was written; please report this");
  const checksums = ahead?.checksums ?? (await holder.write(layout));
  // The size differs if the holder runs in a container with a writable overlay, and so wrote to a copy.
  if (checksums === undefined || handle.size() !== layout.size) {
    await holder.fetch();
    return writeParts(handle, parts);
  }
  let bytes = 0;
  let sum = 0;
  const add = (written: WriteResult) => {
    sum = crc32Combine(sum, written.crc32, written.bytes);
    bytes += written.bytes;
  };
  let from = 0;
  for (const [k, { part }] of layout.parts.entries()) {
    const index = parts.indexOf(part, from);
    add(await writeParts(handle.from(bytes), parts.slice(from, index)));
    add({ bytes: part.length, crc32: checksums[k] as number });
    from = index + 1;
  }
  add(await writeParts(handle.from(bytes), parts.slice(from)));
  return { bytes, crc32: sum };
}
