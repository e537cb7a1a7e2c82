// A tree of metadata shared by all clients and addressed by key paths, like Dask's set_metadata. Values are
// stored as received, so that Python reads back exactly what it wrote.
import { isAcmeError, taskKey, type WireKey } from "@acme/protocol";
import { getOrInsert } from "@acme/runtime/values";
import type { Task } from "../../engine/model.js";
import type { TurnWith } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";
import { estimateBytes } from "../waiting.js";

/**
 * A dictionary indexed by canonical key names. Keys that are equal in Python (1, 1.0 and True) share an
 * entry, which keeps the first key used, as Python does.
 */
export type MetadataLevel = Map<string, MetadataEntry>;

interface MetadataEntry {
  readonly key: unknown;
  /** A nested MetadataLevel, or any value other than a dictionary. */
  value: unknown;
}

/** The state that this feature adds. */
export interface Metadata {
  metadata: MetadataLevel;
  /** The estimated size of all metadata. */
  metadataBytes: number;
}

/** The overhead of an entry, excluding its key and value. */
const entryBytes = 64;

/** Stores a value at a path. Returns an error message, or null on success. */
export function setMetadata(
  state: Metadata,
  path: readonly WireKey[],
  value: unknown,
): string | null {
  const lastKey = path.at(-1);
  if (lastKey === undefined) return "set_metadata needs at least one key";
  if (path.length > coreLimits.metadataDepth) {
    return `set_metadata takes at most ${coreLimits.metadataDepth} keys`;
  }
  let levels: unknown;
  try {
    levels = toLevels(value);
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    return `set_metadata cannot store this dictionary: ${error.message}`;
  }
  const byteDelta = addedBytes(state, path, levels);
  const { metadataBytes } = coreLimits;
  if (byteDelta > 0 && state.metadataBytes + byteDelta > metadataBytes) {
    return (
      `the scheduler holds ${state.metadataBytes} bytes of metadata and takes at most ` +
      `${metadataBytes}: scatter large data, and set its key here`
    );
  }
  state.metadataBytes += byteDelta;
  let level = state.metadata;
  for (const key of path.slice(0, -1)) {
    const entry = getOrCreateEntry(level, key);
    if (!(entry.value instanceof Map)) entry.value = new Map();
    level = entry.value as MetadataLevel;
  }
  getOrCreateEntry(level, lastKey).value = levels;
  return null;
}

function getOrCreateEntry(level: MetadataLevel, key: unknown): MetadataEntry {
  const name = canonicalName(key);
  return getOrInsert(level, name, () => ({ key, value: null }));
}

/** Converts nested dictionaries to levels, so that paths can address their entries. */
function toLevels(value: unknown): unknown {
  if (!(value instanceof Map)) return value;
  const level: MetadataLevel = new Map();
  for (const [key, item] of value) getOrCreateEntry(level, key).value = toLevels(item);
  return level;
}

/** Returns a key's canonical name. Like `taskKey`, but also supports None. */
function canonicalName(key: unknown): string {
  if (key === null) return "\0-";
  if (!Array.isArray(key)) return taskKey(key);
  return `\0[${key.map(canonicalName).map((name) => `${name.length}:${name}`)}]`;
}

/** The value under a path of keys as it was given; undefined if there is none. */
export function getMetadata(state: Metadata, path: readonly WireKey[]): unknown {
  return toWireValue(valueAt(state, path));
}

function toWireValue(value: unknown): unknown {
  if (!(value instanceof Map)) return value;
  const level = value as MetadataLevel;
  return new Map(Array.from(level.values(), ({ key, value }) => [key, toWireValue(value)]));
}

/** Removes the metadata stored under a task's key when the task is forgotten. */
export function forgetMetadata({ state }: TurnWith<Metadata>, task: Task): void {
  if (state.metadata.size === 0 || task.state !== "forgotten") return;
  const name = canonicalName(task.wire);
  const entry = state.metadata.get(name);
  if (entry === undefined) return;
  state.metadata.delete(name);
  state.metadataBytes -= entryBytes + estimateBytes(entry.key) + metadataSize(entry.value);
}

/** Returns the change in stored bytes that setting this path would cause. */
function addedBytes(state: Metadata, path: readonly WireKey[], value: unknown): number {
  let bytes = metadataSize(value);
  let level: unknown = state.metadata;
  for (const [at, key] of path.entries()) {
    const entry =
      level instanceof Map ? (level as MetadataLevel).get(canonicalName(key)) : undefined;
    if (entry === undefined) bytes += entryBytes + estimateBytes(key);
    else if (at === path.length - 1 || !(entry.value instanceof Map))
      bytes -= metadataSize(entry.value);
    level = entry?.value;
  }
  return bytes;
}

function metadataSize(value: unknown): number {
  if (!(value instanceof Map)) return estimateBytes(value);
  let bytes = 0;
  for (const entry of (value as MetadataLevel).values()) {
    bytes += entryBytes + estimateBytes(entry.key) + metadataSize(entry.value);
  }
  return bytes;
}

function valueAt(state: Metadata, path: readonly WireKey[]): unknown {
  let value: unknown = state.metadata;
  for (const key of path) {
    if (value instanceof Map) value = (value as MetadataLevel).get(canonicalName(key))?.value;
    // As in Python, a number indexes into a tuple.
    else value = Array.isArray(value) && typeof key === "number" ? value.at(key) : undefined;
  }
  return value;
}
