// Collects the frames that calls returned into the long tables of the HTML report. A table is whole if it fits,
// and otherwise keeps only the first rows of the calls that have previews. Call `add` for each call, then `finish`.
import { type Cell, type PageFrame, pageJson } from "@acme/protocol/dashboard";
import {
  FrameColumns,
  type FrameVector,
  isUnreadFrame,
  type ResultFrame,
  type ResultPart,
} from "@acme/runs";
import { getOrInsert, isWholeFloat } from "@acme/runtime/values";
import { reportLimits } from "./limits.js";
import { toCell } from "./page-table.js";

/** Some or all rows of a frame, copied so that its file need not stay in memory. */
export interface FrameCopy {
  readonly frame: ResultFrame;
  readonly isCut: boolean;
  /** Its size in the report. */
  readonly bytes: number;
}

interface Field {
  /** Undefined once the table has proved too large. */
  whole: Map<number, FrameCopy> | undefined;
  bytes: number;
  readonly heads: Map<number, FrameCopy>;
}

/** What a call's entry takes in the report beside its cells, and the least that a cell takes. */
const [entryBytes, cellBytes] = [60, 2];

function copyFrame(
  frame: ResultFrame,
  rows = frame.rowCount,
  columns = frame.columns.length,
): FrameCopy {
  let bytes = entryBytes;
  const copy = ({ name, read }: FrameVector): FrameVector => {
    const cells = read?.(rows);
    bytes += Buffer.byteLength(pageJson([name, cells?.map(toCell)]));
    return { name, read: cells && (() => cells) };
  };
  const vectors = {
    index: frame.index.map(copy),
    columns: frame.columns.slice(0, columns).map(copy),
  };
  const isCut = rows < frame.rowCount || columns < frame.columns.length;
  return { frame: { ...frame, ...vectors }, isCut, bytes };
}

/** Returns the first rows of each frame among the parts, by name. */
export const frameHeads = (parts: readonly ResultPart[]): Map<string, FrameCopy> =>
  new Map(
    parts.flatMap(({ name, frame }) =>
      frame
        ? [[name, copyFrame(frame, reportLimits.frameHeadRows, reportLimits.columns)] as const]
        : [],
    ),
  );

export class PageFrames {
  readonly #fields = new Map<string, Field>();
  /** By field, the calls whose frames only Python can read. */
  readonly #unread = new Map<string, number[]>();
  readonly #findRoom: () => number;
  #room: number | undefined;
  #bytes = 0;

  /** @param findRoom - returns the bytes for whole tables. It takes time, which most runs need not spend. */
  constructor(findRoom: () => number) {
    this.#findRoom = findRoom;
  }

  /** Whether the frames of further calls would be kept. */
  get wantsMore(): boolean {
    return [...this.#fields.values()].some(({ whole }) => whole !== undefined);
  }

  add(call: number, parts: readonly ResultPart[], heads?: ReadonlyMap<string, FrameCopy>): void {
    for (const part of parts) {
      const { name, frame } = part;
      if (isUnreadFrame(part)) getOrInsert(this.#unread, name, () => []).push(call);
      if (frame === undefined) continue;
      const field = getOrInsert(this.#fields, name, () => ({
        whole: new Map(),
        bytes: 0,
        heads: new Map(),
      }));
      const head = heads?.get(name);
      if (head) field.heads.set(call, head);
      if (field.whole === undefined) continue;
      this.#room ??= this.#findRoom();
      if (cellBytes * frame.rowCount * frame.columns.length > this.#room) {
        this.#cut(field);
        continue;
      }
      const copy = head && !head.isCut ? head : copyFrame(frame);
      field.whole.set(call, copy);
      field.bytes += copy.bytes;
      this.#bytes += copy.bytes;
      // One large field should not cost the small ones their tables.
      while (this.#bytes > this.#room)
        this.#cut([...this.#fields.values()].reduce((a, b) => (b.bytes > a.bytes ? b : a)));
    }
  }

  #cut(field: Field): void {
    this.#bytes -= field.bytes;
    field.bytes = 0;
    field.whole = undefined;
  }

  /** @param calls - the numbers of the report's calls, in its order */
  finish(calls: readonly number[], callName: string, inputs: readonly string[]): PageFrame[] {
    return Array.from(this.#fields, ([name, { whole, heads }]) => {
      const copies = calls.flatMap((call) => {
        const copy = (whole ?? heads).get(call);
        return copy ? { call, ...copy } : [];
      });
      const frameColumns = new FrameColumns();
      for (const { frame } of copies) frameColumns.add(frame);
      const layout = frameColumns.layOut(callName, inputs);
      const columns = layout.own.map((own) => ({ name: own, isFloat: false, isUnread: false }));
      const entries = copies.map(({ call, frame, isCut }) => {
        const rowCount = isCut
          ? Math.min(frame.rowCount, reportLimits.frameHeadRows)
          : frame.rowCount;
        const cells = layout.vectorsOf(frame).map(([place, { read }]): [number, Cell[]] => {
          const column = columns[place] as (typeof columns)[number];
          const values = read?.(rowCount) ?? [];
          column.isUnread ||= read === undefined;
          column.isFloat ||= values.some(isWholeFloat);
          return [place, values.map(toCell)];
        });
        return [call, { rowCount, cells, ...(isCut && { isCut }) }] as const;
      });
      return {
        name,
        isCut: whole === undefined,
        positionName: layout.position,
        callColumns: [
          [callName, layout.call],
          ...inputs.map((input, k) => [input, layout.inputs[k] as string] as const),
        ],
        columns,
        calls: Object.fromEntries(entries),
        unread: this.#unread.get(name) ?? [],
      };
    });
  }
}
