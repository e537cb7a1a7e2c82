// A process may cache what one call has read, tested or listed, so later calls can depend on a path without
// touching it. `PersistentEntries.addCall` decides which do. An entry is "persistent" if all later calls depend on
// it. That is assumed unless its path contains an input of the call, as `sub-3.csv` does for input 3. The maps of
// one process are treated as one long map, so an argument that differs between them also counts as an input.
import { extname } from "node:path";
import { addTo, getOrInsert, isPlainObject, isWholeFloat } from "@acme/runtime/values";
import { rerunLimits } from "../limits.js";
import type { Dependency } from "../model/dependency.js";
import type { ObservedFiles } from "./process-records.js";

type Caches = NonNullable<ObservedFiles["caches"]>;

/** The argument values that distinguish a call from the others, as strings. */
type InputTexts = ReadonlySet<string>;

function inputTexts(callArgs: readonly unknown[]): InputTexts {
  const texts = new Set<string>();
  const add = (value: unknown, depth: number): void => {
    const isNumber = typeof value === "number" || typeof value === "bigint" || isWholeFloat(value);
    const isShortText = typeof value === "string" && value.length <= rerunLimits.pathChars;
    if (isNumber || (isShortText && value !== "")) texts.add(String(value));
    else if (depth < rerunLimits.argumentDepth && (Array.isArray(value) || isPlainObject(value))) {
      const children = Array.isArray(value)
        ? value.slice(0, rerunLimits.entriesWithoutFile)
        : value;
      for (const inner of Object.values(children)) add(inner, depth + 1);
    }
  };
  for (const value of callArgs) add(value, 0);
  return texts;
}

