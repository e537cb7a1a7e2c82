// Decodes text files in the encodings that users commonly have: UTF-8 with or without a byte-order mark, UTF-16 and
// Windows-1252. All files written by users should be read through this module. Use `readTextFile` for data and
// settings, and `readPythonFile` for Python source, which declares its own encoding.
import { isUtf8 } from "node:buffer";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { ConfigError } from "./errors.js";

// The library is loaded on demand: many programs read no text file.
const require = createRequire(import.meta.url);
const encodings = () =>
  // biome-ignore lint/correctness/noUndeclaredDependencies: the bundle has its own copy.
  require("@exodus/bytes/encoding-lite.js") as typeof import("@exodus/bytes/encoding-lite.js");

/** A decoded text file. */
export interface TextFile {
  /** The text without its byte-order mark. Line endings are unchanged. */
  readonly text: string;
  /** A warning for the user if the encoding was guessed. */
  readonly doubt: string | undefined;
}

/**
 * Reads a text file in UTF-8, in UTF-16 with a byte-order mark, or in Windows-1252, with a warning in `doubt`.
 *
 * @param path - the file's path, or 0 for standard input
 * @throws ConfigError `TEXT_ENCODING` if it is not text; file system errors
 * @example
 * ```ts
 * const { text, doubt } = readTextFile("subjects.txt");
 * if (doubt !== undefined) console.warn(doubt);
 * ```
 */
export function readTextFile(path: string | 0): TextFile {
  return decodeText(readFileSync(path), path === 0 ? "standard input" : path);
}

const lineEnd = /\r\n|\r|\n/;

/**
 * Decodes the content of a text file as {@link readTextFile} does.
 *
 * @param file - for messages
 * @throws ConfigError `TEXT_ENCODING`
 * @example
 * ```ts
 * const { text } = decodeText(readFileSync("subjects.txt"), "subjects.txt");
 * ```
 */
export function decodeText(bytes: Buffer, file: string): TextFile {
  // No detector chooses the encoding, since they misread tables: chardet takes "Müller" in UTF-8 for
  // "MÃ¼ller", and jschardet takes a table whose first column is BMI for an image.
  const encoding = encodings().getBOMEncoding(bytes) ?? (isUtf8(bytes) ? "utf-8" : "windows-1252");
  const text = encodings().legacyHookDecode(bytes, encoding);
  // No table or list has NUL in its first line, but binary files and UTF-16 without a mark do.
  if (/^[^\n]*\n?\0/.test(text)) {
    throw new ConfigError(
      'this is not text in a known encoding: save the file as UTF-8 (in Excel as "CSV UTF-8")',
      { code: "TEXT_ENCODING", file, line: lineAt(text, text.indexOf("\0")) },
    );
  }
  return { text, doubt: encoding === "windows-1252" ? encodingWarning(text, file) : undefined };
}

/** Quotes the first line that another encoding would change, so that the user can check it. */
function encodingWarning(text: string, file: string): string {
  const line = lineAt(text, text.search(/[\u0080-\uffff]/));
  const lineText = (text.split(lineEnd)[line - 1] as string).trim();
  const excerpt =
    lineText.length > 60 ? /.{0,25}[\u0080-\uffff].{0,25}/.exec(lineText)?.[0] : lineText;
  return (
    `${file} is not UTF-8 and was read as Windows-1252, so that line ${line} says ` +
    `${JSON.stringify(excerpt)}. If that is wrong, save the file as UTF-8`
  );
}

const lineAt = (text: string, index: number): number => text.slice(0, index).split(lineEnd).length;

// Python source files can declare their encoding: https://peps.python.org/pep-0263.
const pythonCoding = /^[ \t\f]*#.*?coding[:=][ \t]*([-\w.]+)/;

/**
 * Reads a Python source file as Python does: as UTF-8, unless one of its first two lines declares an
 * encoding.
 *
 * @throws ConfigError `TEXT_ENCODING` if the file is not in that encoding; file system errors
 * @example
 * ```ts
 * readPythonFile("model.py"); // begins with "# -*- coding: latin-1 -*-" and has its letters
 * ```
 */
export function readPythonFile(path: string): string {
  return decodePython(readFileSync(path), path);
}

/**
 * Decodes Python source as {@link readPythonFile} does.
 *
 * @param file - the file's name, for error messages
 * @throws ConfigError `TEXT_ENCODING`
 */
export function decodePython(bytes: Buffer, file: string): string {
  const latin = bytes.toString("latin1");
  const [firstLine = "", secondLine = ""] = latin.split(lineEnd, 2);
  const isOnlyComment = /^[ \t\f]*(#|$)/.test(firstLine);
  const declaredEncoding = (pythonCoding.exec(firstLine) ??
    pythonCoding.exec(isOnlyComment ? secondLine : ""))?.[1];
  const name = latin.startsWith("\xef\xbb\xbf")
    ? "utf-8"
    : normalizeEncoding(declaredEncoding ?? "utf-8");
  // `TextDecoder` treats these two encodings as the same, and some Node versions decode both incorrectly.
  if (name === "latin-1") return latin;
  if (name === "cp1252") return encodings().legacyHookDecode(bytes, name);
  try {
    return new TextDecoder(name, { fatal: true }).decode(bytes);
  } catch (cause) {
    const problem =
      declaredEncoding === undefined
        ? "this is not UTF-8, and its first line names no other encoding, as # coding: latin-1 does"
        : `this cannot be read as ${declaredEncoding}, which it names as its encoding`;
    const asUtf8 = bytes.toString("utf8");
    const line = name === "utf-8" ? lineAt(asUtf8, asUtf8.indexOf("\ufffd")) : undefined;
    const message = `${problem}: save the file as UTF-8`;
    throw new ConfigError(message, { code: "TEXT_ENCODING", file, line, cause });
  }
}

/** Normalizes Python's aliases for UTF-8, Latin-1 and Windows-1252. */
function normalizeEncoding(encodingName: string): string {
  const name = encodingName.toLowerCase().replaceAll("_", "-");
  if (/^(utf-?8|(us-)?ascii)(-|$)/.test(name)) return "utf-8";
  if (/^(latin-?1|iso-?8859-1|iso-latin-1|l1)(-|$)/.test(name)) return "latin-1";
  return /^(cp|windows-)1252$/.test(name) ? "cp1252" : name;
}
