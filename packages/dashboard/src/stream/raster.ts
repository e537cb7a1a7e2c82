// Turns the bars of the task stream into pixels. For each row and pixel column, `Raster.paint` computes the share
// of the row's threads in each activity, so that bars narrower than a pixel still count and a row can represent
// many threads. The cost depends on the visible bars and pixels, not on the length of the run. A "style" is the
// colour or pattern of one function or activity.
import type { BarBlock, StreamBars } from "./bars.js";
import type { Row, Rows } from "./rows.js";

/** The styles of bars, as canvas pixel values. */
export interface BarStyles {
  readonly count: number;
  /** The number of solid styles for functions. They come first, followed by the style for failures. */
  readonly functions: number;
  /** A repeating tile of 8 × 8 pixels for each style. */
  readonly tiles: Uint32Array;
  /** The style for each of `barKinds`, or −1 to use the function's style. */
  readonly ofKind: Int8Array;
  /** Returns the style for an index into `Timeline.functions`. */
  functionStyle(index: number): number;
}

export interface Frame {
  readonly rows: Rows;
  readonly fromMs: number;
  readonly toMs: number;
  /** The width in raster pixels. */
  readonly width: number;
  /** Raster pixels per CSS pixel: `scale` vertically, and `across` horizontally. */
  readonly scale: number;
  readonly across: number;
}

/** A bar wide enough for its name. */
export interface WideBar {
  readonly function: number;
  readonly row: number;
  readonly from: number;
  readonly to: number;
}

export interface RasterResult {
  readonly pixels: Uint32Array<ArrayBuffer>;
  readonly wide: readonly WideBar[];
  /** The number of bars that were merged because they are narrower than a CSS pixel. */
  readonly mergedBars: number;
}

const minWidePixels = 40;
const maxWideBars = 400;
const markWidth = 2;

/**
 * Paints a frame in two passes: `#addBlock` records where each bar starts and ends, and `#fill` sums those changes
 * from left to right. Buffers are reused, so the returned pixels are valid only until the next `paint`.
 */
export class Raster {
  /**
   * The change in share from the previous column, indexed by style, column and row. Bars arrive in time
   * order, so this layout keeps consecutive writes close together in memory.
   */
  #shareDeltas = new Float32Array(0);
  /** Whether each style occurs in the frame. */
  #used = new Uint8Array(0);
  /** Columns of a row in which something failed. */
  #failureMarks = new Uint8Array(0);
  #pixels = new Uint32Array(0);

  paint(bars: StreamBars, styles: BarStyles, frame: Frame): RasterResult {
    const { rows, width, scale, fromMs, toMs } = frame;
    this.#clear(rows.rows.length, styles.count, width);
    const wide: WideBar[] = [];
    let mergedBars = 0;
    for (const block of bars.blocks(fromMs, toMs))
      mergedBars += this.#addBlock(block, styles, frame, wide);
    const size = width * Math.max(1, Math.round(rows.height * scale));
    if (this.#pixels.length === size) this.#pixels.fill(0);
    else this.#pixels = new Uint32Array(size);
    this.#fill(this.#pixels, styles, frame);
    this.#paintFailureMarks(this.#pixels, styles, frame);
    return { pixels: this.#pixels, wide, mergedBars };
  }

  /** Resets the buffers, skipping styles that the last frame did not use. */
  #clear(rows: number, styles: number, width: number): void {
    const size = rows * (width + 1);
    if (this.#shareDeltas.length !== size * styles) {
      this.#shareDeltas = new Float32Array(size * styles);
      this.#used = new Uint8Array(styles);
      this.#failureMarks = new Uint8Array(rows * width);
      return;
    }
    for (const [style, isUsed] of this.#used.entries()) {
      if (isUsed === 1) this.#shareDeltas.fill(0, style * size, (style + 1) * size);
    }
    this.#used.fill(0);
    this.#failureMarks.fill(0);
  }

  /** Accumulates the bars of a block, and returns how many are narrower than a pixel. */
  #addBlock(
    { columns, length }: BarBlock,
    styles: BarStyles,
    frame: Frame,
    wide: WideBar[],
  ): number {
    const { rows, fromMs, toMs, width, across } = frame;
    const { startMs, durationMs, busyMs, lane, kind, failed } = columns;
    const { rowOfLane } = rows;
    const { length: rowCount } = rows.rows;
    const steps = this.#shareDeltas;
    const pixelsPerMs = width / (toMs - fromMs);
    let mergedCount = 0;
    for (let i = 0; i < length; i++) {
      const row = rowOfLane[lane[i] as number] as number;
      const from = ((startMs[i] as number) - fromMs) * pixelsPerMs;
      const span = (durationMs[i] as number) * pixelsPerMs;
      if (!(row >= 0) || from >= width || from + span < 0) continue;
      const index = columns.function[i] as number;
      const kindStyle = styles.ofKind[kind[i] as number] as number;
      const style = kindStyle < 0 ? styles.functionStyle(index) : kindStyle;
      this.#used[style] = 1;
      const at = style * (width + 1) * rowCount + row;
      const share = span > 0 ? Math.min(1, (busyMs[i] as number) / (durationMs[i] as number)) : 1;
      if ((failed[i] as number) > 0) this.#markFailure(row * width, from, width);
      if (span < 1) {
        const x = at + Math.max(0, Math.floor(from)) * rowCount;
        steps[x] = (steps[x] as number) + span * share;
        steps[x + rowCount] = (steps[x + rowCount] as number) - span * share;
        if (span < across) mergedCount += 1;
        continue;
      }
      const left = Math.max(0, Math.round(from));
      const right = Math.min(width, Math.max(left + 1, Math.round(from + span)));
      // Leave a gap, so that consecutive runs appear as separate bars.
      const gap = right - left > 5 * across && from >= 0 ? Math.round(across) : 0;
      const first = at + (left + gap) * rowCount;
      const last = at + right * rowCount;
      steps[first] = (steps[first] as number) + share;
      steps[last] = (steps[last] as number) - share;
      if (kindStyle < 0 && right - left > minWidePixels * across && wide.length < maxWideBars) {
        wide.push({ function: index, row, from: left, to: right });
      }
    }
    return mergedCount;
  }

