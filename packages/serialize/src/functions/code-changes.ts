// Tells whether a function has changed between two runs of a program (`codeHash`), and describes how
// (`codeChanges`). `moduleFilesOf` lists the files that it needs. All of them read the output of `packFunction`.
//
// Functions are compared by source, imported modules and captured values. The position in the file is ignored,
// because adding a line above a function does not change it.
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
const blankLocation = { url: "", line: 0, column: 0, mapped: false, classId: null };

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
  return hashWithoutLocations(frames);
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
  return hashWithoutLocations(frames, tag.modules);
}

/** @param ignoredTag - the tag of entries to ignore, which must be at the end of the table */
function hashWithoutLocations(frames: readonly Uint8Array[], ignoredTag?: number): string {
  const document = unpackDocument(frames[0]);
  if (document.plain) return hashFrames(frames);
  const { root, segments } = document;
  const functions = document.functions.filter(
    (at) => (document.table[at] as Node)[1] !== ignoredTag,
  );
  const ignoredCount = document.functions.length - functions.length;
  const table = document.table.slice(0, document.table.length - ignoredCount);
  for (const index of functions) table[index] = withoutLocation(table[index]);
  return hashFrames([packGraph({ root, table, functions, segments }), ...frames.slice(1)]);
}

/** Clears the location in a function node's source record. Other nodes are returned unchanged. */
function withoutLocation(node: unknown): unknown {
  if (!Array.isArray(node)) return node;
  const record: unknown = node[2];
  if (typeof record !== "object" || record === null || !("text" in record)) return node;
  return node.with(2, { ...record, ...blankLocation });
}

/** A node of the encoded graph: `[mark, tag, ...fields]`. values/document.ts lists the fields of each tag. */
type Node = readonly unknown[];

/** One of the two unpacked versions being compared. */
interface UnpackedVersion extends GraphDocument {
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
  const oldVersion = { ...unpackDocument(before[0]), frames: before };
  const newVersion = { ...unpackDocument(now[0]), frames: now };
  if (oldVersion.plain || newVersion.plain) return [];
  const files = [...editedFiles(oldVersion, newVersion)].map((path) => `${path} was edited`);
  if (setUpText(oldVersion) !== setUpText(newVersion))
    files.push("the set-up before the map changed");
  const [oldTask, newTask] = [findTaskNode(oldVersion), findTaskNode(newVersion)];
  if (oldTask?.[1] !== tag.source || newTask?.[1] !== tag.source) return files;
  const [{ text }, { text: newText }] = [oldTask[2] as SourceRecord, newTask[2] as SourceRecord];
  if (text !== newText) return ["its source was edited", ...files];
  const values = new Map(capturedEntries(oldTask));
  const hasChanged = ([name, node]: readonly [string, unknown]) =>
    !values.has(name) ||
    canonicalText(oldVersion, values.get(name)) !== canonicalText(newVersion, node);
  const changedCaptures = capturedEntries(newTask).filter(hasChanged);
  return [
    ...changedCaptures.map(([name]) => `the captured variable '${name}' has a different value`),
    ...files,
  ];
}

function setUpText(version: UnpackedVersion): string {
  const entries = version.functions.map((at) => version.table[at] as Node);
  return canonicalText(version, entries.find((node) => node[1] === tag.setUp) ?? null);
}

/** Returns the node of the task function, unwrapping bound functions. */
function findTaskNode({ root, table }: UnpackedVersion): Node | undefined {
  let node = root;
  while (isNode(node) && (node[1] === tag.ref || node[1] === tag.bound)) {
    node = node[1] === tag.ref ? table[node[2] as number] : node[2];
  }
  return isNode(node) ? node : undefined;
}

const isNode = (node: unknown): node is Node => Array.isArray(node) && node[0] === mark;

function capturedEntries(node: Node): (readonly [string, unknown])[] {
  const captured = node[3] as readonly unknown[];
  const names = captured.filter((_, at) => at % 2 === 0) as string[];
  return names.map((name, at) => [name, captured[2 * at + 1]]);
}

function editedFiles(oldVersion: UnpackedVersion, newVersion: UnpackedVersion): Set<string> {
  const oldHashes = new Map(moduleFileHashes(oldVersion));
  const edited = moduleFileHashes(newVersion).filter(
    ([url, sha256]) => (oldHashes.get(url) ?? sha256) !== sha256,
  );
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
  return [
    ...new Set([...moduleFileHashes(document), ...sources].flatMap(([url]) => filePath(url) ?? [])),
  ];
}

function moduleFileHashes({ functions, table }: GraphDocument): (readonly [string, string])[] {
  return functions.flatMap((index) => {
    const node = table[index] as Node;
    if (node[1] === tag.modules) return node[2] as [string, string][];
    if (node[1] !== tag.moduleRef) return [];
    const { url, sha256 } = node[2] as ReferenceRecord;
    return sha256 === null ? [] : [[url, sha256] as const];
  });
}

/** Returns canonical text for a value and everything that it references, for comparison. */
function canonicalText({ table, segments, frames }: UnpackedVersion, node: unknown): string {
  const refNumbers = new Map<unknown, number>();
  const segmentBase64 = (segment: unknown) => {
    const bytes = segments[segment as number];
    return Buffer.from((typeof bytes === "number" ? frames[bytes] : bytes) ?? []).toString(
      "base64",
    );
  };
  return JSON.stringify(node, (_, value: unknown) => {
    if (typeof value === "bigint") return String(value);
    if (!isNode(value)) return value;
    if (value[1] === tag.view)
      return ["view", value[2], segmentBase64(value[3]), ...value.slice(4)];
    if (value[1] === tag.arrayBuffer) return ["buffer", segmentBase64(value[2]), ...value.slice(3)];
    if (value[1] !== tag.ref) return withoutLocation(value);
    const refNumber = refNumbers.get(value[2]);
    if (refNumber !== undefined) return ["again", refNumber];
    refNumbers.set(value[2], refNumbers.size);
    return ["shared", table[value[2] as number]];
  });
}
