// Reads the words of `acme map` that are no inputs: the shape of the results, and a program's line.
// Looks at the text alone.
import { shellQuote } from "@acme/runtime/text";
import { MapUsageError } from "./errors.js";

/** `28,28,_`: null where calls are stacked, Infinity for `inf`. @throws MapUsageError */
export function readShape(text: string): (number | null)[] {
  return text.split(",").map((word) => {
    const size = word.trim();
    if (size === "_" || size === "null") return null;
    if (/^inf(inity)?$/i.test(size)) return Number.POSITIVE_INFINITY;
    if (/^\d+$/.test(size)) return Number(size);
    throw new MapUsageError(
      `--result-shape ${text}: "${word}" is no size. Give whole numbers, _ where calls are ` +
        "stacked, inf where results differ in length, as in 28,28,_",
    );
  });
}

/**
 * The words of a program's line: split at spaces, but for quotes and backslashes. Nothing else means
 * anything, since no shell reads them.
 *
 * @throws MapUsageError for a quote that does not end
 */
export function splitWords(line: string): string[] {
  const pattern = /\s*((?:[^\s"'\\]|\\[\s\S]|"(?:[^"\\]|\\[\s\S])*"|'[^']*')+)\s*/y;
  const words: string[] = [];
  while (pattern.lastIndex < line.length) {
    const [, word] = pattern.exec(line) ?? [];
    if (word === undefined) throw new MapUsageError(`a quote does not end in: ${line}`);
    words.push(unquoted(word));
  }
  return words;
}

function unquoted(word: string): string {
  return word.replaceAll(
    /\\([\s\S])|"((?:[^"\\]|\\[\s\S])*)"|'([^']*)'/g,
    (_, escaped?: string, double?: string, single?: string) =>
      escaped ?? single ?? (double as string).replaceAll(/\\(["\\])/g, "$1"),
  );
}

// Signs that mean something to a shell, in a program's line that no shell reads: unless they are in
// quotes, somebody expects what will not happen. Knows only the line.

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
  const said = "no shell reads the line of --command, so that";
  if (sure !== undefined) {
    const sign = written(sure);
    throw new MapUsageError(
      `${said} ${sign} would be a word for the program. With a shell: --command ${inShell(line)}` +
        `\nIf ${sign} is meant as such, put it in quotes`,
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
