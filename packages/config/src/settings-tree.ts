// A tree of nested settings that records the origin of each value. Implements merging, and Dask's rule that
// `-` and `_` in names are equivalent.
import type { Origin } from "./errors.js";

/** A section of settings. It is a `Map` because the keys come from users. */
export type Tree = Map<string, Leaf | Tree>;

/** A value and where it was set. Lists count as single values, so they are replaced rather than merged. */
interface Leaf {
  readonly value: unknown;
  readonly origin: Origin;
}

/** Returns the spelling of `name` that the section already uses, or `name` if it is new. */
export function canonicalName(level: Tree, name: string): string {
  if (level.has(name)) return name;
  const dashed = name.replaceAll("_", "-");
  if (level.has(dashed)) return dashed;
  const underscored = name.replaceAll("-", "_");
  if (level.has(underscored)) return underscored;
  for (const known of level.keys()) if (known.replaceAll("_", "-") === dashed) return known;
  return name;
}

/** Merges `above` into `below` recursively. Values in `above` take precedence. */
export function mergeInto(below: Tree, above: Tree): void {
  for (const [name, node] of above) {
    const known = canonicalName(below, name);
    const old = below.get(known);
    if (!(node instanceof Map)) below.set(known, node);
    else if (old instanceof Map) mergeInto(old, node);
    else below.set(known, copyTree(node));
  }
}

function copyTree(tree: Tree): Tree {
  const copy: Tree = new Map();
  mergeInto(copy, tree);
  return copy;
}

/** Sets a value by its dotted path, creating sections as needed. */
export function setPath(tree: Tree, path: string, node: Leaf | Tree): void {
  const names = path.split(".");
  const last = names.pop()!;
  let level = tree;
  for (const name of names) {
    const known = canonicalName(level, name);
    const next = level.get(known);
    const child: Tree = next instanceof Map ? next : new Map();
    if (child !== next) level.set(known, child);
    level = child;
  }
  mergeInto(level, new Map([[last, node]]));
}

/** Returns the value or section at a dotted path, or undefined. */
export function findPath(tree: Tree, path: string): Leaf | Tree | undefined {
  let node: Leaf | Tree | undefined = tree;
  for (const name of path.split(".")) {
    if (!(node instanceof Map)) return undefined;
    node = node.get(canonicalName(node, name));
  }
  return node;
}

/** Converts an object to a tree. Keys may be dotted paths, as in Dask's `config.set`. */
export function treeOf(values: Readonly<Record<string, unknown>>, origin: Origin = {}): Tree {
  const tree: Tree = new Map();
  for (const [path, value] of Object.entries(values)) {
    if (value === undefined) continue;
    setPath(tree, path, isPlainObject(value) ? treeOf(value, origin) : { value, origin });
  }
  return tree;
}

/** Converts a tree to plain objects. */
export function toPlainValue(node: Leaf | Tree): unknown {
  if (!(node instanceof Map)) return node.value;
  return Object.fromEntries([...node].map(([name, child]) => [name, toPlainValue(child)]));
}

export function isPlainObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Describes a value's type for error messages, such as "a list" or "a string". */
export function describeKind(value: unknown): string {
  if (value === null) return "nothing";
  if (Array.isArray(value)) return "a list";
  return typeof value === "object" ? "a map" : `a ${typeof value}`;
}
