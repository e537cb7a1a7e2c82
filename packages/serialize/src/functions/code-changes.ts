// Compares packed functions by source, imported modules and captured values. The position in the file is
// ignored, because adding a line above a function does not change it.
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

/** Blank values for the location fields of a source record. */
const nowhere = { url: "", line: 0, column: 0, mapped: false, classId: null };

/**
 * Hashes a packed function, ignoring its position in the file. A function sent by reference is identified
 * by its module's content. Imports contribute the content of the user's files and the versions of packages.
 *
 * @param frames - frames from `packFunction`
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
 * The earlier version of {@link codeHash}, which ignores imported modules and is found in older records.
 * Both hashes are equal for a function without imports.
 *
 * @param frames - frames from `packFunction`
 * @throws FunctionShipError with code BAD_DOCUMENT
 * @example
 * ```ts
 * const isKnown = [codeHash(frames), formerCodeHash(frames)].includes(recorded);
 * ```
 */
export function formerCodeHash(frames: readonly Uint8Array[]): string {
  return hashOf(frames, tag.modules);
}

/** @param leftOut - the tag of entries to ignore, which must be at the end of the table */
function hashOf(frames: readonly Uint8Array[], leftOut?: number): string {
  const document = unpackDocument(frames[0]);
  if (document.plain) return hashFrames(frames);
  const { root, segments } = document;
  const functions = document.functions.filter((at) => (document.table[at] as Node)[1] !== leftOut);
  const left = document.functions.length - functions.length;
  const table = document.table.slice(0, document.table.length - left);
  for (const index of functions) table[index] = withoutLocation(table[index]);
  return hashFrames([packGraph({ root, table, functions, segments }), ...frames.slice(1)]);
}

/** Clears the location in a function node's source record. Other nodes are returned unchanged. */
function withoutLocation(node: unknown): unknown {
  if (!Array.isArray(node)) return node;
  const record: unknown = node[2];
  if (typeof record !== "object" || record === null || !("text" in record)) return node;
  return node.with(2, { ...record, ...nowhere });
}

type Node = readonly unknown[];

/** One of the two unpacked versions being compared. */
interface Side extends GraphDocument {
  readonly frames: readonly Uint8Array[];
}

/**
 * Describes the differences between two versions of a function, as phrases for a message. Only source,
 * captured variables and imported files are compared.
 *
 * @param before - the earlier version's frames from `packFunction`
 * @param now - the later version's frames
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
    !values.has(name) || canonicalText(old, values.get(name)) !== canonicalText(young, node);
  const others = capturedBy(is).filter(isOther);
  return [
    ...others.map(([name]) => `the captured variable '${name}' has a different value`),
    ...files,
  ];
}

/** Returns the node of the task function, unwrapping bound functions. */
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
 * Returns the module paths needed by a packed function, or by the functions and classes in a packed value.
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
  // A packed value, unlike a packed function, does not list transitive imports, so find them here.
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

/** Returns canonical text for a value and everything that it references, for comparison. */
function canonicalText({ table, segments, frames }: Side, node: unknown): string {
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
    if (value[1] !== tag.ref) return withoutLocation(value);
    const seen = met.get(value[2]);
    if (seen !== undefined) return ["again", seen];
    met.set(value[2], met.size);
    return ["shared", table[value[2] as number]];
  });
}
