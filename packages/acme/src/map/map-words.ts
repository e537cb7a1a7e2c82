// Parses two arguments of `acme map`: the result shape and a program's command line.
import { MapUsageError } from "../errors.js";

/** Parses a shape such as `28,28,_`. `_` becomes null and `inf` Infinity. @throws MapUsageError */
export function parseShape(text: string): (number | null)[] {
  return text.split(",").map((word) => {
    const size = word.trim();
    if (size === "_" || size === "null") return null;
    if (/^inf(inity)?$/i.test(size)) return Number.POSITIVE_INFINITY;
    if (/^\d+$/.test(size)) return Number(size);
    throw new MapUsageError(
      `--result-shape ${text}: "${word}" is not a size. Give whole numbers, _ where calls are ` +
        "stacked, inf where results differ in length, as in 28,28,_",
    );
  });
}

/**
 * Splits a command line at whitespace, respecting quotes and backslashes. No other shell syntax is
 * interpreted, so a shell's parser would be wrong: it drops `#1` as a comment, and rejects `f(x)`.
 *
 * @throws MapUsageError for an unterminated quote
 */
export function splitWords(line: string): string[] {
  const pattern = /\s*((?:[^\s"'\\]|\\[\s\S]|"(?:[^"\\]|\\[\s\S])*"|'[^']*')+)\s*/y;
  const words: string[] = [];
  while (pattern.lastIndex < line.length) {
    const [, word] = pattern.exec(line) ?? [];
    if (word === undefined) throw new MapUsageError(`unterminated quote in: ${line}`);
    words.push(unquote(word));
  }
  return words;
}

function unquote(word: string): string {
  return word.replaceAll(
    /\\([\s\S])|"((?:[^"\\]|\\[\s\S])*)"|'([^']*)'/g,
    (_, escaped?: string, doubleQuoted?: string, singleQuoted?: string) =>
      escaped ?? singleQuoted ?? (doubleQuoted as string).replaceAll(/\\(["\\])/g, "$1"),
  );
}
