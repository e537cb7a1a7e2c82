// Detects unquoted shell syntax in `--command`. No shell runs the command, so pipes, redirections and
// variables would not do what the user expects.
import { MapUsageError } from "./errors.js";

/** Matches redirections, pipes and separators, which are almost never meant as arguments. */
const operators = /^(?:\d*>{1,2}(?!=)|&>|<{1,3}(?!=)|(?:\|\|?|&&?|;)$)/;
/** Matches shell variables, but not R's `data$column` or the `$` that ends a regular expression. */
const variable = /(?:^|[=:,/])\$[A-Za-z_{(]/;
/** Matches syntax that may be intended, because programs such as find and R interpret it themselves. */
const perhaps = /^~(?:\/|$)|[=:]~\/|\*|[^-=<>]>[^=>]|;$/;

/**
 * Rejects a command line that clearly needs a shell, and warns about one that might.
 *
 * @throws MapUsageError
 */
export function checkShellSigns(line: string, warn: (message: string) => void): void {
  // Mask quoted and escaped text, which is meant literally.
  const unquoted = line.replaceAll(/\\[\s\S]|"(?:[^"\\]|\\[\s\S])*"|'[^']*'/g, (part) =>
    "_".repeat(part.length),
  );
  const words = [...unquoted.matchAll(/\S+/g)];
  const written = ({ index, 0: word }: RegExpExecArray) => line.slice(index, index + word.length);
  const isSure = (word: RegExpExecArray, at: number) =>
    // Allow a final `;`, which ends `find -exec`.
    (operators.test(word[0]) && !(word[0] === ";" && at === words.length - 1)) ||
    variable.test(word[0]) ||
    word[0].includes("`") ||
    (at === 0 && word[0].startsWith("~"));
  const sure = words.find(isSure);
  const prefix = "--command is not run by a shell, so";
  if (sure !== undefined) {
    const sign = written(sure);
    throw new MapUsageError(
      `${prefix} ${sign} would be passed as an argument. To use a shell, add --shell` +
        `\nIf ${sign} is meant literally, quote it`,
    );
  }
  const maybe = words.find(
    ([word], at) => perhaps.test(word) && at < words.length - Number(word.endsWith(";")),
  );
  if (maybe === undefined) return;
  warn(`${prefix} the program gets ${written(maybe)} as it is. To use a shell, add --shell`);
}
