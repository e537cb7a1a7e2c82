// A compact grid with one cell per worker. The fill level shows busy threads, a line on the left shows
// memory, and a frame marks a problem. Hovering identifies the worker, and clicking opens its details.
import type { WorkerStatus } from "@acme/protocol/dashboard";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { toneColour, useColours } from "../shell/colours.js";
import { bytes, number } from "../shell/formats.js";
import { useWidth } from "../shell/parts.js";
import { linkTo } from "../shell/views.js";
import { busyThreads } from "./numbers.js";

interface GridProps {
  readonly workers: readonly WorkerStatus[];
  readonly isTroubled: (worker: WorkerStatus) => boolean;
}

const maxHeight = 220;
const gap = 2;

/** Returns the largest cell size between 5 and 18 pixels at which all workers fit. */
function fitCellSize(workerCount: number, width: number): number {
  for (let size = 18; size > 5; size--) {
    const perRow = Math.max(1, Math.floor(width / (size + gap)));
    if (Math.ceil(workerCount / perRow) * (size + gap) <= maxHeight) return size;
  }
  return 5;
}

export function WorkerGrid({ workers, isTroubled }: GridProps) {
  const host = useRef<HTMLDivElement>(null);
  const canvas = useRef<HTMLCanvasElement>(null);
  const width = useWidth(host);
  const [hovered, setHovered] = useState<WorkerStatus | null>(null);
  useColours();
  const size = fitCellSize(workers.length, width);
  const perRow = Math.max(1, Math.floor(width / (size + gap)));
  useLayoutEffect(() => {
    if (canvas.current === null || width === 0) return;
    draw(canvas.current, { workers, isTroubled, size, perRow, width });
  });
  const workerAtPointer = (event: MouseEvent) => {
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
          onMouseMove={(event) => setHovered(workerAtPointer(event))}
          onMouseLeave={() => setHovered(null)}
          onClick={(event) => {
            const worker = workerAtPointer(event);
            if (worker !== null) location.hash = linkTo("worker", { address: worker.address });
          }}
        />
      </div>
      <p class="soft">
        {hovered === null
          ? "Each cell is a worker: blue shows busy threads, the line on its left shows memory."
          : `${hovered.name}: ${number(busyThreads(hovered))} of ${number(hovered.threads)} threads ` +
            `busy, ${bytes(hovered.memoryBytes)} of ${bytes(hovered.memoryLimitBytes)} memory`}
      </p>
    </div>
  );
}

interface GridLayout extends GridProps {
  readonly size: number;
  readonly perRow: number;
  readonly width: number;
}

function draw(canvas: HTMLCanvasElement, { workers, isTroubled, size, perRow, width }: GridLayout) {
  const scale = Math.min(2, devicePixelRatio || 1);
  const height = Math.ceil(workers.length / perRow) * (size + gap);
  canvas.width = Math.round(width * scale);
  canvas.height = Math.round(height * scale);
  canvas.style.width = `${width}px`;
  canvas.style.height = `${height}px`;
  const context = canvas.getContext("2d");
  if (context === null) return;
  context.scale(scale, scale);
  const [line, busyColour, soft, failed] = ["line", "running", "soft", "failed"].map(toneColour);
  const memoryWidth = Math.max(1, Math.floor(size / 6));
  for (const [i, worker] of workers.entries()) {
    const x = (i % perRow) * (size + gap);
    const y = Math.floor(i / perRow) * (size + gap);
    const fill = (colour = "", share: number, left: number, barWidth: number) => {
      const barHeight = Math.round(size * Math.min(1, share));
      context.fillStyle = colour;
      context.fillRect(x + left, y + size - barHeight, barWidth, barHeight);
    };
    fill(line, 1, 0, size);
    fill(busyColour, busyThreads(worker) / (worker.threads || 1), memoryWidth, size - memoryWidth);
    fill(soft, (worker.memoryBytes ?? 0) / (worker.memoryLimitBytes || 1), 0, memoryWidth);
    if (!isTroubled(worker)) continue;
    context.strokeStyle = failed ?? "";
    context.lineWidth = 2;
    context.strokeRect(x + 1, y + 1, size - 2, size - 2);
  }
}