  /** Marks a failure, so that it is visible however short the run was. */
  #markFailure(at: number, from: number, width: number): void {
    const x = Math.max(0, Math.floor(from));
    this.#failureMarks.fill(1, at + x, at + Math.min(width, x + markWidth));
  }

  #paintFailureMarks(pixels: Uint32Array, styles: BarStyles, { rows, width, scale }: Frame): void {
    const colour = styles.tiles[64 * styles.functions] as number;
    for (
      let at = this.#failureMarks.indexOf(1);
      at >= 0;
      at = this.#failureMarks.indexOf(1, at + 1)
    ) {
      const { top, height, threads } = rows.rows[Math.floor(at / width)] as Row;
      const first = Math.round(top * scale);
      const last = first + Math.round((threads > 1 ? 2 : height) * scale);
      for (let y = first; y < last; y++) pixels[y * width + (at % width)] = colour;
    }
  }

  /**
   * Stacks the styles in each row, with heights proportional to their shares of its threads. Adjacent
   * columns are usually equal, so they are merged into one rectangle, which is painted when the height
   * changes.
   */
  #fill(pixels: Uint32Array, styles: BarStyles, { rows, width, scale }: Frame): void {
    const { length: count } = rows.rows;
    const bottoms = rows.rows.map(({ top, height }) =>
      Math.round(top * scale + Math.round(height * scale)),
    );
    const heights = rows.rows.map(({ height }) => Math.round(height * scale));
    const perThread = rows.rows.map(({ threads }, row) => (heights[row] as number) / threads);
    const boxCount = styles.count * count;
    const steps = this.#shareDeltas;
    const shares = new Float32Array(boxCount);
    // For each style and row, the height of the stack in the previous column, without and with that style.
    const stackedBelow = new Float32Array(boxCount);
    const stackedThrough = new Float32Array(boxCount);
    const boxLefts = new Int32Array(boxCount);
    const boxTops = new Int32Array(boxCount);
    const boxBottoms = new Int32Array(boxCount);
    const filled = new Float32Array(count);
    for (let x = 0; x <= width; x++) {
      filled.fill(0);
      for (let style = 0; style < styles.count; style++) {
        if (this.#used[style] === 0) continue;
        const at = (style * (width + 1) + x) * count;
        for (let row = 0; row < count; row++) {
          const box = style * count + row;
          const step = steps[at + row] as number;
          const below = filled[row] as number;
          if (step === 0 && below === stackedBelow[box] && x < width) {
            filled[row] = stackedThrough[box] as number;
            continue;
          }
          const share = (shares[box] as number) + step;
          const addedHeight =
            share > minShare && x < width ? share * (perThread[row] as number) : 0;
          const above = Math.min(heights[row] as number, below + addedHeight);
          shares[box] = share;
          stackedBelow[box] = below;
          stackedThrough[box] = above;
          filled[row] = above;
          const high = (bottoms[row] as number) - ((above + 0.5) | 0);
          const low = (bottoms[row] as number) - ((below + 0.5) | 0);
          if (high === boxTops[box] && low === boxBottoms[box]) continue;
          const area = {
            from: boxLefts[box],
            to: x,
            high: boxTops[box],
            low: boxBottoms[box],
          } as Box;
          if (area.high < area.low) paintBox({ pixels, width }, styles, style, area);
          boxLefts[box] = x;
          boxTops[box] = high;
          boxBottoms[box] = low;
        }
      }
    }
  }
}

/** Smaller shares are treated as rounding errors. */
const minShare = 1e-3;

interface PixelBuffer {
  readonly pixels: Uint32Array;
  readonly width: number;
}

interface Box {
  readonly from: number;
  readonly to: number;
  readonly high: number;
  readonly low: number;
}

function paintBox(
  { pixels, width }: PixelBuffer,
  { tiles, functions }: BarStyles,
  style: number,
  box: Box,
) {
  const { from, to, high, low } = box;
  const colour = tiles[style * 64] as number;
  for (let y = high; y < low; y++) {
    const line = y * width;
    if (style < functions && to - from > 8) pixels.fill(colour, line + from, line + to);
    else if (style < functions) for (let x = from; x < to; x++) pixels[line + x] = colour;
    else {
      const tile = style * 64 + (y & 7) * 8;
      for (let x = from; x < to; x++) pixels[line + x] = tiles[tile + (x & 7)] as number;
    }
  }
}
