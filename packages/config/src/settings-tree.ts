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
export function canonicalName(section: Tree, name: string): string {
  if (section.has(name)) return name;
  const dashed = name.replaceAll("_", "-");
  if (section.has(dashed)) return dashed;
  const underscored = name.replaceAll("-", "_");
  if (section.has(underscored)) return underscored;
  for (const existingName of section.keys())
    if (existingName.replaceAll("_", "-") === dashed) return existingName;
  return name;
}

/** Merges `overrides` into `target` recursively. Values in `overrides` take precedence. */
export function mergeInto(target: Tree, overrides: Tree): void {
  for (const [name, node] of overrides) {
    const existingName = canonicalName(target, name);
    const existing = target.get(existingName);
    if (!(node instanceof Map)) target.set(existingName, node);
    else if (existing instanceof Map) mergeInto(existing, node);
    else target.set(existingName, copyTree(node));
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
  const leafName = names.pop()!;
  let section = tree;
  for (const name of names) {
    const existingName = canonicalName(section, name);
    const next = section.get(existingName);
    const child: Tree = next instanceof Map ? next : new Map();
    if (child !== next) section.set(existingName, child);
    section = child;
  }
  mergeInto(section, new Map([[leafName, node]]));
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
export function toTree(values: Readonly<Record<string, unknown>>, origin: Origin = {}): Tree {
  const tree: Tree = new Map();
  for (const [path, value] of Object.entries(values)) {
    if (value === undefined) continue;
    setPath(tree, path, isPlainObject(value) ? toTree(value, origin) : { value, origin });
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
