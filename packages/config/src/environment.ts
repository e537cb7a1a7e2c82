// Reads settings from environment variables. For example, `DASK_JOBQUEUE__SLURM__QUEUE=x` sets
// `jobqueue.slurm.queue`.
import { isPlainObject, setPath, type Tree, toTree } from "./settings-tree.js";

/** Variables that control how the configuration is loaded, and are not settings themselves. */
const controlVariables = new Set(["CONFIG", "ROOT_CONFIG", "INTERNAL_INHERIT_CONFIG"]);

/** Reads the settings of one prefix (`"DASK"` or `"ACME"`) out of the environment. */
export function environmentTree(
  env: Readonly<Record<string, string | undefined>>,
  prefix: string,
): Tree {
  const tree: Tree = new Map();
  const variables = Object.keys(env).filter((one) => one.startsWith(`${prefix}_`));
  // Sort, so that the variable for a section is applied before the variables for values inside it.
  for (const variable of variables.sort()) {
    const text = env[variable];
    if (text === undefined) continue;
    const name = variable.slice(prefix.length + 1);
    if (name === "" || controlVariables.has(name)) continue;
    const value = interpretLiteral(text);
    const origin = { variable };
    setPath(
      tree,
      name.toLowerCase().replaceAll("__", "."),
      isPlainObject(value) ? toTree(value, origin) : { value, origin },
    );
  }
  return tree;
}

// Like Dask, we parse a variable's value as a Python literal, and keep it as a string if that fails. The
// parser below supports numbers, strings, lists, tuples, sets and dictionaries, and also JSON's true, false
// and null.

const literalKeywords = new Map<string, boolean | null>([
  ["none", null],
  ["null", null],
  ["true", true],
  ["false", false],
]);

const closingBrackets: Readonly<Record<string, string>> = { "[": "]", "(": ")", "{": "}" };
const tokenPattern =
  /\s*(?:([[\](){},:])|("(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')|([^\s[\](){},:'"]+))/y;
const numberPattern = /^[+-]?(?:\d+(?:_\d+)*\.?\d*|\.\d+)(?:e[+-]?\d+)?$/i;

/** Thrown internally when a text is not a Python literal. */
class NotALiteral extends Error {}

/** Parses a variable's value as a Python literal. Returns the text unchanged if it is not a literal. */
export function interpretLiteral(text: string): unknown {
  const keywordValue = literalKeywords.get(text.trim().toLowerCase());
  if (keywordValue !== undefined) return keywordValue;
  try {
    const tokens = tokenize(text);
    const value = readValue(tokens);
    if (tokens.position !== tokens.texts.length) return text;
    return value;
  } catch (error) {
    if (error instanceof NotALiteral) return text;
    throw error;
  }
}

interface Tokens {
  readonly texts: readonly string[];
  position: number;
}

function tokenize(text: string): Tokens {
  const texts: string[] = [];
  const end = text.trimEnd().length;
  tokenPattern.lastIndex = 0;
  while (tokenPattern.lastIndex < end) {
    const match = tokenPattern.exec(text);
    if (match === null) throw new NotALiteral();
    texts.push(match[1] ?? match[2] ?? match[3]!);
  }
  return { texts, position: 0 };
}

function readValue(tokens: Tokens): unknown {
  const text = tokens.texts[tokens.position];
  if (text === undefined) throw new NotALiteral();
  tokens.position += 1;
  if (text in closingBrackets) return readContainer(tokens, text);
  if (text[0] === '"' || text[0] === "'") return unquote(text);
  const keywordValue = literalKeywords.get(text.toLowerCase());
  if (keywordValue !== undefined) return keywordValue;
  return readNumber(text);
}

function readNumber(text: string): number {
  if (/^[+-]?0[xob]/i.test(text)) {
    const value = Number(text);
    if (Number.isSafeInteger(value)) return value;
  }
  // Python does not allow integers with leading zeros, so "007" stays a string.
  if (!numberPattern.test(text) || /^[+-]?0\d+$/.test(text)) throw new NotALiteral();
  const value = Number(text.replaceAll("_", ""));
  const isInteger = /^[+-]?[\d_]+$/.test(text);
  if (isInteger && !Number.isSafeInteger(value)) throw new NotALiteral();
  return value;
}

function readContainer(tokens: Tokens, opener: string): unknown {
  const closer = closingBrackets[opener]!;
  const items: unknown[] = [];
  const entries: [string, unknown][] = [];
  let trailingComma = false;
  while (tokens.texts[tokens.position] !== closer) {
    if (items.length + entries.length > 0 && !trailingComma) throw new NotALiteral();
    const item = readValue(tokens);
    if (opener === "{" && tokens.texts[tokens.position] === ":") {
      tokens.position += 1;
      entries.push([String(item), readValue(tokens)]);
    } else {
      items.push(item);
    }
    trailingComma = tokens.texts[tokens.position] === ",";
    if (trailingComma) tokens.position += 1;
  }
  tokens.position += 1;
  if (opener === "(" && items.length === 1 && !trailingComma) return items[0];
  if (opener !== "{" || items.length > 0) {
    if (entries.length > 0) throw new NotALiteral();
    return items;
  }
  return Object.fromEntries(entries);
}

const escapes: Readonly<Record<string, string>> = { n: "\n", t: "\t", r: "\r", "0": "\0" };

function unquote(text: string): string {
  const pattern = /\\(x[\da-f]{2}|u[\da-f]{4}|.)/gis;
  return text.slice(1, -1).replaceAll(pattern, (match, code: string) => {
    if (code.length > 1) return String.fromCodePoint(Number.parseInt(code.slice(1), 16));
    if (code in escapes) return escapes[code]!;
    return "\\\"'".includes(code) ? code : match;
  });
}
