// Decodes text files in the encodings that users commonly have: UTF-8 with or without a byte-order mark,
// UTF-16 and Windows-1252. All files written by users should be read through this module.
import { readFileSync } from "node:fs";
import { ConfigError } from "./errors.js";

/** A decoded text file. */
export interface TextFile {
  /** The text without its byte-order mark. Line endings are unchanged. */
  readonly text: string;
  /** A warning for the user if the encoding was guessed. */
  readonly doubt: string | undefined;
}

/**
 * Reads a text file as UTF-8 or UTF-16. Falls back to Windows-1252, with a warning in `doubt`.
 *
 * @param path - the file's path, or 0 for standard input
 * @throws ConfigError `TEXT_ENCODING` for any other encoding; file system errors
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

/** Bytes 80 to 9F of Windows-1252, where Latin-1 has control characters. Spaces mark unassigned bytes. */
const cp1252Chars = "€ ‚ƒ„…†‡ˆ‰Š‹Œ Ž  ‘’“”•–—˜™š›œ žŸ";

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
  const utf16 = readUtf16(bytes);
  if (utf16 !== undefined) return { text: utf16, doubt: undefined };
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(bytes);
    return { text, doubt: undefined };
  } catch {
    return decodeCp1252(bytes, file);
  }
}

/** Decodes UTF-16, recognized by its byte-order mark or its zero bytes. Returns undefined for other encodings. */
function readUtf16(bytes: Buffer): string | undefined {
  const bom = bytes.length < 2 ? 0 : bytes.readUInt16LE(0);
  const hasBom = bom === 0xfeff || bom === 0xfffe;
  const zeroCounts = [0, 0] as [number, number];
  const sample = hasBom ? new Uint8Array() : bytes.subarray(0, 1_000);
  for (const [at, byte] of sample.entries()) if (byte === 0) zeroCounts[at & 1]! += 1;
  const [evenZeros, oddZeros] = zeroCounts;
  const isUnmarkedUtf16 =
    Math.max(evenZeros, oddZeros) > sample.length / 4 && Math.min(evenZeros, oddZeros) === 0;
  if (!hasBom && !isUnmarkedUtf16) return undefined;
  const content = bytes.subarray(hasBom ? 2 : 0, bytes.length & ~1);
  const isBigEndian = bom === 0xfffe || evenZeros > oddZeros;
  return (isBigEndian ? Buffer.from(content).swap16() : content).toString("utf16le");
}

/**
 * Decodes Windows-1252. Three non-ASCII bytes in a row are rejected as a sign of another code page: they
 * are rare in languages with Latin letters, but normal in other scripts.
 */
function decodeCp1252(bytes: Buffer, file: string): TextFile {
  // Invalid bytes become U+FFFD and valid UTF-8 is kept, which reveals a file with mixed encodings.
  const asUtf8 = bytes.toString("utf8");
  const line = firstInvalidLine(asUtf8);
  const latin = bytes.toString("latin1");
  if (/[\u0080-\ufffc]/.test(asUtf8) || /[\x81\x8d\x8f\x90\x9d\0]|[\x80-\xff]{3}/.test(latin)) {
    throw new ConfigError(
      "this is not UTF-8, and its encoding is unknown: save the file as UTF-8 (in Excel as " +
        '"CSV UTF-8"), or convert it, as with iconv -f WINDOWS-1251 -t UTF-8',
      { code: "TEXT_ENCODING", file, line },
    );
  }
  const text = latin1ToCp1252(latin);
  const lineText = (text.split(lineEnd)[line - 1] as string).trim();
  const excerpt =
    lineText.length > 60 ? /.{0,25}[\u0080-\uffff].{0,25}/.exec(lineText)?.[0] : lineText;
  const doubt =
    `${file} is not UTF-8 and was read as Windows-1252, so that line ${line} says ` +
    `${JSON.stringify(excerpt)}. If that is wrong, save the file as UTF-8`;
  return { text, doubt };
}

const firstInvalidLine = (asUtf8: string): number =>
  asUtf8.slice(0, asUtf8.indexOf("\ufffd")).split(lineEnd).length;

const latin1ToCp1252 = (latin: string): string =>
  latin.replaceAll(/[\x80-\x9f]/g, (code) => cp1252Chars[code.charCodeAt(0) - 0x80] as string);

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
  if (name === "cp1252") return latin1ToCp1252(latin);
  try {
    return new TextDecoder(name, { fatal: true }).decode(bytes);
  } catch (cause) {
    const problem =
      declaredEncoding === undefined
        ? "this is not UTF-8, and its first line names no other encoding, as # coding: latin-1 does"
        : `this cannot be read as ${declaredEncoding}, which it names as its encoding`;
    const line = name === "utf-8" ? firstInvalidLine(bytes.toString("utf8")) : undefined;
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
