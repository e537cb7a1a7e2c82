// Detects unquoted shell syntax in `--command`. No shell runs the command, so pipes, redirections and
// variables would not do what the user expects.
import { MapUsageError } from "../errors.js";

/** Matches redirections, pipes and separators, which are almost never meant as arguments. */
const operatorPattern = /^(?:\d*>{1,2}(?!=)|&>|<{1,3}(?!=)|(?:\|\|?|&&?|;)$)/;
/** Matches shell variables, but not R's `data$column` or the `$` that ends a regular expression. */
const variablePattern = /(?:^|[=:,/])\$[A-Za-z_{(]/;
/** Matches syntax that may be intended, because programs such as find and R interpret it themselves. */
const ambiguousPattern = /^~(?:\/|$)|[=:]~\/|\*|[^-=<>]>[^=>]|;$/;

/**
 * Rejects a command line that clearly needs a shell, and warns about one that might.
 *
 * @throws MapUsageError
 */
export function checkShellSyntax(line: string, warn: (message: string) => void): void {
  // Mask quoted and escaped text, which is meant literally.
  const maskedLine = line.replaceAll(/\\[\s\S]|"(?:[^"\\]|\\[\s\S])*"|'[^']*'/g, (part) =>
    "_".repeat(part.length),
  );
  const words = [...maskedLine.matchAll(/\S+/g)];
  const originalText = ({ index, 0: word }: RegExpExecArray) =>
    line.slice(index, index + word.length);
  const needsShell = (word: RegExpExecArray, at: number) =>
    // Allow a final `;`, which ends `find -exec`.
    (operatorPattern.test(word[0]) && !(word[0] === ";" && at === words.length - 1)) ||
    variablePattern.test(word[0]) ||
    word[0].includes("`") ||
    (at === 0 && word[0].startsWith("~"));
  const shellWord = words.find(needsShell);
  const prefix = "--command is not run by a shell, so";
  if (shellWord !== undefined) {
    const syntaxText = originalText(shellWord);
    throw new MapUsageError(
      `${prefix} ${syntaxText} would be passed as an argument. To use a shell, add --shell` +
        `\nIf ${syntaxText} is meant literally, quote it`,
    );
  }
  const ambiguousWord = words.find(
    ([word], at) => ambiguousPattern.test(word) && at < words.length - Number(word.endsWith(";")),
  );
  if (ambiguousWord === undefined) return;
  warn(
    `${prefix} the program gets ${originalText(ambiguousWord)} as it is. To use a shell, add --shell`,
  );
}
