// `taskKey` converts Dask's task keys to canonical strings that can be used as Map keys, and `wireKey` converts
// them back. Dask's keys are strings, bytes, numbers or nested tuples, compared with Python's equality (1 == 1.0 ==
// True). `keySplit`, at the end, implements `dask.utils.key_split`.
import { assert, LimitError, WireFormatError } from "./errors.js";
import { keyDepthMax } from "./limits.js";
import { WholeFloat } from "./wire/special-values.js";

declare const keyBrand: unique symbol;

/** Canonical form of a task key; make one with {@link taskKey}. */
export type TaskKey = string & { readonly [keyBrand]: "TaskKey" };

/** A task key as it appears in a message, with arrays for tuples. */
export type WireKey = string | number | bigint | boolean | Uint8Array | readonly WireKey[];

/**
 * The canonical form of a key from the wire. A string is its own canonical form (unless it begins
 * with U+0000, which marks the canonical form of everything else); keys that are equal in Python
 * have the same form.
 *
 * @param wire - the key as decoded
 * @throws WireFormatError if the value cannot be a key, LimitError if tuples are nested too deep
 * @example
 * ```ts
 * taskKey("inc-1"); // "inc-1"
 * taskKey(["x", 0]) === taskKey(["x", 0n]); // true
 * ```
 */
export function taskKey(wire: unknown): TaskKey {
  if (typeof wire === "string" && wire.charCodeAt(0) !== 0) return wire as TaskKey;
  return `\0${toCanonical(wire, 0)}` as TaskKey;
}

/**
 * Converts a canonical key to its wire form; the inverse of {@link taskKey}. Whole floats become integers,
 * which Python considers equal.
 *
 * @throws ProgramError if the string was not made by {@link taskKey}
 * @example
 * ```ts
 * wireKey(taskKey(["x", 0])); // ["x", 0]
 * ```
 */
export function wireKey(key: TaskKey): WireKey {
  if (key.charCodeAt(0) !== 0) return key;
  const reader = { text: key as string, at: 1 };
  const wire = readCanonical(reader);
  assert(reader.at === key.length, "text after the end of a canonical key");
  return wire;
}

/**
 * Returns a copy of a key that shares no memory. In V8, a sliced or concatenated string keeps its source
 * strings alive, so copy a key before storing it.
 *
 * @example
 * ```ts
 * const message = decodeMessage(frames) as Map<string, string>;
 * seen.add(ownKey(taskKey(message.get("key"))));
 * ```
 */
export function ownKey(key: TaskKey): TaskKey {
  // V8 flattens a concatenated string when one of its characters is read.
  const copy = key.slice(0, 1) + key.slice(1);
  return Number.isNaN(copy.charCodeAt(0)) ? key : (copy as TaskKey);
}

/** Writes a tag before each value, and the length of strings and bytes: `["x", 0]` becomes `(s1:xn0;)`. */
function toCanonical(wire: unknown, depth: number): string {
  switch (typeof wire) {
    case "string":
      return `s${wire.length}:${wire}`;
    case "number":
      return numberText(wire);
    case "bigint":
      return `n${wire};`;
    case "boolean":
      return wire ? "n1;" : "n0;";
    default:
  }
  if (wire instanceof Uint8Array) return `b${wire.length}:${latin1(wire)}`;
  if (wire instanceof WholeFloat) return numberText(wire.value);
  if (!Array.isArray(wire)) {
    throw new WireFormatError(`not a task key: ${wire === null ? "nil" : typeof wire}`);
  }
  if (depth >= keyDepthMax) throw new LimitError("keyDepthMax", depth + 1, keyDepthMax);
  let text = "(";
  for (const item of wire) text += toCanonical(item, depth + 1);
  return `${text})`;
}

// Whole numbers are written in full, so that a float beyond 2^53 matches the equal integer.
function numberText(value: number): string {
  if (Number.isSafeInteger(value)) return value === 0 ? "n0;" : `n${value};`;
  return Number.isInteger(value) ? `n${BigInt(value)};` : `n${value};`;
}

