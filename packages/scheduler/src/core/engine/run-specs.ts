// How tasks are run, as the scheduler keeps it: bytes that it never opens. Like tasks of our clients share a
// template, and their arguments lie side by side in a slab; those of Python's have a pickle each.
import type { Pickled, Serialized } from "@acme/protocol";

export class Template {
  readonly id: string;
  readonly name: string;
  readonly body: Serialized;
  readonly bytes: number;
  /** Live slabs that use it. */
  slabs = 0;
  /** Tasks that were made with it, and how often one went to a worker. */
  tasks = 0;
  sent = 0;

  constructor(id: string, name: string, body: Serialized) {
    this.id = id;
    this.name = name;
    this.body = body;
    this.bytes = body.nbytes;
  }

  /**
   * True if its tasks are for Python: the body is then the head and the tail of a pickle, and memory
   * that goes with it, and an item is what stands between.
   */
  get isPickle(): boolean {
    return this.body.header.get("serializer") === "pickle";
  }
}

export class Slab {
  /** u32 offsets, one more than there are items. */
  readonly offsets: Uint32Array;
  readonly bytes: Uint8Array;
  /** One for all items, or one per item. */
  readonly templates: Template | readonly Template[];
  /** Large buffers of the few items that have some. */
  readonly buffers: Map<number, Serialized> | null;
  /** Tasks that are not forgotten. */
  live = 0;

  constructor(init: {
    offsets: Uint32Array;
    bytes: Uint8Array;
    templates: Template | readonly Template[];
    buffers: Map<number, Serialized> | null;
  }) {
    this.offsets = init.offsets;
    this.bytes = init.bytes;
    this.templates = init.templates;
    this.buffers = init.buffers;
  }

  templateAt(item: number): Template {
    const { templates } = this;
    return templates instanceof Template ? templates : (templates[item] as Template);
  }

  argumentBytes(item: number): number {
    const small = (this.offsets[item + 1] as number) - (this.offsets[item] as number);
    return small + (this.buffers?.get(item)?.nbytes ?? 0);
  }
}

/** Run specs that are ready to be sent. */
export interface RunSpecs {
  payload(item: number): Pickled;
}
