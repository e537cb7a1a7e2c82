// Decides which later calls of a Python process depend on a file that an earlier call opened. With
// `lru_cache` or lazy loading, they use its content without reopening it. A file is "lasting" if all later
// calls depend on it, which is assumed when in doubt.
import { extname } from "node:path";
import { type FileRead, rerunLimits } from "@acme/runs/write";
import { addTo, getOrInsert, isPlainObject, isWholeFloat } from "@acme/runtime/values";
import type { ObservedFiles } from "../task-context.js";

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

/** A file whose path contains argument values of the call that opened it. */
interface NamedFile {
  readonly read: FileRead;
  readonly values: readonly string[];
}

/**
 * Whether a call's arguments include all the values found in a file's path. Their positions do not matter,
 * because a function that compares two subjects loads both through one cache.
 */
const matchesArguments = ({ values }: NamedFile, texts: InputTexts): boolean =>
  values.every((text) => texts.has(text));

/** What one call depends on, besides the lasting files of earlier calls. */
interface CallDependencies {
  readonly reads: readonly FileRead[];
  /** Files on which this call and all later calls depend. */
  readonly persistent: readonly FileRead[];
}

export class PersistentFiles {
  readonly #cwd: string;
  /** The file versions on which all later calls depend, by their JSON text. */
  readonly #persistent = new Map<string, FileRead>();
  /** Named files, indexed by one of the values in their path. */
  readonly #namedFilesByValue = new Map<string, NamedFile[]>();
  /** The first call's named files, kept until another call shows whether their names matched by coincidence. */
  #unconfirmed: readonly NamedFile[] | undefined;

  /** For each `lru_cache`, the cached files that are not yet lasting, by path. */
  readonly #filesByCache = new Map<number, Map<string, FileRead>>();

  constructor(cwd: string) {
    this.#cwd = cwd;
  }

  get hasAny(): boolean {
    return this.#persistent.size > 0;
  }

  /**
   * Records the files that the import of a map's function has opened, and returns all lasting files. Those
   * of the process's earlier maps are among them, since the new run does not know them yet.
   *
   * @param unrecorded - the files that earlier maps have read without recording them here
   */
  addImport(openedFiles: readonly FileRead[], unrecorded: readonly FileRead[] = []): FileRead[] {
    this.#addPersistent([...unrecorded, ...openedFiles]);
    return [...this.#persistent.values()];
  }

  /** Marks files as lasting. Returns the ones that were not lasting before. */
  #addPersistent(reads: readonly FileRead[]): FileRead[] {
    return reads.filter((read) => {
      const key = JSON.stringify(read);
      return !this.#persistent.has(key) && this.#persistent.set(key, read);
    });
  }

  /** Records the files that a call has opened, and returns all the files that it depends on. */
  addCall(
    openedFiles: readonly FileRead[],
    callArgs: readonly unknown[],
    caches: Caches = [],
  ): CallDependencies {
    if (openedFiles.length === 0 && this.#namedFilesByValue.size === 0)
      return { reads: [], persistent: [] };
    const texts = inputTexts(callArgs);
    const files = openedFiles.map((read) => this.#namedFile(read, texts));
    const paths = new Set(openedFiles.map(([path]) => path));
    const earlierMatches = [...texts]
      .flatMap((text) => this.#namedFilesByValue.get(text) ?? [])
      .filter((file) => matchesArguments(file, texts));
    const inherited = earlierMatches.filter(({ read: [path] }) => !paths.has(path));
    const knownKeys = new Set(earlierMatches.map(({ read }) => JSON.stringify(read)));
    const sharedFiles = this.#findCoincidences([...files, ...earlierMatches], texts);
    for (const file of files.filter(({ read }) => !knownKeys.has(JSON.stringify(read)))) {
      if (!this.#indexFile(file)) sharedFiles.push(file);
    }
    const namedFiles = files.filter(({ values }) => values.length > 0);
    if (namedFiles.length > 0) this.#unconfirmed ??= namedFiles;
    const inheritedReads = inherited.map(({ read }) => read);
    const cacheReads = caches.flatMap((cache) =>
      this.#unexplainedCacheFiles(cache, openedFiles, inheritedReads),
    );
    return {
      reads: [...openedFiles, ...inheritedReads],
      persistent: this.#addPersistent([...sharedFiles.map(({ read }) => read), ...cacheReads]),
    };
  }

  /**
   * Returns the files that a cache held before this call, if the cache had more hits than the call's own
   * arguments explain. Extra hits mean that the call used another input's file, such as that of a reference
   * subject or the previous day.
   */
  #unexplainedCacheFiles(
    { id, hits, paths }: Caches[number],
    openedFiles: readonly FileRead[],
    inherited: readonly FileRead[],
  ): FileRead[] {
    const cachedFiles = getOrInsert(this.#filesByCache, id, () => new Map<string, FileRead>());
    const isExplained = hits <= inherited.filter(([path]) => cachedFiles.has(path)).length;
    const unexplainedReads = isExplained ? [] : [...cachedFiles.values()];
    if (!isExplained) cachedFiles.clear();
    const added = new Set(paths);
    for (const read of openedFiles) if (added.has(read[0])) cachedFiles.set(read[0], read);
    return unexplainedReads;
  }

  #namedFile(read: FileRead, texts: InputTexts): NamedFile {
    const [path] = read;
    const relativePath = path.startsWith(`${this.#cwd}/`) ? path.slice(this.#cwd.length + 1) : path;
    const values = [...texts].filter((text) => {
      // Strip the extension, so that the digit in `.h5` or `.mp3` does not match an input.
      const location =
        text.includes(".") || text.startsWith("/")
          ? relativePath
          : relativePath.replace(/\.\w+$/, "");
      return pathContainsValue(text.startsWith("/") ? path : location, text);
    });
    return { read, values };
  }

  /**
   * Returns the files whose names matched an input by coincidence. For example, `weights_0.npy` does not
   * belong to input 0 if the call with input 1 has no similar file.
   */
  #findCoincidences(callFiles: readonly NamedFile[], texts: InputTexts): NamedFile[] {
    const candidates = (this.#unconfirmed ?? []).filter((file) => !matchesArguments(file, texts));
    if (candidates.length === 0) return [];
    this.#unconfirmed = this.#unconfirmed?.filter((file) => matchesArguments(file, texts));
    const extensionOf = ({ read: [path] }: NamedFile) => extname(path);
    const extensions = new Set(
      callFiles.filter(({ values }) => values.length > 0).map(extensionOf),
    );
    return candidates.filter((file) => !extensions.has(extensionOf(file)));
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
