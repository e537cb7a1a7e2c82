// Writes acme's messages to the standard error of a user's program. A full disk or a closed pipe must not
// abort the computation, but the program's own writes must still fail normally.

const ignore = (): void => {};

/**
 * Standard error with write errors ignored, like the console.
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
      // The error event follows this callback. Existing listeners may come from `pipe()` and rethrow, so
      // add our own.
      if (error && !stream.listeners("error").includes(ignore)) stream.once("error", ignore);
    });
  },
};
