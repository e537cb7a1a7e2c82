// Stores run specs as opaque bytes. Similar tasks from acme clients share a "template" (their function and
// common arguments), and their own arguments are packed into one buffer, called a "slab". Tasks from Python
// clients have one pickle each.
//
// A run spec is what a worker needs to execute a task: its function and arguments. `RunSpecStore` holds the bytes,
// with the subclasses `Slab` for acme clients and `PickledSpecs` for Python clients.
import {
  type PayloadHeader,
  Pickled,
  patchedBytes,
  Serialized,
  type SpecSlab,
} from "@acme/protocol";
import { coreLimits } from "../../limits.js";

/** A function with its shared arguments. It is stored once, until the last slab that uses it is gone. */
export class Template {
  readonly id: string;
  readonly name: string;
  readonly body: Serialized;
  readonly bytes: number;
  /** The number of live slabs that use this template. */
  slabs = 0;
  /** The number of tasks created with this template. `sent` counts their dispatches. */
  tasks = 0;
  sent = 0;

  constructor(id: string, name: string, body: Serialized) {
    this.id = id;
    this.name = name;
    this.body = body;
    this.bytes = body.nbytes;
  }

  /**
   * True for Python tasks. The body then holds a pickle's prefix, suffix and out-of-band buffers, and a
   * task's item goes between the prefix and the suffix.
   */
  get isPickle(): boolean {
    return this.body.header.get("serializer") === "pickle";
  }
}

/**
 * The run specs of tasks that were submitted together, one item per task. The storage is compacted, so that
 * a few live tasks do not retain all of it. This matters when a loop resends the same data or keeps one
 * future per map.
 */
export abstract class RunSpecStore {
  /** Tasks that are not forgotten. */
  live = 0;
  #offsets: Uint32Array;
  #bytes: Uint8Array;
  readonly #references: Uint32Array | null;
  readonly #buffers: Map<number, readonly Uint8Array[]> | null;
  /** 1 for each item with a live task. Null if the slab is too small to be worth compacting. */
  readonly #isUsed: Uint8Array | null;
  #usedBytes = 0;
  /** The original size, or the size after the latest compaction. */
  #retainedBytes: number;
  #isSealed = false;

  constructor({ offsets, bytes, references, buffers }: SpecSlab) {
    this.#offsets = offsets;
    this.#bytes = bytes;
    this.#references = references;
    this.#buffers = buffers === null ? null : new Map(buffers);
    this.#retainedBytes = bytes.length;
    if (buffers !== null)
      for (const frames of buffers.values()) this.#retainedBytes += totalBytes(frames);
    const isSmall = this.#retainedBytes < coreLimits.compactedBytes;
    this.#isUsed = isSmall ? null : new Uint8Array(offsets.length - 1);
  }

