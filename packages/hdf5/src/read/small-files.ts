// Finds the datasets of many small files that are in memory. The results of a map mostly have one layout, so
// `SmallFiles` parses a file only if it describes its datasets with other bytes than the file before.

import { MessageType } from "../encode/object-header.js";
import {
  type DatasetSummary,
  datasetSummary,
  parseLink,
  parseMessages,
  readUint64,
  SUPERBLOCK_BYTES,
} from "./inspect-file.js";

interface Layout {
  readonly content: Buffer;
  /** The ranges of `content` that lead to its datasets and describe them. */
  readonly ranges: readonly (readonly [start: number, end: number])[];
  readonly datasets: readonly DatasetSummary[];
}

/**
 * Does not verify the files: pass only those that this package has written, and whose checksum is unchanged.
 *
 * @example
 * const content = Buffer.concat(encodeFile(file({ members: { result_0: dataset([1, 2]) } })));
 * console.log(new SmallFiles().datasetsIn(content).map(({ name }) => name));
 */
export class SmallFiles {
  #last: Layout | undefined;

  /** Returns no datasets if the root has so many that it keeps their links in a heap. */
  datasetsIn(content: Buffer): readonly DatasetSummary[] {
    if (this.#last === undefined || !hasLayout(content, this.#last)) this.#last = layoutOf(content);
    return this.#last.datasets;
  }
}

function hasLayout(content: Buffer, layout: Layout): boolean {
  if (content.length !== layout.content.length) return false;
  for (const [start, end] of layout.ranges)
    if (content.compare(layout.content, start, end, start, end) !== 0) return false;
  return true;
}

function layoutOf(content: Buffer): Layout {
  const ranges: [number, number][] = [[0, SUPERBLOCK_BYTES]];
  const datasets: DatasetSummary[] = [];
  const headerAt = (at: number) => content.subarray(at, at + 10 + content.readUInt32LE(at + 6));
  const addRange = ({ byteOffset, length }: Buffer) =>
    ranges.push([byteOffset - content.byteOffset, byteOffset - content.byteOffset + length]);
  for (const { type, body } of parseMessages(
    headerAt(readUint64(content, SUPERBLOCK_BYTES - 12)),
  )) {
    const link = type === MessageType.link ? parseLink(body).link : undefined;
    if (link === undefined) continue;
    const header = headerAt(link.at);
    addRange(body);
    addRange(header);
    const summary = datasetSummary(link.name, parseMessages(header));
    if (summary !== undefined) datasets.push(summary);
  }
  return { content, ranges, datasets };
}
