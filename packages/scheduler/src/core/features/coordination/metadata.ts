// A tree of metadata shared by all clients and addressed by key paths, like Dask's set_metadata. Values are
// stored as received, so that Python reads back exactly what it wrote.
import { isAcmeError, taskKey, type WireKey } from "@acme/protocol";
import { getOrInsert } from "@acme/runtime/values";
import type { Task } from "../../engine/model.js";
import type { TurnWith } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";
import { bytesIn } from "../waiting.js";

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
  const last = path.at(-1);
  if (last === undefined) return "set_metadata needs at least one key";
  if (path.length > coreLimits.metadataDepth) {
    return `set_metadata takes at most ${coreLimits.metadataDepth} keys`;
  }
  let levels: unknown;
  try {
    levels = levelsOf(value);
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    return `set_metadata cannot store this dictionary: ${error.message}`;
  }
  const added = addedBytes(state, path, levels);
  const { metadataBytes } = coreLimits;
  if (added > 0 && state.metadataBytes + added > metadataBytes) {
    return (
      `the scheduler holds ${state.metadataBytes} bytes of metadata and takes at most ` +
      `${metadataBytes}: scatter large data, and set its key here`
    );
  }
  state.metadataBytes += added;
  let level = state.metadata;
  for (const key of path.slice(0, -1)) {
    const entry = entryFor(level, key);
    if (!(entry.value instanceof Map)) entry.value = new Map();
    level = entry.value as MetadataLevel;
  }
  entryFor(level, last).value = levels;
  return null;
}

function entryFor(level: MetadataLevel, key: unknown): MetadataEntry {
  const name = nameOf(key);
  return getOrInsert(level, name, () => ({ key, value: null }));
}

/** Converts nested dictionaries to levels, so that paths can address their entries. */
function levelsOf(value: unknown): unknown {
  if (!(value instanceof Map)) return value;
  const level: MetadataLevel = new Map();
  for (const [key, item] of value) entryFor(level, key).value = levelsOf(item);
  return level;
}

/** Returns a key's canonical name. Like `taskKey`, but also supports None. */
function nameOf(key: unknown): string {
  if (key === null) return "\0-";
  if (!Array.isArray(key)) return taskKey(key);
  return `\0[${key.map(nameOf).map((name) => `${name.length}:${name}`)}]`;
}

/** The value under a path of keys as it was given; undefined if there is none. */
export function getMetadata(state: Metadata, path: readonly WireKey[]): unknown {
  return onWire(valueAt(state, path));
}

function onWire(value: unknown): unknown {
  if (!(value instanceof Map)) return value;
  const level = value as MetadataLevel;
  return new Map(Array.from(level.values(), ({ key, value }) => [key, onWire(value)]));
}

/** Removes the metadata stored under a task's key when the task is forgotten. */
export function forgetMetadata({ state }: TurnWith<Metadata>, task: Task): void {
  if (state.metadata.size === 0 || task.state !== "forgotten") return;
  const name = nameOf(task.wire);
  const entry = state.metadata.get(name);
  if (entry === undefined) return;
  state.metadata.delete(name);
  state.metadataBytes -= entryBytes + bytesIn(entry.key) + bytesOf(entry.value);
}

/** Returns the change in stored bytes that setting this path would cause. */
function addedBytes(state: Metadata, path: readonly WireKey[], value: unknown): number {
  let bytes = bytesOf(value);
  let level: unknown = state.metadata;
  for (const [at, key] of path.entries()) {
    const entry = level instanceof Map ? (level as MetadataLevel).get(nameOf(key)) : undefined;
    if (entry === undefined) bytes += entryBytes + bytesIn(key);
    else if (at === path.length - 1 || !(entry.value instanceof Map)) bytes -= bytesOf(entry.value);
    level = entry?.value;
  }
  return bytes;
}

function bytesOf(value: unknown): number {
  if (!(value instanceof Map)) return bytesIn(value);
  let bytes = 0;
  for (const entry of (value as MetadataLevel).values()) {
    bytes += entryBytes + bytesIn(entry.key) + bytesOf(entry.value);
  }
  return bytes;
}

function valueAt(state: Metadata, path: readonly WireKey[]): unknown {
  let value: unknown = state.metadata;
  for (const key of path) {
    if (value instanceof Map) value = (value as MetadataLevel).get(nameOf(key))?.value;
    // As in Python, a number indexes into a tuple.
    else value = Array.isArray(value) && typeof key === "number" ? value.at(key) : undefined;
  }
  return value;
}
