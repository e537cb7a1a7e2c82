// Signs that mean something to a shell, in a program's line that no shell reads: unless they are in
// quotes, somebody expects what will not happen. Knows only the line.
import { shellQuote } from "@acme/runtime/text";
import { MapUsageError } from "./errors.js";

/** What a word between blanks is to a shell, wherever programs take no such word. */
const operators = /^(?:\d*>{1,2}(?!=)|&>|<{1,3}(?!=)|(?:\|\|?|&&?|;)$)/;
/** In R `$` stands after a name, and in patterns at the end. */
const variable = /(?:^|[=:,/])\$[A-Za-z_{(]/;
/** Programs may read these themselves, as find and R do, or mean nothing by them. */
const perhaps = /^~(?:\/|$)|[=:]~\/|\*|[^-=<>]>[^=>]|;$/;

/**
 * Refuses what only a shell could do, and tells of what perhaps only a shell could do.
 *
 * @param warn - gets the latter
 * @throws MapUsageError
 */
export function checkShellSigns(line: string, warn: (message: string) => void): void {
  // What is quoted or escaped is meant as it is.
  const bare = line.replaceAll(/\\[\s\S]|"(?:[^"\\]|\\[\s\S])*"|'[^']*'/g, (part) =>
    "_".repeat(part.length),
  );
  const words = [...bare.matchAll(/\S+/g)];
  const written = ({ index, 0: word }: RegExpExecArray) => line.slice(index, index + word.length);
  const isSure = (word: RegExpExecArray, at: number) =>
    // The last word of find -exec.
    (operators.test(word[0]) && !(word[0] === ";" && at === words.length - 1)) ||
    variable.test(word[0]) ||
    word[0].includes("`") ||
    (at === 0 && word[0].startsWith("~"));
  const sure = words.find(isSure);
  const said = "--command is not run by a shell, so";
  if (sure !== undefined) {
    const sign = written(sure);
    throw new MapUsageError(
      `${said} ${sign} would be passed as an argument. With a shell: --command ${inShell(line)}` +
        `\nIf ${sign} is meant literally, quote it`,
    );
  }
  const maybe = words.find(
    ([word], at) => perhaps.test(word) && at < words.length - Number(word.endsWith(";")),
  );
  if (maybe === undefined) return;
  warn(
    `${said} the program gets ${written(maybe)} as it is. With a shell: --command ${inShell(line)}`,
  );
}

/** As it is typed, in the other kind of quotes than those around it. */
function inShell(line: string): string {
  // In braces it would be the place of an input.
  const text = line.replaceAll(/\$\{(\w+)\}/g, "$$$1");
  if (!text.includes("'")) return `"sh -c '${text.replaceAll(/["$`\\]/g, "\\$&")}'"`;
  return shellQuote(`sh -c "${text.replaceAll(/["\\]/g, "\\$&")}"`);
}
