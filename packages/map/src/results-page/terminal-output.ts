// Progress bars redraw their line with carriage returns and escape sequences. `asOnTerminal` gives the text that
// a terminal would show in the end, without colours.

/** Splits at sequences for the cursor or colours, at titles and links, at other escapes, and at single controls. */
const controlPattern =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is searched for
  /(\x1b\[[0-?]*[ -/]*[@-~]|\x1b\][^\x07\x1b\n]*(?:\x07|\x1b\\)|\x1b[ -/]*[0-~]?|[\r\n\x07\x08])/;

export const hasTerminalCodes = (text: string): boolean =>
  ["\r", "\b", "\x1b"].some((code) => text.includes(code));

export function asOnTerminal(text: string): string {
  if (!hasTerminalCodes(text)) return text;
  const screen = new Screen();
  for (const [k, piece] of text.split(controlPattern).entries()) {
    if (k % 2 === 0) screen.write(piece);
    else screen.control(piece);
  }
  return screen.lines.join("\n");
}

class Screen {
  readonly lines = [""];
  #row = 0;
  #column = 0;

  get #line(): string {
    return this.lines[this.#row] as string;
  }

  write(text: string): void {
    if (text === "") return;
    const line = this.#line;
    const start = this.#column;
    this.#column += text.length;
    // Slicing would copy a line that only grows, such as a row of coloured dots, once for each piece.
    this.lines[this.#row] =
      start === line.length
        ? line + text
        : line.slice(0, start).padEnd(start) + text + line.slice(this.#column);
  }

  control(code: string): void {
    if (code === "\r") this.#column = 0;
    else if (code === "\b") this.#column = Math.max(0, this.#column - 1);
    else if (code === "\n") {
      this.#column = 0;
      this.lines[++this.#row] ??= "";
    } else if (code[1] === "[") this.#sequence(code.at(-1) as string, Number(code.slice(2, -1)));
  }

  /** The cursor stays within the text, and a cleared screen is kept, since a log has no window. */
  #sequence(command: string, number: number): void {
    const count = number || 1;
    if ("AF".includes(command)) this.#row = Math.max(0, this.#row - count);
    if ("BE".includes(command)) this.#row = Math.min(this.lines.length - 1, this.#row + count);
    if ("EF".includes(command)) this.#column = 0;
    if (command === "D") this.#column = Math.max(0, this.#column - count);
    if (command === "G") this.#column = Math.min(this.#line.length, count - 1);
    if (command === "K" && number !== 1)
      this.lines[this.#row] = this.#line.slice(0, number === 2 ? 0 : this.#column);
  }
}