  bytesAt(item: number): Uint8Array {
    const references = this.#references;
    if (references === null) return this.#rawBytesAt(item);
    return patchedBytes({ offsets: this.#offsets, bytes: this.#bytes, references }, item);
  }

  buffersAt(item: number): readonly Uint8Array[] | undefined {
    return this.#buffers?.get(item);
  }

  sizeAt(item: number): number {
    const inlineBytes = (this.#offsets[item + 1] as number) - (this.#offsets[item] as number);
    const frames = this.buffersAt(item);
    return frames === undefined ? inlineBytes : inlineBytes + totalBytes(frames);
  }

  /** Marks an item as used by a task. */
  use(item: number): void {
    this.live += 1;
    if (this.#isUsed === null) return;
    this.#isUsed[item] = 1;
    this.#usedBytes += this.sizeAt(item);
  }

  /** Declares that no more items will be used, because their tasks already exist or are not needed. */
  seal(): void {
    const isUsed = this.#isUsed;
    if (isUsed === null) return;
    this.#isSealed = true;
    for (const item of this.#buffers?.keys() ?? []) if (!isUsed[item]) this.#buffers?.delete(item);
    this.#compactIfSparse(isUsed);
  }

  /** Releases the item of a forgotten task. */
  release(item: number): void {
    this.live -= 1;
    if (this.#isUsed === null) return;
    this.#isUsed[item] = 0;
    this.#usedBytes -= this.sizeAt(item);
    this.#buffers?.delete(item);
    if (this.#isSealed) this.#compactIfSparse(this.#isUsed);
  }

  #rawBytesAt(item: number): Uint8Array {
    return this.#bytes.subarray(this.#offsets[item], this.#offsets[item + 1]);
  }

  /** Copies the used items to a new buffer, because unsent messages may still refer to the old one. */
  #compactIfSparse(isUsed: Uint8Array): void {
    if (this.live === 0 || this.#retainedBytes < coreLimits.compactedBytes) return;
    if (this.#usedBytes > this.#retainedBytes * coreLimits.compactedShare) return;
    this.#retainedBytes = this.#usedBytes;
    const isKept = isUsed.slice();
    this.#references?.forEach((baseItem, item) => {
      if (isUsed[item]) isKept[baseItem] = 1;
    });
    const offsets = new Uint32Array(this.#offsets.length);
    for (let item = 0; item < isKept.length; item++) {
      offsets[item + 1] =
        (offsets[item] as number) + (isKept[item] ? this.#rawBytesAt(item).length : 0);
    }
    const bytes = new Uint8Array(offsets[isKept.length] as number);
    for (let item = 0; item < isKept.length; item++) {
      if (isKept[item]) bytes.set(this.#rawBytesAt(item), offsets[item]);
    }
    this.#offsets = offsets;
    this.#bytes = bytes;
    if (this.#buffers !== null) copySparseViews(this.#buffers);
  }
}

const totalBytes = (frames: readonly Uint8Array[]): number =>
  frames.reduce((sum, { length }) => sum + length, 0);

/** Copies small views, so that they do not retain the whole message. Shared frames stay shared. */
function copySparseViews(buffers: Map<number, readonly Uint8Array[]>): void {
  const viewKey = ({ byteOffset, length }: Uint8Array) => `${byteOffset}+${length}`;
  const viewsByBuffer = new Map<ArrayBufferLike, Map<string, Uint8Array>>();
  for (const frame of [...buffers.values()].flat()) {
    const views = viewsByBuffer.get(frame.buffer) ?? new Map<string, Uint8Array>();
    viewsByBuffer.set(frame.buffer, views.set(viewKey(frame), frame));
  }
  for (const [{ byteLength }, views] of viewsByBuffer) {
    const maxBytes = Math.min(byteLength * coreLimits.compactedShare, coreLimits.copiedViewsBytes);
    if (totalBytes([...views.values()]) > maxBytes) continue;
    for (const [position, view] of views) views.set(position, new Uint8Array(view));
  }
  const replacementFrame = (frame: Uint8Array) =>
    viewsByBuffer.get(frame.buffer)?.get(viewKey(frame)) ?? frame;
  for (const [item, frames] of buffers) buffers.set(item, frames.map(replacementFrame));
}

/** Run specs from an acme client. Each item holds the arguments of one call. */
export class Slab extends RunSpecStore {
  /** One for all items, or one per item. */
  readonly templates: Template | readonly Template[];
  readonly #buffersHeader: PayloadHeader | undefined;

  constructor(items: SpecSlab, templates: Slab["templates"], buffersHeader?: PayloadHeader) {
    super(items);
    this.templates = templates;
    this.#buffersHeader = buffersHeader;
  }

  templateAt(item: number): Template {
    const { templates } = this;
    return templates instanceof Template ? templates : (templates[item] as Template);
  }

  /** Returns an item's large buffers as a payload, or null if it has none. */
  buffersPayload(item: number): Serialized | null {
    const frames = this.buffersAt(item);
    return frames === undefined ? null : new Serialized(this.#buffersHeader ?? {}, frames);
  }
}

/** Run specs from a Python client. Each item is a payload header, which is sent without copying. */
export class PickledSpecs extends RunSpecStore {
  payload(item: number): Pickled {
    return new Pickled(this.bytesAt(item), this.buffersAt(item) ?? []);
  }
}
