// A compact grid with one cell per worker. The fill level shows busy threads, a line on the left shows
// memory, and a frame marks a problem. Hovering identifies the worker, and clicking opens its details.
import type { WorkerStatus } from "@acme/protocol/dashboard";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { toneColour, useColours } from "../shell/colours.js";
import { bytes, number } from "../shell/formats.js";
import { useWidth } from "../shell/parts.js";
import { linkTo } from "../shell/views.js";
import { busyThreads } from "./numbers.js";

interface FieldProps {
  readonly workers: readonly WorkerStatus[];
  readonly isTroubled: (worker: WorkerStatus) => boolean;
}

const mostHeight = 220;
const gap = 2;

/** Returns the largest cell size between 5 and 18 pixels at which all workers fit. */
function sizeOfCells(workers: number, width: number): number {
  for (let size = 18; size > 5; size--) {
    const perRow = Math.max(1, Math.floor(width / (size + gap)));
    if (Math.ceil(workers / perRow) * (size + gap) <= mostHeight) return size;
  }
  return 5;
}

export function WorkerField({ workers, isTroubled }: FieldProps) {
  const host = useRef<HTMLDivElement>(null);
  const canvas = useRef<HTMLCanvasElement>(null);
  const width = useWidth(host);
  const [pointed, setPointed] = useState<WorkerStatus | null>(null);
  useColours();
  const size = sizeOfCells(workers.length, width);
  const perRow = Math.max(1, Math.floor(width / (size + gap)));
  useLayoutEffect(() => {
    if (canvas.current === null || width === 0) return;
    draw(canvas.current, { workers, isTroubled, size, perRow, width });
  });
  const find = (event: MouseEvent) => {
    const { left, top } = (event.currentTarget as Element).getBoundingClientRect();
    const column = Math.floor((event.clientX - left) / (size + gap));
    const row = Math.floor((event.clientY - top) / (size + gap));
    return column < perRow ? (workers[row * perRow + column] ?? null) : null;
  };
  return (
    <div class="field">
      <div ref={host}>
        <canvas
          ref={canvas}
          role="img"
          aria-label={`${number(workers.length)} workers by load and memory`}
          onMouseMove={(event) => setPointed(find(event))}
          onMouseLeave={() => setPointed(null)}
          onClick={(event) => {
            const worker = find(event);
            if (worker !== null) location.hash = linkTo("worker", { address: worker.address });
          }}
        />
      </div>
      <p class="soft">
        {pointed === null
          ? "Each cell is a worker: blue shows busy threads, the line on its left shows memory."
          : `${pointed.name}: ${number(busyThreads(pointed))} of ${number(pointed.threads)} threads ` +
            `busy, ${bytes(pointed.memoryBytes)} of ${bytes(pointed.memoryLimitBytes)} memory`}
      </p>
    </div>
  );
}

interface Field extends FieldProps {
  readonly size: number;
  readonly perRow: number;
  readonly width: number;
}

function draw(canvas: HTMLCanvasElement, { workers, isTroubled, size, perRow, width }: Field) {
  const scale = Math.min(2, devicePixelRatio || 1);
  const height = Math.ceil(workers.length / perRow) * (size + gap);
  canvas.width = Math.round(width * scale);
  canvas.height = Math.round(height * scale);
  canvas.style.width = `${width}px`;
  canvas.style.height = `${height}px`;
  const context = canvas.getContext("2d");
  if (context === null) return;
  context.scale(scale, scale);
  const [line, done, soft, failed] = ["line", "running", "soft", "failed"].map(toneColour);
  const memoryWidth = Math.max(1, Math.floor(size / 6));
  for (const [i, worker] of workers.entries()) {
    const x = (i % perRow) * (size + gap);
    const y = Math.floor(i / perRow) * (size + gap);
    const fill = (colour = "", share: number, left: number, wide: number) => {
      const high = Math.round(size * Math.min(1, share));
      context.fillStyle = colour;
      context.fillRect(x + left, y + size - high, wide, high);
    };
    fill(line, 1, 0, size);
    fill(done, busyThreads(worker) / (worker.threads || 1), memoryWidth, size - memoryWidth);
    fill(soft, (worker.memoryBytes ?? 0) / (worker.memoryLimitBytes || 1), 0, memoryWidth);
    if (!isTroubled(worker)) continue;
    context.strokeStyle = failed ?? "";
    context.lineWidth = 2;
    context.strokeRect(x + 1, y + 1, size - 2, size - 2);
  }
}
