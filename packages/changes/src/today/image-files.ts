// An image of Apptainer or Singularity is a file or a sandbox folder, and may have many gigabytes. `ImageFiles` tells
// its versions apart by what is cheap to know: the content of a small one, the id of a SIF file, and otherwise the
// names, sizes and modification times of its files.
import { createHash, hash } from "node:crypto";
import { readFileSync, readlinkSync, type Stats } from "node:fs";
import { join } from "node:path";
import { namesInSync, tryLstat } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { imageLimits } from "../limits.js";
import { stampFrom } from "./file-stamp.js";
import { readStart } from "./software.js";

export const shortHash = (data: string | Uint8Array): string => hash("sha256", data).slice(0, 16);

/** One look at the files and links of an image, which reads none of them until `identity` is asked for. */
export class ImageFiles {
  readonly #path: string;
  /** By their paths below the image. An image that is a file has the empty one. */
  readonly #files: (readonly [name: string, Stats])[] = [];

  /** @param stats - of the image, after its links */
  constructor(path: string, stats: Stats) {
    this.#path = path;
    if (stats.isDirectory()) this.#addFolder("");
    else this.#files.push(["", stats]);
  }

  #addFolder(folder: string): void {
    for (const name of orElse(() => namesInSync(join(this.#path, folder)), []).sort()) {
      const below = join(folder, name);
      // Python writes bytecode into a sandbox that is mounted writable.
      const stats = name === "__pycache__" ? undefined : tryLstat(join(this.#path, below));
      if (stats?.isDirectory()) this.#addFolder(below);
      else if (stats?.isFile() || stats?.isSymbolicLink()) this.#files.push([below, stats]);
    }
  }

  /** When a file was last written, replaced or touched. */
  get changedMs(): number {
    return this.#files.reduce((latest, [, { ctimeMs }]) => Math.max(latest, ctimeMs), 0);
  }

  /** Stays the same as long as no file is touched. */
  stamp(): string {
    return this.#hashEach((path, stats) => JSON.stringify(stampFrom(path, stats)));
  }

  /** Differs between versions. A touched or copied image keeps it if it is small or a SIF file. */
  identity(): string {
    const bytes = this.#files.reduce((sum, [, { size }]) => sum + size, 0);
    const isSmall = bytes <= imageLimits.hashedBytes;
    return this.#hashEach((path, stats) => {
      if (stats.isSymbolicLink()) return orElse(() => readlinkSync(path), "");
      const read = () =>
        isSmall ? shortHash(readFileSync(path)) : path === this.#path ? sifId(path) : undefined;
      return orElse(read, undefined) ?? `${stats.mtimeMs}`;
    });
  }

  #hashEach(describe: (path: string, stats: Stats) => string): string {
    const all = createHash("sha256");
    for (const [name, stats] of this.#files)
      all.update(`${name}\0${stats.size} ${describe(join(this.#path, name), stats)}\0`);
    return all.digest("hex").slice(0, 16);
  }
}

/** Positions in the header of the Singularity Image Format, and in each descriptor of its table of contents. */
const sif = { magic: 32, id: 48, idEnd: 64, table: 96, tableBytes: 104 } as const;
const descriptor = { bytes: 585, fileSystem: 201, partitionType: 0x4004, squashfs: 1 } as const;

/** Returns the start of a SIF file, or undefined for any other. Cytoscape's networks have the same extension. */
export function sifHeader(path: string): Buffer | undefined {
  const start = readStart(path, imageLimits.headerBytes);
  return start.toString("latin1", sif.magic, sif.id).startsWith("SIF_MAGIC") ? start : undefined;
}

/**
 * Each build of a SIF file gets a random id. Returns a hash of that and of the table of contents, or undefined if they
 * prove nothing: a reproducible build has zeros for its id, and a partition of ext3 is written in place.
 */
function sifId(path: string): string | undefined {
  const start = sifHeader(path);
  if (!start?.subarray(sif.id, sif.idEnd).some((byte) => byte !== 0)) return undefined;
  const table = Number(start.readBigInt64LE(sif.table));
  const end = table + Number(start.readBigInt64LE(sif.tableBytes));
  if (end > start.length) return undefined;
  for (let at = table; at < end; at += descriptor.bytes) {
    const isPartition = start.readInt32LE(at) === descriptor.partitionType;
    if (isPartition && start.readInt32LE(at + descriptor.fileSystem) !== descriptor.squashfs)
      return undefined;
  }
  return shortHash(start.subarray(0, end));
}
