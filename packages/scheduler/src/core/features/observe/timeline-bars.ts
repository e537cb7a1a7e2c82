// Bars of the task stream, in parts of a fixed size that never change once they are full. Short runs of a
// lane are joined, so that the history of any run has room. Knows no tasks: whose lane it is, and what the
// functions are called, timeline.ts knows.
import { ownKey, type TaskKey } from "@acme/protocol";
import { BarColumns, barKinds } from "@acme/protocol/dashboard";

export const kindOf = Object.fromEntries(barKinds.map((name, kind) => [name, kind])) as Readonly<
  Record<(typeof barKinds)[number], number>
>;

/** One run, or some that were joined. Times in milliseconds. */
export interface Bar {
  lane: number;
  startMs: number;
  stopMs: number;
  /** Without the gaps between the runs. */
  busyMs: number;
  function: number;
  kind: number;
  count: number;
  failed: number;
  /** Empty if it is more than one run, or none of a task. */
  key: TaskKey;
}

/** All columns of one part, and the keys of its bars. */
export class BarPart {
  readonly columns = new BarColumns();
  length = 0;
  /** One text once it is full, since a thousand small ones take more memory. */
  #keys: TaskKey[] | { readonly text: string; readonly ends: Uint32Array } = [];

  add(bar: Bar): void {
    const keys = this.#keys as TaskKey[];
    keys.push(bar.key);
    this.show(bar);
    if (this.length < BarColumns.capacity) return;
    let end = 0;
    const ends = Uint32Array.from(keys, (key) => {
      end += key.length;
      return end;
    });
    this.#keys = { text: keys.join(""), ends };
  }

  /** Without its key, for who only looks at columns. */
  show(bar: Bar): void {
    const { columns, length: at } = this;
    columns.lane[at] = bar.lane;
    columns.startMs[at] = bar.startMs;
    columns.durationMs[at] = bar.stopMs - bar.startMs;
    columns.busyMs[at] = bar.busyMs;
    columns.function[at] = bar.function;
    columns.kind[at] = bar.kind;
    columns.count[at] = bar.count;
    columns.failed[at] = bar.failed;
    this.length += 1;
  }

  /** Empty if there is none. */
  keyOf(bar: number): TaskKey {
    const keys = this.#keys;
    if (Array.isArray(keys)) return keys[bar] ?? ("" as TaskKey);
    return keys.text.slice(keys.ends[bar - 1] ?? 0, keys.ends[bar] ?? 0) as TaskKey;
  }

  /** Each in an object of its own. */
  *bars(): Generator<Bar> {
    const { columns, length } = this;
    for (let at = 0; at < length; at++) {
      const startMs = columns.startMs[at] as number;
      yield {
        lane: columns.lane[at] as number,
        startMs,
        stopMs: startMs + (columns.durationMs[at] as number),
        busyMs: columns.busyMs[at] as number,
        function: columns.function[at] as number,
        kind: columns.kind[at] as number,
        count: columns.count[at] as number,
        failed: columns.failed[at] as number,
        key: this.keyOf(at),
      };
    }
  }
}

export class Bars {
  readonly resolutionMs: number;
  /** All are full but the last. */
  readonly parts: BarPart[] = [];
  /** The latest bar of each lane, by the number of the lane: it may still grow. */
  readonly growing: (Bar | undefined)[] = [];

  constructor(resolutionMs: number) {
    this.resolutionMs = resolutionMs;
  }

  /** Bars of one lane come in their order. The object is kept as it is. */
  add(bar: Bar): void {
    const last = this.growing[bar.lane];
    if (last !== undefined && this.#areOne(last, bar)) {
      join(last, bar);
      return;
    }
    if (last !== undefined) openPart(this.parts).add(last);
    // A key may be a slice of all the text that came with it, and would keep that.
    if (bar.key !== "") bar.key = ownKey(bar.key);
    this.growing[bar.lane] = bar;
  }

