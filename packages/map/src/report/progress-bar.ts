// Shows the progress of a run in the style of tqdm: a bar on a terminal, and periodic lines elsewhere.
import { barText, formatClock } from "@acme/runtime/text";
import { messageLimits } from "./limits.js";

/** The stream that progress is written to, such as `standardError`. */
export interface ProgressStream {
  readonly isTTY?: boolean | undefined;
  readonly columns?: number | undefined;
  write(text: string): unknown;
}

/** The counts of finished calls. */
interface ProgressCounts {
  /** The number of finished calls, including failures. */
  readonly done: number;
  readonly failed: number;
  /** Calls that finished in an earlier session, which are excluded from the rate. */
  readonly resumed?: number | undefined;
}

interface ProgressState extends ProgressCounts {
  /** The number of calls, or Infinity if it is unknown. */
  readonly total: number;
  readonly elapsedMs: number;
}

/** Redraws itself on a timer from its construction until `end`. */
export class ProgressBar {
  #total: number;
  readonly #stream: ProgressStream;
  readonly #nowMs: () => number;
  readonly #startMs: number;
  readonly #intervalMs: number;
  readonly #timer: NodeJS.Timeout;
  #nextDrawMs: number;
  #counts: ProgressCounts;

  /** @param resumed - the number of calls that finished in an earlier session */
  constructor(total: number, stream: ProgressStream, nowMs = () => performance.now(), resumed = 0) {
    this.#total = total;
    this.#counts = { done: resumed, failed: 0, resumed };
    this.#stream = stream;
    this.#nowMs = nowMs;
    this.#startMs = nowMs();
    this.#intervalMs = stream.isTTY ? messageLimits.barMs : messageLimits.lineMs;
    this.#nextDrawMs = this.#startMs + this.#intervalMs;
    // Keep the elapsed time up to date even if no call finishes, without keeping the process alive.
    this.#timer = setInterval(() => this.#show(), Math.max(this.#intervalMs, 1_000)).unref();
    if (stream.isTTY) this.#show();
  }

  update(counts: ProgressCounts): void {
    this.#counts = counts;
    if (this.#nowMs() < this.#nextDrawMs) return;
    this.#show();
    // Otherwise the timer, which is due too, would repeat the line.
    this.#timer.refresh();
  }

  /** Shows the final state and ends the line. Pass `total` if it was unknown at the start. */
  end(total = this.#total): void {
    clearInterval(this.#timer);
    this.#total = total;
    this.#show();
    this.breakLine();
  }

  /** Erases the bar so that a message can be printed. The next redraw appears below the message. */
  clear(): void {
    if (this.#stream.isTTY) this.#stream.write("\r\u001b[K");
  }

  /** Ends the bar's line, so that further output starts on a new line. */
  breakLine(): void {
    if (this.#stream.isTTY) this.#stream.write("\n");
  }

  #show(): void {
    const nowMs = this.#nowMs();
    this.#nextDrawMs = nowMs + this.#intervalMs;
    const elapsedMs = nowMs - this.#startMs;
    const state = { ...this.#counts, total: this.#total, elapsedMs };
    if (!this.#stream.isTTY) {
      this.#stream.write(`acme: ${progressText(state)}\n`);
      return;
    }
    // `columns` is 0 if the terminal does not report its width.
    this.#stream.write(`\r${formatProgressBar(state, this.#stream.columns || 80)}\u001b[K`);
  }
}

/**
 * Formats a bar such as `100%|####| 21/21 [01:46<00:00, 5.0it/s]`. It is never wider than the terminal,
 * since a wrapped line cannot be overwritten.
 */
export function formatProgressBar(state: ProgressState, columns: number): string {
  // Leave room for the `^C` that the terminal echoes.
  const maxWidth = Math.max(columns - 3, 0);
  if (!Number.isFinite(state.total)) return progressText(state).slice(0, maxWidth);
  const fraction = state.total === 0 ? 1 : state.done / state.total;
  const left = `${Math.floor(fraction * 100)}%|`.padStart(6);
  const right = `| ${progressText(state)}`;
  const width = Math.min(maxWidth, messageLimits.barColumnsMax) - left.length - right.length;
  if (width < 0) return narrowText(state).slice(0, maxWidth);
  return left + barText(fraction, width) + right;
}

/** Formats counts and times, as in `21/21 [01:46<00:00, 5.0it/s]`. */
function progressText(state: ProgressState): string {
  const { done, failed, total, elapsedMs } = state;
  const failures = failed === 0 ? "" : `, ${failed} failed`;
  const counts = Number.isFinite(total) ? `${done}/${total}` : `${done}`;
  const perSecond = formatRate(callsPerSecond(state));
  return `${counts} [${formatSeconds(elapsedMs / 1_000)}<${formatTimeLeft(state)}, ${perSecond}${failures}]`;
}

/** Formats a short version for narrow terminals, as in `21/30 <00:03, 2 failed`. */
function narrowText(state: ProgressState): string {
  const { done, failed, total } = state;
  return `${done}/${total} <${formatTimeLeft(state)}${failed === 0 ? "" : `, ${failed} failed`}`;
}

/** Returns the calls per second in this session. */
function callsPerSecond({ done, resumed = 0, elapsedMs }: ProgressState): number {
  return elapsedMs > 0 ? ((done - resumed) / elapsedMs) * 1_000 : 0;
}

function formatTimeLeft(state: ProgressState): string {
  const { done, total } = state;
  const perSecond = callsPerSecond(state);
  if (done === total) return formatSeconds(0);
  return perSecond > 0 && Number.isFinite(total) ? formatSeconds((total - done) / perSecond) : "?";
}

function formatRate(perSecond: number): string {
  if (perSecond === 0) return "?it/s";
  if (perSecond < 1) return `${(1 / perSecond).toFixed(1)}s/it`;
  return `${perSecond.toFixed(perSecond < 100 ? 1 : 0)}it/s`;
}

const formatSeconds = (seconds: number): string => formatClock(Math.round(seconds));
