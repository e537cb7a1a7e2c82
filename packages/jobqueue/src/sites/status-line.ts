// Shows how far the start of workers is: one line that changes on a terminal, a line at each change
// elsewhere. Must not know what is waited for, nor for how long.
import { formatClock } from "@acme/runtime/text";

/** Where it is shown; `standardError` fits. */
interface StatusStream {
  readonly isTTY?: boolean | undefined;
  readonly columns?: number | undefined;
  write(text: string): unknown;
}

interface StartStatus {
  readonly ready: number;
  readonly wanted: number;
  readonly elapsedMs: number;
  readonly timeoutMs: number;
  /** What the others are doing, such as `3 pending: Resources`; may be empty. */
  readonly others: string;
}

export class StatusLine {
  readonly #name: string;
  readonly #stream: StatusStream;
  #last = "";
  #isOpen = false;

  readonly #system: string;

  /**
   * @param name - stands before every line
   * @param system - whose workers they are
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
      const fitting = [text, ...shorterTexts(status, this.#system)].find(
        ({ length }) => length <= width,
      );
      const shown = fitting ?? `${shorterTexts(status, this.#system).at(-1)}`.slice(0, width);
      this.#stream.write(`\r${shown}\u001b[K`);
      this.#isOpen = true;
      return;
    }
    const progress = `${status.ready} ${status.others}`;
    if (progress === this.#last) return;
    this.#last = progress;
    this.#stream.write(`${text}\n`);
  }

  /** A line that stays. */
  say(text: string): void {
    this.end();
    // Somebody else's bar may stand here, which is drawn again below.
    const start = this.#stream.isTTY ? "\r\u001b[K" : "";
    this.#stream.write(`${start}<${this.#name}> ${text}\n`);
  }

  /** What comes next begins a new line. */
  end(): void {
    if (this.#isOpen) this.#stream.write("\n");
    this.#isOpen = false;
  }
}

/** `SLURM workers ready: 2/4  [elapsed time 00:07 | timeout at 01:00] 2 pending: Resources` */
export function statusText(status: StartStatus, system = "SLURM"): string {
  const { ready, wanted, elapsedMs, timeoutMs, others } = status;
  const times = `[elapsed time ${clock(elapsedMs)} | timeout at ${clock(timeoutMs)}]`;
  return `${system} workers ready: ${ready}/${wanted}  ${times} ${others}`.trimEnd();
}

/** For narrower terminals; what matters most comes first. */
function shorterTexts(status: StartStatus, system: string): string[] {
  const { ready, wanted, elapsedMs, timeoutMs, others } = status;
  const times = `${clock(elapsedMs)}/${clock(timeoutMs)}`;
  return [
    statusText(status, system),
    `workers ready: ${ready}/${wanted} [${times}] ${others}`.trimEnd(),
    `${ready}/${wanted} ready [${times}] ${others}`.trimEnd(),
  ];
}

/** Hours have two digits here. */
const clock = (ms: number): string => formatClock(Math.floor(ms / 1000)).replace(/^\d:/, "0$&");
