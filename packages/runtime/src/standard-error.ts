// Standard error for what we say in a program that is not ours. A full disk or a reader who has left
// must not end its computation, and the program's own writes must go on failing as it expects.

const ignore = (): void => {};

/**
 * Writes as the console does: what cannot be written is lost without an error.
 *
 * @example
 * ```ts
 * standardError.write("acme: 3 of 8 calls are done\n");
 * ```
 */
export const standardError = {
  get isTTY(): boolean {
    return process.stderr.isTTY === true;
  },

  get columns(): number | undefined {
    return process.stderr.columns;
  },

  write(text: string): void {
    const stream = process.stderr;
    stream.write(text, (error) => {
      // The event follows this call. Other listeners may be those of a pipe, which throw it again.
      if (error && !stream.listeners("error").includes(ignore)) stream.once("error", ignore);
    });
  },
};
