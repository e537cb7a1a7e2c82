// Locates a function in its script and collects its source, scopes and surrounding syntax. Source maps
// affect only reported locations, and must never affect how a serialized function behaves.
//
// The entry point is `locateFunction`. Helpers for positions and error messages follow, and then `isPlatformCode`
// and `classInfoOf`, which tell Node's own functions and classes from the user's.

import { SourceMap } from "node:module";
import { getOrInsert } from "@acme/runtime/values";
import { firstLineOf } from "../modules/native-import.js";
import { filePath, scriptUrl } from "../modules/specifiers.js";
import { FunctionShipError, type ShipErrorCode } from "../ship-error.js";
import { isNativeText } from "./builtins.js";
import {
  type FunctionScope,
  type InspectedFunction,
  inspectFunction,
  type LoadedScript,
  loadedScript,
} from "./inspector.js";
import {
  type AnyNode,
  enclosingNodes,
  isClass,
  isStrictAt,
  parseFunctionText,
  parseScript,
} from "./syntax.js";

/** A zero-based position in a file. */
export interface Position {
  readonly line: number;
  readonly column: number;
}

/** A JavaScript function with its position and context. */
export interface LocatedFunction {
  readonly text: string;
  readonly script: LoadedScript;
  /** file: or node: URL of the script, or V8's name for it. */
  readonly url: string;
  /** The offset of the function in its script. `place` is the same position as line and column. */
  readonly start: number;
  readonly place: Position;
  /** `file:line:column` for messages, counted from one. */
  readonly location: string;
  readonly scopes: readonly FunctionScope[];
  /** Syntax around the function, outermost first; empty when the script cannot be parsed. */
  readonly around: readonly AnyNode[];
  readonly strict: boolean;
}

/** Locates a function or class that was inspected; undefined for native code. */
export function locateFunction(
  target: object,
  { position, scopes }: InspectedFunction,
): LocatedFunction | undefined {
  const text = Function.prototype.toString.call(target);
  if (position === undefined || isNativeText(text)) return undefined;
  const script = loadedScript(position.scriptId, target);
  const firstLine = firstLineOf(script.source);
  const offset = positionToOffset(script.source, { ...position, line: position.line - firstLine });
  const start = textStart(script.source, text, offset);
  const { line, column } = offsetToPosition(script.source, start);
  const program = parseScript(script);
  const ancestors =
    program === undefined ? [] : keepEnclosing(enclosingNodes(program, offset), start, text);
  return {
    text,
    script,
    url: scriptUrl(script.url),
    start,
    place: { line: line + firstLine, column },
    location: locationText(script, position),
    scopes,
    around: ancestors,
    strict: script.isModule || isStrictAt(ancestors),
  };
}

// Returns where a function's text starts. V8's `offset` may point inside the text, at the parameter list.
function textStart(source: string, text: string, offset: number): number {
  const start = source.lastIndexOf(text, offset);
  return start >= 0 && start + text.length > offset ? start : offset;
}

// Keeps only the enclosing nodes, dropping the function itself and its descendants.
function keepEnclosing(nodes: readonly AnyNode[], start: number, text: string): AnyNode[] {
  const end = start + text.length;
  return nodes.filter((node) => !(node.start >= start && node.end <= end));
}

function positionToOffset(source: string, { line, column }: Position): number {
  let start = 0;
  for (let lineIndex = 0; lineIndex < line; lineIndex++) {
    const next = source.indexOf("\n", start);
    if (next < 0) break;
    start = next + 1;
  }
  return start + column;
}

export function offsetToPosition(source: string, offset: number): Position {
  let line = 0;
  let start = 0;
  for (;;) {
    const next = source.indexOf("\n", start);
    if (next < 0 || next >= offset) return { line, column: offset - start };
    start = next + 1;
    line++;
  }
}

const sourceMaps = new WeakMap<LoadedScript, SourceMap | undefined>();

/** Maps a position to the original source, if the script has an inline source map. */
export function originalPosition(script: LoadedScript, location: Position): Position | undefined {
  if (!sourceMaps.has(script)) sourceMaps.set(script, inlineMap(script.sourceMapUrl));
  const entry: unknown = sourceMaps.get(script)?.findEntry(location.line, location.column);
  const { originalLine: line, originalColumn: column } = (entry ?? {}) as {
    originalLine?: number;
    originalColumn?: number;
  };
  return line === undefined || column === undefined ? undefined : { line, column };
}

function inlineMap(url: string): SourceMap | undefined {
  const match = /^data:application\/json[^,]*;base64,(.*)$/s.exec(url);
  if (match === null) return undefined;
  try {
    const text = Buffer.from(match[1] as string, "base64").toString("utf8");
    return new SourceMap(JSON.parse(text));
  } catch {
    // A broken source map only makes locations less accurate.
    return undefined;
  }
}

export function locationText(script: LoadedScript, location: Position): string {
  const displayPosition = originalPosition(script, location) ?? location;
  const file = filePath(scriptUrl(script.url)) ?? (script.url || "<eval>");
  return `${file}:${displayPosition.line + 1}:${displayPosition.column + 1}`;
}

/** A function being serialized, with the path that led to it for error messages. */
export interface ReachedFunction {
  readonly located: LocatedFunction;
  readonly path: readonly string[];
}

/** Returns the error for a function that cannot be serialized. */
export function unsendableError(
  { located: { location }, path }: ReachedFunction,
  code: ShipErrorCode,
  what: string,
  hint: string,
): FunctionShipError {
  const text = `the function at ${location} cannot be sent: ${what}`;
  return new FunctionShipError(code, { what: text, hint, path, location });
}

/** True for a function that belongs to the platform: native code, or written inside node. */
export function isPlatformCode(fn: object): boolean {
  const { position, bound } = inspectFunction(fn);
  if (bound !== undefined) return false;
  if (position === undefined || isNativeText(Function.prototype.toString.call(fn))) return true;
  return loadedScript(position.scriptId, fn).url.startsWith("node:");
}

/** The properties of a class that decide whether its instances can be serialized. */
interface ClassInfo {
  /** Whether the class is native or part of Node. */
  readonly builtin: boolean;
  /** Name of one private instance member, such as `#pool`. */
  readonly privateMember: string | undefined;
}

const classInfoCache = new WeakMap<object, ClassInfo>();

/** Facts about a class or constructor function, kept per class. */
export function classInfoOf(classObject: object): ClassInfo {
  return getOrInsert(classInfoCache, classObject, () => {
    const text = Function.prototype.toString.call(classObject);
    const builtin = isNativeText(text) || isNodeInternal(classObject);
    return { builtin, privateMember: builtin ? undefined : privateMember(text) };
  });
}

function isNodeInternal(classObject: object): boolean {
  try {
    return isPlatformCode(classObject);
  } catch (error) {
    if (error instanceof FunctionShipError && error.code === "NO_INSPECTOR") return false;
    throw error;
  }
}

/** Returns a private instance member's name. The class is parsed, because a text search would give false matches. */
function privateMember(text: string): string | undefined {
  const parsed = text.includes("#") ? parseFunctionText(text) : undefined;
  if (parsed === undefined || !isClass(parsed.node)) return undefined;
  for (const member of parsed.node.body.body) {
    if (member.type === "StaticBlock" || member.static) continue;
    if (member.key.type === "PrivateIdentifier") return `#${member.key.name}`;
  }
  return undefined;
}