function latin1(bytes: Uint8Array): string {
  let text = "";
  for (const byte of bytes) text += String.fromCharCode(byte);
  return text;
}

function readCanonical(reader: { text: string; at: number }): WireKey {
  const tag = reader.text[reader.at];
  reader.at += 1;
  if (tag === "n") return readNumber(reader);
  if (tag === "s") return readLengthPrefixed(reader);
  if (tag === "b") {
    const text = readLengthPrefixed(reader);
    return Uint8Array.from(text, (char) => char.charCodeAt(0));
  }
  assert(tag === "(", "unknown tag in a canonical key");
  const items: WireKey[] = [];
  while (reader.text[reader.at] !== ")") items.push(readCanonical(reader));
  reader.at += 1;
  return items;
}

function readNumber(reader: { text: string; at: number }): number | bigint {
  const end = reader.text.indexOf(";", reader.at);
  assert(end > reader.at, "unfinished number in a canonical key");
  const text = reader.text.slice(reader.at, end);
  reader.at = end + 1;
  const value = Number(text);
  if (!Number.isInteger(value) || Number.isSafeInteger(value)) return value;
  const exact = BigInt(text);
  const fits = exact >= -(2n ** 63n) && exact < 2n ** 64n;
  return fits ? exact : value;
}

function readLengthPrefixed(reader: { text: string; at: number }): string {
  const colon = reader.text.indexOf(":", reader.at);
  assert(colon > reader.at, "unfinished text in a canonical key");
  const end = colon + 1 + Number(reader.text.slice(reader.at, colon));
  assert(end <= reader.text.length, "text of a canonical key is cut off");
  const text = reader.text.slice(colon + 1, end);
  reader.at = end;
  return text;
}

const letters = /^\p{L}+$/u;
const firstLetter = /^\p{L}/u;
const hexDigest = /^[a-f0-9]{32}$/;

/**
 * Returns the prefix of a task key, by which durations and progress are grouped. The prefix ends before the
 * first word that contains a non-letter or looks like a hash (eight letters, starting with a to f). A tuple
 * has the prefix of its first element, and a bare hash has the prefix `data`.
 *
 * @example
 * ```ts
 * keySplit(taskKey("hello-world-1")); // "hello-world"
 * keySplit(taskKey(["x-2", 1])); // "x"
 * keySplit(taskKey("ae05086432ca935f6eba409a8ecd4896")); // "data"
 * ```
 */
export function keySplit(key: TaskKey): string {
  return splitWire(key.charCodeAt(0) === 0 ? wireKey(key) : key);
}

function splitWire(key: WireKey | undefined): string {
  if (typeof key === "string") return splitText(key);
  if (key instanceof Uint8Array) return splitText(new TextDecoder().decode(key));
  return Array.isArray(key) ? splitWire(key[0]) : "Other";
}

function splitText(text: string): string {
  const words = text.split("-");
  let prefix = words[0]!;
  if (prefix === "") return "Other";
  if (!firstLetter.test(prefix)) prefix = stripPunctuation(prefix.split(",")[0]!);
  for (let i = 1; i < words.length && isWord(words[i]!); i++) prefix += `-${words[i]}`;
  if (prefix === "") return "Other";
  if (hexDigest.test(prefix)) return "data";
  return prefix.startsWith("<") ? className(prefix) : prefix;
}

// Dask treats any eight-letter word that starts with a to f as a hash, even "feedback".
function isWord(word: string): boolean {
  return letters.test(word) && !(word.length === 8 && word[0]! >= "a" && word[0]! <= "f");
}

function stripPunctuation(text: string): string {
  return text.replace(/^[_'()"]+/, "").replace(/[_'()"]+$/, "");
}

// "<package.module.Class object at 0x7f…>" becomes "Class"
function className(text: string): string {
  const path = text
    .replace(/^[<>]+/, "")
    .replace(/[<>]+$/, "")
    .trim()
    .split(/\s+/)[0]!;
  return path.slice(path.lastIndexOf(".") + 1) || "Other";
}
