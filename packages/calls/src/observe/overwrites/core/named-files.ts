// The child processes of a JavaScript call are not observed, so they are assumed to read the files that their
// command line names. `namesIn` finds the words of a command line that may be such names.

/** Arguments count whole and in parts, since any of them may be a shell's command or `--input=name`. */
export function namesIn(commandLine: readonly string[]): string[] {
  const names = commandLine.flatMap((text) => [
    text,
    ...[...text.matchAll(/"([^"]*)"|'([^']*)'/g)].map(
      ([, double, single]) => double ?? single ?? "",
    ),
    // What the shell redirects output to is not read.
    ...text.replace(/>\s*[^\s;&|]+/g, " ").split(/[\s;&|<>()="'`]+/),
  ]);
  return [...new Set(names)].filter((name) => name !== "");
}
