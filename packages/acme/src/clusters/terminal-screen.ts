// Draws full-screen output on the terminal's alternate screen, and restores the terminal afterwards.
import type { ReadStream, WriteStream } from "node:tty";

const enterScreen = "\u001b[?1049h\u001b[?25l";
const leaveScreen = "\u001b[?25h\u001b[?1049l";
const ctrlC = "\u0003";

interface ScreenOptions {
  readonly input: ReadStream;
  readonly output: WriteStream;
  /** Called when the user presses `q` or Ctrl-C. */
  readonly onQuit: () => void;
  readonly onResize: () => void;
}

export class TerminalScreen {
  readonly #options: ScreenOptions;

  constructor(options: ScreenOptions) {
    const { input, output, onResize } = options;
    this.#options = options;
    output.write(enterScreen);
    output.on("resize", onResize);
    // If stdin is not a terminal, the user quits with a signal instead of a key.
    if (!input.isTTY) return;
    input.setRawMode(true);
    input.on("data", this.#onInput);
  }

  /** The terminal's size, or 80 by 24 if it does not report one. */
  get size(): { columns: number; rows: number } {
    const { columns, rows } = this.#options.output;
    return { columns: columns || 80, rows: rows || 24 };
  }

  /** Replaces the screen's content. The lines must fit its width and height. */
  draw(lines: readonly string[]): void {
    // Clear each line before writing it. Clearing afterwards would erase the last character of a full line.
    const text = lines.map((line) => `\u001b[K${line}`).join("\r\n");
    const clearBelow = lines.length < this.size.rows ? "\r\n\u001b[J" : "";
    this.#options.output.write(`\u001b[H${text}${clearBelow}`);
  }

  close(): void {
    const { input, output, onResize } = this.#options;
    output.off("resize", onResize);
    output.write(leaveScreen);
    if (!input.isTTY) return;
    input.off("data", this.#onInput);
    input.setRawMode(false);
    input.pause();
  }

  readonly #onInput = (data: Buffer): void => {
    const text = String(data);
    if (text.includes(ctrlC) || /^q/i.test(text)) this.#options.onQuit();
  };
}
