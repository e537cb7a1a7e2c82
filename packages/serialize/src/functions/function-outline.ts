// Helps to decide whether an edit of the user's modules affects a packed (serialized) function. `withoutModules` hashes
// the function without those modules, so that their edits can be judged separately. `entryParts` lists the names that
// the function uses from modules.
import { pathToFileURL } from "node:url";
import type { CodePart } from "@acme/protocol";
import { moduleNameOf, outlineModule } from "../inspect/outline.js";
import { filePath } from "../modules/specifiers.js";
import {
  packGraph,
  type ReferenceRecord,
  type SourceRecord,
  tag,
  unpackDocument,
} from "../values/document.js";
import { codeHash } from "./code-changes.js";
import { mapTexts } from "./stored-code.js";

type Frames = readonly Uint8Array[];
type Node = readonly unknown[];

/**
 * Takes the user's modules out of a packed function. The hash of the rest ignores the place of the project, and
 * the comments and layout of functions that are sent as source.
 *
 * @param isLeftOut - whether a path is that of such a module
 * @throws FunctionShipError with code BAD_DOCUMENT
 * @example
 * ```ts
 * const { hash, modules } = withoutModules(frames, (path) => path.endsWith(".mjs"), "/study");
 * ```
 */
export function withoutModules(
  frames: Frames,
  isLeftOut: (path: string) => boolean,
  project: string,
): { readonly hash: string; readonly modules: [path: string, sha256: string][] } {
  const document = unpackDocument(frames[0]);
  if (document.plain) return { hash: codeHash(frames), modules: [] };
  const modules = new Map<string, string>();
  // Returns false for a module that is left out, and records that module in `modules`.
  const stays = ([url, sha256]: readonly [string, string | null]) => {
    const path = filePath(url);
    return !(path !== undefined && sha256 !== null && isLeftOut(path) && modules.set(path, sha256));
  };
  const table = [...document.table] as Node[];
  for (const at of document.functions) {
    const node = table[at] as Node;
    const record = node[2] as ReferenceRecord & SourceRecord;
    if (node[1] === tag.modules)
      table[at] = node.with(2, (node[2] as [string, string][]).filter(stays));
    else if (node[1] === tag.moduleRef && !stays([record.url, record.sha256]))
      table[at] = node.with(2, { ...record, sha256: null });
    else if (node[1] === tag.source) {
      const codes = outlineSource(record)?.map(({ code }) => code);
      table[at] = node.with(2, { ...record, text: codes?.join() ?? record.text });
    }
  }
  // A function that imports nothing has no list of modules, which is the last entry.
  const [, kind, sources, packages] = table.at(-1) ?? [];
  const isEmpty = kind === tag.modules && [sources, packages].flat().length === 0;
  const functions = document.functions.slice(0, isEmpty ? -1 : undefined);
  const rest = packGraph({
    ...document,
    functions,
    table: table.slice(0, isEmpty ? -1 : undefined),
  });
  const projectUrl = `${pathToFileURL(project)}/`;
  const placeless = mapTexts([rest, ...frames.slice(1)], (text) => text.replace(projectUrl, ""));
  return { hash: codeHash(placeless), modules: [...modules] };
}

const outlineSource = ({ before, text, after }: SourceRecord) =>
  outlineModule("source.js", before + text + after);

/**
 * Returns what the functions and classes in a packed value take from modules.
 *
 * @throws FunctionShipError with code BAD_DOCUMENT
 * @example
 * ```ts
 * entryParts(frames); // [{ code: "", names: ["model/", "fit"], listed: [] }]
 * ```
 */
export function entryParts(frames: Frames): CodePart[] {
  const document = unpackDocument(frames[0]);
  if (document.plain) return [];
  const importPart = (specifier: string, path: readonly string[]): CodePart => {
    const module = moduleNameOf(specifier);
    return { code: "", names: [module, ...path], listed: path.length === 0 ? [module] : [] };
  };
  return document.functions.flatMap((at) => {
    const [, kind, fields] = document.table[at] as Node;
    const record = fields as ReferenceRecord & SourceRecord;
    if (kind === tag.moduleRef) return [importPart(record.url, record.path)];
    if (kind !== tag.source) return [];
    const namespaces = record.imports.filter(({ path }) => path.length === 0);
    const named = record.imports.filter(({ path }) => path.length > 0);
    // Prepend the namespace imports to the source, so that the outline lists only the exports that it uses.
    const before = namespaces
      .map(({ local, specifier }) => `import * as ${local} from ${JSON.stringify(specifier)};`)
      .join("");
    const parts = outlineSource({ ...record, before: before + record.before });
    return [
      ...named.map(({ specifier, path }) => importPart(specifier, path)),
      ...(parts ?? [{ code: "", listed: ["*"] }]),
    ];
  });
}
