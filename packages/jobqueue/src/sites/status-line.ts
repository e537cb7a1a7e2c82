// Shows the progress of starting workers. On a terminal it updates one line, and otherwise it prints a line
// for each change.
import { formatClock } from "@acme/runtime/text";

/** An output stream, such as `standardError`. */
interface StatusStream {
  readonly isTTY?: boolean | undefined;
  readonly columns?: number | undefined;
  write(text: string): unknown;
}

interface StartStatus {
  readonly ready: number;
  readonly wanted: number;
  readonly elapsedMs: number;
  /** Undefined if the wait has no end. */
  readonly timeoutMs: number | undefined;
  /** The state of the remaining jobs, such as `3 pending: Resources`. May be empty. */
  readonly others: string;
}

export class StatusLine {
  readonly #name: string;
  readonly #stream: StatusStream;
  #lastProgress = "";
  #needsNewline = false;

  readonly #system: string;

  /**
   * @param name - the prefix of every line
   * @param system - the name of the batch system
   */
  constructor(name: string, stream: StatusStream, system = "SLURM") {
    this.#name = name;
    this.#system = system;
    this.#stream = stream;
  }

  show(status: StartStatus): void {
    const text = `<${this.#name}> ${statusText(status, this.#system)}`;
    if (this.#stream.isTTY) {
      const width = Math.max((this.#stream.columns || 80) - 1, 20);
      const fittingText = [text, ...shorterTexts(status, this.#system)].find(
        ({ length }) => length <= width,
      );
      const shown = fittingText ?? `${shorterTexts(status, this.#system).at(-1)}`.slice(0, width);
      this.#stream.write(`\r${shown}\u001b[K`);
      this.#needsNewline = true;
      return;
    }
    const progress = `${status.ready} ${status.others}`;
    if (progress === this.#lastProgress) return;
    this.#lastProgress = progress;
    this.#stream.write(`${text}\n`);
  }

  /** Prints a permanent line. */
  print(text: string): void {
    this.end();
    // Erase any other progress bar on this line. Its owner will redraw it below.
    const erasePrefix = this.#stream.isTTY ? "\r\u001b[K" : "";
    this.#stream.write(`${erasePrefix}<${this.#name}> ${text}\n`);
  }

  /** Finishes the status line, so that later output starts on a new line. */
  end(): void {
    if (this.#needsNewline) this.#stream.write("\n");
    this.#needsNewline = false;
  }
}

/** `SLURM workers ready: 2/4  [elapsed time 00:07 | timeout at 01:00] 2 pending: Resources` */
export function statusText(status: StartStatus, system = "SLURM"): string {
  const { ready, wanted, elapsedMs, timeoutMs, others } = status;
  const timeout = timeoutMs === undefined ? "" : ` | timeout at ${formatPaddedClock(timeoutMs)}`;
  const times = `[elapsed time ${formatPaddedClock(elapsedMs)}${timeout}]`;
  return `${system} workers ready: ${ready}/${wanted}  ${times} ${others}`.trimEnd();
}

/** Returns progressively shorter texts for narrow terminals, each starting with the most important part. */
function shorterTexts(status: StartStatus, system: string): string[] {
  const { ready, wanted, elapsedMs, timeoutMs, others } = status;
  const timeout = timeoutMs === undefined ? "" : `/${formatPaddedClock(timeoutMs)}`;
  const times = `${formatPaddedClock(elapsedMs)}${timeout}`;
  return [
    statusText(status, system),
    `workers ready: ${ready}/${wanted} [${times}] ${others}`.trimEnd(),
    `${ready}/${wanted} ready [${times}] ${others}`.trimEnd(),
  ];
}

/** Formats a duration as a clock time, padding its first field to two digits. */
const formatPaddedClock = (ms: number): string =>
  formatClock(Math.floor(ms / 1000)).replace(/^\d:/, "0$&");
