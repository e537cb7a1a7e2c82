// A run stores its function in serialized ("packed") form. The functions here read and edit that form without
// loading its code, so that it stays usable after the project has moved or acme was upgraded (`relocate`,
// `mapTexts`), or after its modules were edited (`withCurrentModules`). `holdsSourceText` and `boundArgument` only
// read it.
import { findAcmeModule, localUrl } from "../modules/installed-here.js";
import { firstSeenHash, pinAcmeVersion } from "../modules/versions.js";
import {
  mark,
  packGraph,
  packPlain,
  type ReferenceRecord,
  tag,
  unpackDocument,
} from "../values/document.js";
import { modulesIn } from "./write-functions.js";

type Frames = readonly Uint8Array[];
type Node = readonly unknown[];

/**
 * Applies `replace` to every string in a packed value, including module URLs.
 *
 * @throws FunctionShipError with code BAD_DOCUMENT
 * @example
 * ```ts
 * const moved = mapTexts(frames, (text) => text.replace("/old/project/", "/new/project/"));
 * ```
 */
export function mapTexts(frames: Frames, replace: (text: string) => string): Frames {
  const visit = (node: unknown): unknown => {
    if (typeof node === "string") return replace(node);
    if (typeof node !== "object" || node === null || ArrayBuffer.isView(node)) return node;
    if (!Array.isArray(node)) {
      return Object.fromEntries(Object.entries(node).map(([name, field]) => [name, visit(field)]));
    }
    const items = node.map(visit);
    // Modules are listed in the order of their URLs.
    if (node[0] === mark && node[1] === tag.modules) (items[2] as Node[]).sort();
    return items;
  };
  const document = unpackDocument(frames[0]);
  const documentFrame = document.plain
    ? packPlain(visit(document.value))
    : packGraph({ ...document, root: visit(document.root), table: document.table.map(visit) });
  return [documentFrame, ...frames.slice(1)];
}

/**
 * Returns a copy of a packed function that expects the current versions of its modules.
 *
 * @throws FunctionShipError with code BAD_DOCUMENT
 * @example
 * ```ts
 * const edited = await loadFunction(withCurrentModules(frames));
 * ```
 */
export function withCurrentModules(frames: Frames): Frames {
  const document = unpackDocument(frames[0]);
  if (document.plain) return frames;
  const nodeAt = (at: number) => document.table[at] as Node;
  // The list of modules is the last entry.
  const functions = document.functions.filter((at) => nodeAt(at)[1] !== tag.modules);
  const removedCount = document.functions.length - functions.length;
  const table = document.table.slice(0, document.table.length - removedCount);
  for (const at of functions.filter((one) => nodeAt(one)[1] === tag.moduleRef)) {
    const record = nodeAt(at)[2] as ReferenceRecord;
    const url = localUrl(record.url);
    table[at] = nodeAt(at).with(2, { ...record, url, sha256: firstSeenHash(url) ?? null });
  }
  const { sources, packages } = modulesIn({
    functionEntries: () => functions.map((at) => table[at]),
  });
  if (sources.length + packages.length > 0) {
    functions.push(table.push([mark, tag.modules, sources, packages]) - 1);
  }
  return [packGraph({ ...document, table, functions }), ...frames.slice(1)];
}

/**
 * Whether a packed function embeds source text, which is unaffected by edits to files.
 *
 * @throws FunctionShipError with code BAD_DOCUMENT
 * @example
 * ```ts
 * holdsSourceText((await packFunction((x: number) => x + 1)).frames); // true
 * ```
 */
export function holdsSourceText(frames: Frames): boolean {
  const document = unpackDocument(frames[0]);
  if (document.plain) return false;
  return document.functions.some((at) => (document.table[at] as Node)[1] === tag.source);
}

/** Rewrites a stored value's paths with `move`, and points its acme imports at the release that `from` resolves. */
export function relocate(stored: Frames, from: string, move?: (text: string) => string): Frames {
  const frames = move === undefined ? stored : mapTexts(stored, move);
  const document = unpackDocument(frames[0]);
  if (document.plain || document.functions.length === 0) return frames;
  const table = [...document.table] as Node[];
  for (const at of document.functions) {
    const node = table[at] as Node;
    if (node[1] === tag.modules) table[at] = node.with(3, (node[3] as []).map(pinAcmeVersion));
    const record = node[2] as ReferenceRecord;
    const url = node[1] === tag.moduleRef && findAcmeModule(record.url, record.path[0], from);
    if (url) table[at] = node.with(2, { ...record, url, sha256: firstSeenHash(url) ?? null });
  }
  return [packGraph({ ...document, table }), ...frames.slice(1)];
}

/**
 * Extracts the bound argument of a packed function as a packed value. The function is not loaded, so its
 * module may be missing or changed.
 *
 * @param exported - the export name of the function that was bound
 * @returns undefined if the frames hold a different function
 * @throws FunctionShipError with code BAD_DOCUMENT
 * @example
 * ```ts
 * const settings = await decodeValue(boundArgument(frames, "runWith") ?? []);
 * ```
 */
export function boundArgument(frames: Frames, exported: string): Frames | undefined {
  const document = unpackDocument(frames[0]);
  if (document.plain) return undefined;
  const resolveNode = (node: unknown): Node => {
    const list = Array.isArray(node) ? node : [];
    return list[1] === tag.ref ? (document.table[list[2] as number] as Node) : list;
  };
  const [, kind, target, , ...bound] = resolveNode(document.root);
  const [, targetKind, record] = resolveNode(target);
  if (kind !== tag.bound || targetKind !== tag.moduleRef || bound.length !== 1) return undefined;
  if ((record as ReferenceRecord).path.join() !== exported) return undefined;
  return [packGraph({ ...document, root: bound[0], functions: [] }), ...frames.slice(1)];
}