/** Whether a path contains a value as a whole word. A number may also have leading zeros or adjoin letters. */
function pathContainsValue(path: string, text: string): boolean {
  const value = text.replace(/^\.\//, "").replace(/\/$/, "");
  const isNumber = /^-?\d+(?:\.\d+)?$/.test(value);
  const [prefixPattern, suffixPattern] = isNumber
    ? [/(?:[1-9]|\d\.)0*$/, /^(?:\d|\.0*[1-9])/]
    : [/[a-z\d]$/i, /^[a-z\d]/i];
  for (let at = path.indexOf(value); at >= 0 && value !== ""; at = path.indexOf(value, at + 1)) {
    if (
      !prefixPattern.test(path.slice(0, at)) &&
      !suffixPattern.test(path.slice(at + value.length))
    )
      return true;
  }
  return false;
}

function valuesInPath(path: string, texts: InputTexts, cwd: string): string[] {
  const relativePath = path.startsWith(`${cwd}/`) ? path.slice(cwd.length + 1) : path;
  return [...texts].filter((text) => {
    // Strip the extension, so that the digit in `.h5` or `.mp3` does not match an input.
    const location =
      text.includes(".") || text.startsWith("/")
        ? relativePath
        : relativePath.replace(/\.\w+$/, "");
    return pathContainsValue(text.startsWith("/") ? path : location, text);
  });
}

/** Whether the path of an entry contains one of these arguments. */
export function hasNamedEntry(
  entries: readonly Dependency[],
  args: readonly unknown[],
  cwd: string,
): boolean {
  const texts = inputTexts(entries.length > 0 ? args : []);
  return entries.some(([, path]) => valuesInPath(path, texts, cwd).length > 0);
}

/** A file whose path contains argument values of the call that opened it. */
interface NamedFile {
  readonly read: Dependency;
  values: readonly string[];
}

/** The files of an `lru_cache` by path, and the paths that are not yet persistent. */
interface CachedFiles {
  readonly all: Map<string, Dependency>;
  pending: Set<string>;
}

/**
 * Whether a call's arguments include all the values found in a file's path. Their positions do not matter,
 * because a function that compares two subjects loads both through one cache.
 */
const matchesArguments = ({ values }: NamedFile, texts: InputTexts): boolean =>
  values.every((text) => texts.has(text));

/** Returns the candidates for which a call has no named file with the same extension. */
function withoutCounterpart(
  candidates: readonly NamedFile[],
  callFiles: readonly NamedFile[],
): NamedFile[] {
  const extensionOf = ({ read: [, path] }: NamedFile) => extname(path);
  const extensions = new Set(callFiles.filter(({ values }) => values.length > 0).map(extensionOf));
  return candidates.filter((file) => !extensions.has(extensionOf(file)));
}

export class PersistentEntries {
  readonly #cwd: string;
  /** The entries on which all later calls depend. */
  readonly entries: Dependency[] = [];
  readonly #persistentKeys = new Set<string>();
  /** Named files, indexed by one of the values in their path. */
  readonly #namedFilesByValue = new Map<string, NamedFile[]>();
  /** The first call's named files, kept until another call shows whether their names matched by coincidence. */
  #unconfirmed: readonly NamedFile[] | undefined;
  /** The arguments that all calls of the current map have. */
  #sharedTexts: InputTexts = new Set();
  /** Like `#unconfirmed`, for the files that the last map's shared arguments have named. */
  #unconfirmedFromLastMap: NamedFile[] = [];
  readonly #filesByCache = new Map<number, CachedFiles>();

  constructor(cwd: string) {
    this.#cwd = cwd;
  }

  /** From now on, a file that a former shared argument has named counts only for calls with that argument. */
  beginMap(sharedArgs: readonly unknown[]): void {
    const texts = inputTexts(sharedArgs);
    const former = new Set([...this.#sharedTexts].filter((text) => !texts.has(text)));
    this.#sharedTexts = texts;
    if (former.size === 0) return;
    for (const file of [...this.#namedFilesByValue.values()].flat()) {
      const added = this.#namedFile(file.read, former).values;
      if (added.every((text) => file.values.includes(text))) continue;
      file.values = [...new Set([...file.values, ...added])];
      this.#unconfirmedFromLastMap.push(file);
    }
    this.#persistentKeys.clear();
    for (const read of this.entries.splice(0)) {
      const file = this.#namedFile(read, former);
      if (this.#indexFile(file)) this.#unconfirmedFromLastMap.push(file);
      else this.addImport([read]);
    }
    for (const cache of this.#filesByCache.values()) cache.pending = new Set(cache.all.keys());
  }

  /** Records what an import has used, which counts for all later calls. */
  addImport(entries: readonly Dependency[]): void {
    for (const entry of entries) {
      const key = JSON.stringify(entry);
      if (!this.#persistentKeys.has(key)) this.entries.push(entry);
      this.#persistentKeys.add(key);
    }
  }

  /** Records what a call has used. Returns that, and what earlier calls with its inputs have used. */
  addCall(
    callEntries: readonly Dependency[],
    callArgs: readonly unknown[],
    caches: Caches = [],
  ): readonly Dependency[] {
    // A file that a call has changed is no longer what it read.
    const openedFiles = callEntries.filter(([kind]) => kind !== "updated");
    if (openedFiles.length === 0 && this.#namedFilesByValue.size === 0) return callEntries;
    const texts = inputTexts(callArgs);
    const files = openedFiles.map((read) => this.#namedFile(read, texts));
    const paths = new Set(callEntries.map(([, path]) => path));
    const allTexts = new Set([...texts, ...this.#sharedTexts]);
    const earlierMatches = [...allTexts]
      .flatMap((text) => this.#namedFilesByValue.get(text) ?? [])
      .filter((file) => matchesArguments(file, allTexts));
    const inherited = earlierMatches.filter(({ read: [, path] }) => !paths.has(path));
    const knownKeys = new Set(earlierMatches.map(({ read }) => JSON.stringify(read)));
    const ownMatches = earlierMatches.filter(({ values }) => values.some((one) => texts.has(one)));
    const sharedFiles = this.#findCoincidences([...files, ...ownMatches], texts);
    if (this.#unconfirmedFromLastMap.length > 0) {
      const named = [
        ...openedFiles.map((read) => this.#namedFile(read, allTexts)),
        ...earlierMatches,
      ];
      sharedFiles.push(...withoutCounterpart(this.#unconfirmedFromLastMap.splice(0), named));
    }
    for (const file of files.filter(({ read }) => !knownKeys.has(JSON.stringify(read)))) {
      if (!this.#indexFile(file)) sharedFiles.push(file);
    }
    const namedFiles = files.filter(({ values }) => values.length > 0);
    if (namedFiles.length > 0) this.#unconfirmed ??= namedFiles;
    const inheritedReads = inherited.map(({ read }) => read);
    const cacheReads = caches.flatMap((cache) =>
      this.#unexplainedCacheFiles(cache, openedFiles, inheritedReads),
    );
    this.addImport([...sharedFiles.map(({ read }) => read), ...cacheReads]);
    return [...callEntries, ...inheritedReads];
  }

  /**
   * Returns the files that a cache held before this call, if the cache had more hits than the call's own
   * arguments explain. Extra hits mean that the call used another input's file, such as that of a reference
   * subject or the previous day.
   */
  #unexplainedCacheFiles(
    { id, hits, paths }: Caches[number],
    openedFiles: readonly Dependency[],
    inherited: readonly Dependency[],
  ): Dependency[] {
    const cache = getOrInsert(
      this.#filesByCache,
      id,
      (): CachedFiles => ({ all: new Map(), pending: new Set() }),
    );
    const { all, pending } = cache;
    const isExplained = hits <= inherited.filter(([, path]) => pending.has(path)).length;
    const unexplainedReads = isExplained
      ? []
      : [...pending].map((path) => all.get(path) as Dependency);
    if (!isExplained) pending.clear();
    const added = new Set(paths);
    for (const read of openedFiles.filter(([, path]) => added.has(path))) {
      all.set(read[1], read);
      pending.add(read[1]);
    }
    return unexplainedReads;
  }

  #namedFile(read: Dependency, texts: InputTexts): NamedFile {
    return { read, values: valuesInPath(read[1], texts, this.#cwd) };
  }

  /**
   * Returns the files whose names matched an input by coincidence. For example, `weights_0.npy` does not
   * belong to input 0 if the call with input 1 has no similar file.
   */
  #findCoincidences(callFiles: readonly NamedFile[], texts: InputTexts): NamedFile[] {
    const candidates = (this.#unconfirmed ?? []).filter((file) => !matchesArguments(file, texts));
    if (candidates.length === 0) return [];
    this.#unconfirmed = this.#unconfirmed?.filter((file) => matchesArguments(file, texts));
    return withoutCounterpart(candidates, callFiles);
  }

  /**
   * Indexes a named file. Returns false if its path contains no value, or only values that many other paths
   * contain.
   */
  #indexFile(file: NamedFile): boolean {
    const fileCountFor = (text: string) => this.#namedFilesByValue.get(text)?.length ?? 0;
    const [text] = file.values.toSorted((a, b) => fileCountFor(a) - fileCountFor(b));
    if (text === undefined || fileCountFor(text) >= rerunLimits.filesPerValue) return false;
    addTo(this.#namedFilesByValue, text, file);
    return true;
  }
}
