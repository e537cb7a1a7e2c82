// Draws the task stream on a canvas: the bars with their labels, the row labels and the time axis. Start at
// `StreamRenderer.draw`. The pixels of the bars come from raster.ts.
import { toneColour } from "../shell/colours.js";
import { currentStyles, toImageData } from "./bar-styles.js";
import type { StreamBars } from "./bars.js";
import { type BarStyles, Raster, type RasterResult } from "./raster.js";
import type { Row, Rows } from "./rows.js";
import { type TimeWindow, tickLabel, ticks } from "./window.js";

export interface Scene {
  readonly bars: StreamBars;
  readonly rows: Rows;
  readonly window: TimeWindow;
  /** The width of the whole canvas in CSS pixels. */
  readonly width: number;
  /** The width reserved on the left for row labels. */
  readonly gutter: number;
  readonly nameOf: (row: Row) => string;
}

const axisHeight = 20;
const font = "11px system-ui, sans-serif";
/** The approximate width of a character in pixels. */
const charWidth = 6;

const canvasHeight = (rows: Rows): number => rows.height + axisHeight;

/** Lives as long as its task stream is shown, and reuses its buffers and colours from frame to frame. */
export class StreamRenderer {
  readonly #raster = new Raster();
  /** An offscreen canvas for scaling, which `putImageData` cannot do. */
  readonly #offscreen = document.createElement("canvas");
  #styles: BarStyles | null = null;

  /** Discards the cached colours after a theme change. */
  clearColourCache(): void {
    this.#styles = null;
  }

  /**
   * Draws the scene.
   *
   * @param isMoving - whether to draw at a lower resolution for speed
   * @returns the number of bars narrower than a pixel
   */
  draw(canvas: HTMLCanvasElement, scene: Scene, isMoving: boolean): number {
    const { rows, width, gutter, window } = scene;
    const scale = Math.min(2, devicePixelRatio || 1);
    const size = [Math.round(width * scale), Math.round(canvasHeight(rows) * scale)] as const;
    if (canvas.width !== size[0] || canvas.height !== size[1]) {
      [canvas.width, canvas.height] = size;
      canvas.style.width = `${width}px`;
      canvas.style.height = `${canvasHeight(rows)}px`;
    }
    const context = canvas.getContext("2d");
    const plotWidth = width - gutter;
    if (context === null || plotWidth < 1) return 0;
    this.#styles ??= currentStyles();
    // Half resolution also suffices for grouped rows, which vary little between pixels.
    const scaleX = isMoving || rows.workersPerRow > 0 ? 0.5 : scale;
    const frame = { ...window, rows, width: Math.round(plotWidth * scaleX), scale, across: scaleX };
    const painted = this.#raster.paint(scene.bars, this.#styles, frame);
    context.setTransform(1, 0, 0, 1, 0, 0);
    context.clearRect(0, 0, ...size);
    const image = toImageData(painted.pixels, frame.width);
    if (scaleX === scale) context.putImageData(image, Math.round(gutter * scale), 0);
    else {
      this.#offscreen.width = image.width;
      this.#offscreen.height = image.height;
      this.#offscreen.getContext("2d")?.putImageData(image, 0, 0);
      context.imageSmoothingEnabled = false;
      context.drawImage(this.#offscreen, gutter * scale, 0, plotWidth * scale, image.height);
    }
    context.setTransform(scale, 0, 0, scale, 0, 0);
    context.font = font;
    context.textBaseline = "middle";
    this.#drawBarLabels(context, scene, painted, scaleX);
    drawRowLabels(context, scene);
    drawTimeAxis(context, scene);
    return painted.mergedBars;
  }

  #drawBarLabels(
    context: CanvasRenderingContext2D,
    { bars, rows, gutter }: Scene,
    { wide }: RasterResult,
    scaleX: number,
  ): void {
    const { functions } = bars.header;
    const styles = this.#styles as BarStyles;
    for (const { function: index, row, from, to } of wide) {
      const { top, height, threads } = rows.rows[row] as Row;
      const name = functions[index];
      if (height < 11 || threads > 1 || name === undefined) continue;
      const maxChars = Math.floor(((to - from) / scaleX - 8) / charWidth);
      if (maxChars < 3) continue;
      context.fillStyle = isLight(styles.tiles[64 * styles.functionStyle(index)] as number)
        ? "#000000"
        : "#ffffff";
      const text = name.length > maxChars ? `${name.slice(0, maxChars - 1)}…` : name;
      context.fillText(text, gutter + from / scaleX + 4, top + height / 2 + 0.5);
    }
  }
}

/** Whether black stands out more than white, by the luminance of WCAG. */
function isLight(pixel: number): boolean {
  const linear = (shift: number) => (((pixel >> shift) & 255) / 255) ** 2.2;
  return 0.2126 * linear(0) + 0.7152 * linear(8) + 0.0722 * linear(16) > 0.18;
}

/** Labels the first row of each worker, skipping labels that would overlap. */
function drawRowLabels(context: CanvasRenderingContext2D, { rows, gutter, nameOf }: Scene): void {
  if (gutter === 0) return;
  context.fillStyle = toneColour("soft");
  let previousName = "";
  let nextFreeY = 0;
  const maxChars = Math.floor((gutter - 10) / charWidth);
  for (const row of rows.rows) {
    const name = nameOf(row);
    const y = row.top + row.height / 2;
    if (name === previousName || y < nextFreeY) continue;
    previousName = name;
    nextFreeY = y + 12;
    const text = name.length > maxChars ? `…${name.slice(1 - maxChars)}` : name;
    context.fillText(text, 0, Math.max(6, y + 0.5));
  }
}

function drawTimeAxis(context: CanvasRenderingContext2D, scene: Scene): void {
  const { bars, rows, window, width, gutter } = scene;
  const { startMs } = bars.header;
  const { fromMs, toMs } = window;
  const [tickTimes, stepMs] = ticks(startMs + fromMs, startMs + toMs, (width - gutter) / 90);
  const y = rows.height;
  context.fillStyle = toneColour("soft");
  for (const ms of tickTimes) {
    const x = gutter + ((ms - startMs - fromMs) / (toMs - fromMs)) * (width - gutter);
    context.fillRect(Math.round(x), y, 1, 4);
    const text = tickLabel(ms, stepMs);
    const labelWidth = text.length * charWidth;
    if (x + labelWidth + 8 < width) context.fillText(text, x + 3, y + 11);
  }
}