  /**
   * Long runs stand alone. Short ones of different functions are joined only as far as nobody could tell
   * them apart at this resolution; so a lane has at most a few bars in each stretch of this length.
   */
  #areOne(last: Bar, next: Bar): boolean {
    const { resolutionMs } = this;
    if (next.startMs - last.stopMs >= resolutionMs) return false;
    if (next.busyMs >= resolutionMs * next.count) return false;
    if (last.busyMs >= resolutionMs * last.count) return false;
    return isAlike(last, next) || next.stopMs - last.startMs < resolutionMs;
  }
}

/** The last of the parts, or a new one behind it if that is full. */
export function openPart(parts: BarPart[]): BarPart {
  const last = parts.at(-1);
  if (last === undefined || last.length === BarColumns.capacity) parts.push(new BarPart());
  return parts.at(-1) as BarPart;
}

/** Failed runs stand in one row with others: their number tells of them. */
const isAlike = (a: Bar, b: Bar): boolean =>
  a.function === b.function &&
  (a.kind === b.kind || (a.kind <= kindOf.failed && b.kind <= kindOf.failed));

function join(last: Bar, next: Bar): void {
  if (next.busyMs > last.busyMs) last.function = next.function;
  last.count += next.count;
  last.failed += next.failed;
  last.kind = kindAfter(last, next);
  last.busyMs += next.busyMs;
  if (next.stopMs > last.stopMs) last.stopMs = next.stopMs;
  last.key = "" as TaskKey;
}

/** Failed only if all of them are. */
function kindAfter(last: Bar, next: Bar): number {
  const kind = next.busyMs > last.busyMs ? next.kind : last.kind;
  if (kind > kindOf.failed) return kind;
  return last.failed === last.count ? kindOf.failed : kindOf.compute;
}

/**
 * Twice as coarse, or as often that: as long as half of the bars are long runs, to join the others does not
 * make room.
 */
export function coarserMs({ parts, resolutionMs }: Bars): number {
  const some = parts.flatMap(({ columns: { busyMs, count } }) => {
    return looks.map((at) => (busyMs[at] as number) / (count[at] as number));
  });
  const usualMs = some.sort((a, b) => a - b)[some.length >> 1] ?? 0;
  let coarser = 2 * resolutionMs;
  while (coarser <= usualMs) coarser *= 2;
  return coarser;
}

/** Places in a part of the bars that stand for all of it. */
const looks = Array.from({ length: 8 }, (_, i) => (i * BarColumns.capacity) / 8);

/** Joins the bars of another at a coarser resolution, a few parts at a time, while that one goes on. */
export class Condensing {
  readonly from: Bars;
  readonly to: Bars;
  /** New place of each lane, −1: it goes; null: all stay. */
  readonly lanes: Int32Array | null;
  /** Runs whose lane goes. */
  leftOut = 0;
  #next = 0;

  constructor(from: Bars, resolutionMs: number, lanes: Int32Array | null) {
    this.from = from;
    this.to = new Bars(resolutionMs);
    this.lanes = lanes;
  }

  /** @returns whether all are joined; then the other must not be added to any more */
  goOn(parts: number): boolean {
    const { parts: all, growing } = this.from;
    const full = all.length - (all.at(-1)?.length === BarColumns.capacity ? 0 : 1);
    const end = Math.min(full, this.#next + parts);
    for (; this.#next < end; this.#next++) this.#take((all[this.#next] as BarPart).bars());
    if (this.#next < full) return false;
    this.#take(all[full]?.bars() ?? []);
    this.#take(growing);
    return true;
  }

  #take(bars: Iterable<Bar | undefined>): void {
    for (const bar of bars) {
      if (bar === undefined) continue;
      if (this.lanes !== null) bar.lane = this.lanes[bar.lane] as number;
      if (bar.lane >= 0) this.to.add(bar);
      else this.leftOut += bar.count;
    }
  }
}
