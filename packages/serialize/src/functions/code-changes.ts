// Whether two packed functions do the same: by their text, the modules they import and what they
// capture, and not by where the text stands, since a line added above a function changes nothing in it.
import { fileURLToPath } from "node:url";
import { filePath } from "../modules/specifiers.js";
import {
  type GraphDocument,
  hashFrames,
  mark,
  packGraph,
  type ReferenceRecord,
  type SourceRecord,
  tag,
  unpackDocument,
} from "../values/document.js";
import { modulesIn } from "./write-functions.js";

/** What a source record says of the place of its text. */
const nowhere = { url: "", line: 0, column: 0, mapped: false, classId: null };

/**
 * A hash of what a packed function does. Unlike the hash of its frames it is the same when only the
 * place of the function has changed. Of a function that travels by reference it is its module's
 * content that counts. Of what is imported the user's own files count, and versions of packages.
 *
 * @param frames - those of a function packed by `packFunction`
 * @throws FunctionShipError with code BAD_DOCUMENT
 * @example
 * ```ts
 * const before = codeHash((await packFunction(f)).frames);
 * ```
 */
export function codeHash(frames: readonly Uint8Array[]): string {
  return hashOf(frames);
}

/**
 * The hash that {@link codeHash} gave before it looked into imported modules, by which older records
 * know a function. Functions that import nothing have one hash.
 *
 * @param frames - those of a function packed by `packFunction`
 * @throws FunctionShipError with code BAD_DOCUMENT
 * @example
 * ```ts
 * const isKnown = [codeHash(frames), formerCodeHash(frames)].includes(recorded);
 * ```
 */
export function formerCodeHash(frames: readonly Uint8Array[]): string {
  return hashOf(frames, tag.modules);
}

/** @param leftOut - tag of entries that do not count, which stand behind all others */
function hashOf(frames: readonly Uint8Array[], leftOut?: number): string {
  const document = unpackDocument(frames[0]);
  if (document.plain) return hashFrames(frames);
  const { root, segments } = document;
  const functions = document.functions.filter((at) => (document.table[at] as Node)[1] !== leftOut);
  const left = document.functions.length - functions.length;
  const table = document.table.slice(0, document.table.length - left);
  for (const index of functions) table[index] = withoutPlace(table[index]);
  return hashFrames([packGraph({ root, table, functions, segments }), ...frames.slice(1)]);
}

/** A node is a list whose third entry is the record of a function; others stay as they are. */
function withoutPlace(node: unknown): unknown {
  if (!Array.isArray(node)) return node;
  const record: unknown = node[2];
  if (typeof record !== "object" || record === null || !("text" in record)) return node;
  return node.with(2, { ...record, ...nowhere });
}

type Node = readonly unknown[];

/** One of two versions, opened. */
interface Side extends GraphDocument {
  readonly frames: readonly Uint8Array[];
}

/**
 * What has changed from one version of a function to another, as parts of a sentence; empty when it
 * is none of text, captured variables and files that are imported.
 *
 * @param before - frames of a function packed by `packFunction`
 * @param now - those of the later version
 * @throws FunctionShipError with code BAD_DOCUMENT
 * @example
 * ```ts
 * codeChanges(stored, frames); // ["the captured variable 'started' has another value"]
 * ```
 */
export function codeChanges(
  before: readonly Uint8Array[],
  now: readonly Uint8Array[],
): readonly string[] {
  const old = { ...unpackDocument(before[0]), frames: before };
  const young = { ...unpackDocument(now[0]), frames: now };
  if (old.plain || young.plain) return [];
  const files = [...editedFiles(old, young)].map((path) => `${path} was edited`);
  const [was, is] = [taskOf(old), taskOf(young)];
  if (was?.[1] !== tag.source || is?.[1] !== tag.source) return files;
  const [{ text }, { text: newText }] = [was[2] as SourceRecord, is[2] as SourceRecord];
  if (text !== newText) return ["its source was edited", ...files];
  const values = new Map(capturedBy(was));
  const isOther = ([name, node]: readonly [string, unknown]) =>
    !values.has(name) || plainText(old, values.get(name)) !== plainText(young, node);
  const others = capturedBy(is).filter(isOther);
  return [
    ...others.map(([name]) => `the captured variable '${name}' has a different value`),
    ...files,
  ];
}

/** The function itself, behind what was bound to it. */
function taskOf({ root, table }: Side): Node | undefined {
  let node = root;
  while (isNode(node) && (node[1] === tag.ref || node[1] === tag.bound)) {
    node = node[1] === tag.ref ? table[node[2] as number] : node[2];
  }
  return isNode(node) ? node : undefined;
}

const isNode = (node: unknown): node is Node => Array.isArray(node) && node[0] === mark;

function capturedBy(node: Node): (readonly [string, unknown])[] {
  const captured = node[3] as readonly unknown[];
  const names = captured.filter((_, at) => at % 2 === 0) as string[];
  return names.map((name, at) => [name, captured[2 * at + 1]]);
}

function editedFiles(old: Side, young: Side): Set<string> {
  const known = new Map(filesOf(old));
  const edited = filesOf(young).filter(([url, sha256]) => (known.get(url) ?? sha256) !== sha256);
  return new Set(edited.map(([url]) => fileURLToPath(url)));
}

/**
 * The paths of the modules that a packed function needs, or the functions and classes in a packed value.
 *
 * @throws FunctionShipError with code BAD_DOCUMENT
 * @example
 * ```ts
 * moduleFilesOf((await packFunction(fit)).frames); // ["/study/fit.mjs", "/study/model.mjs"]
 * ```
 */
export function moduleFilesOf(frames: readonly Uint8Array[]): string[] {
  const document = unpackDocument(frames[0]);
  if (document.plain) return [];
  // Only a packed function lists what its modules import in turn.
  const { sources } = modulesIn({
    functionEntries: () => document.functions.map((at) => document.table[at]),
  });
  return [...new Set([...filesOf(document), ...sources].flatMap(([url]) => filePath(url) ?? []))];
}

function filesOf({ functions, table }: GraphDocument): (readonly [string, string])[] {
  return functions.flatMap((index) => {
    const node = table[index] as Node;
    if (node[1] === tag.modules) return node[2] as [string, string][];
    if (node[1] !== tag.moduleRef) return [];
    const { url, sha256 } = node[2] as ReferenceRecord;
    return sha256 === null ? [] : [[url, sha256] as const];
  });
}

/** A value with all it refers to, as text that is the same for the same value. */
function plainText({ table, segments, frames }: Side, node: unknown): string {
  const met = new Map<unknown, number>();
  const bytesOf = (segment: unknown) => {
    const bytes = segments[segment as number];
    return Buffer.from((typeof bytes === "number" ? frames[bytes] : bytes) ?? []).toString(
      "base64",
    );
  };
  return JSON.stringify(node, (_, value: unknown) => {
    if (typeof value === "bigint") return String(value);
    if (!isNode(value)) return value;
    if (value[1] === tag.view) return ["view", value[2], bytesOf(value[3]), ...value.slice(4)];
    if (value[1] === tag.arrayBuffer) return ["buffer", bytesOf(value[2]), ...value.slice(3)];
    if (value[1] !== tag.ref) return withoutPlace(value);
    const seen = met.get(value[2]);
    if (seen !== undefined) return ["again", seen];
    met.set(value[2], met.size);
    return ["shared", table[value[2] as number]];
  });
}
