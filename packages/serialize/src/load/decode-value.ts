// Decodes values and functions from other processes. Values are decoded synchronously unless a module must
// be loaded.
//
// `decodeValue` decodes any value. `loadFunction` decodes a task function, and caches it by hash.

import { totalBytes } from "@acme/runtime/values";
import { serializeLimits } from "../limits.js";
import { LruMap } from "../lru-map.js";
import { isPromise, type MaybePromise, whenReady } from "../maybe-promise.js";
import { areVersions, checkVersions, matchesLocalFiles } from "../modules/versions.js";
import { receivedSetUps, type SetUpStep } from "../set-up/apply-set-up.js";
import { FunctionShipError } from "../ship-error.js";
import {
  type DecodeOptions,
  GraphDecoder,
  type ReadOptions,
  Skipped,
  unexpectedCodeError,
} from "../values/decode.js";
import {
  asBadDocument,
  badDocument,
  type GraphDocument,
  hashFrames,
  mark,
  type ReferenceRecord,
  type SourceRecord,
  tag,
  unpackDocument,
} from "../values/document.js";
import { makeFunction } from "./make-function.js";
import {
  importedModule,
  isReferenceLoaded,
  type LoadedFunction,
  loadModule,
  loadOnce,
  loadReference,
} from "./modules.js";
import {
  ensureTypeScript,
  hasTypeScript,
  isTypeScript,
  needsTsxForSenders,
  registerTsxForSenders,
} from "./typescript.js";

/**
 * Decodes a value made by `encodeValue`. The result comes at once, without a promise, unless a
 * function or class inside needs a module that this process has not loaded yet.
 *
 * @param frames - the frames of one encoded value; they may be backed by a SharedArrayBuffer
 * @param options - how remote values are resolved and whether buffers are private copies
 * @throws FunctionShipError with code BAD_DOCUMENT, or those of loading functions
 * @example
 * ```ts
 * const value = await decodeValue(frames, { resolveRef: (key) => store.get(key) });
 * ```
 */
export function decodeValue(
  frames: readonly Uint8Array[],
  options: ReadOptions = {},
): MaybePromise<unknown> {
  try {
    const value = decode(frames, options);
    return isPromise(value) ? value.catch(rethrow) : value;
  } catch (error) {
    return rethrow(error);
  }
}

function rethrow(error: unknown): never {
  throw asBadDocument(error);
}

function decode(frames: readonly Uint8Array[], options: ReadOptions): MaybePromise<unknown> {
  const document = unpackDocument(frames[0]);
  if (document.plain) return document.value;
  if (options.skipsCode) return new GraphDecoder(document, frames, options, () => Skipped).run();
  if (options.onlyData && document.functions.length > 0) throw unexpectedCodeError();
  const run = () => {
    const decoder = new GraphDecoder(document, frames, options, makeFunction);
    const value = decoder.run();
    const at = setUpIndex(document);
    if (at === undefined) return value;
    receivedSetUps.set(value as object, decoder.decode([mark, tag.ref, at]) as SetUpStep[]);
    decoder.drain();
    return value;
  };
  if (document.functions.length === 0) return run();
  return whenReady(prepareFunctions(document), run);
}

/** Returns the table index of the set-up steps that were sent with a function, if there are any (see ../set-up). */
const setUpIndex = ({ functions, table }: GraphDocument): number | undefined =>
  functions.find((at) => (table[at] as readonly unknown[])[1] === tag.setUp);

/** Options for loading a function. Captured buffers are always copied, because the function is cached. */
export interface LoadOptions extends Pick<DecodeOptions, "resolveRef"> {
  /** The hash of the frames, used as the cache key. Computed if absent. */
  readonly hash?: string | undefined;
}

const functionCache = new LruMap<string, Promise<LoadedFunction>>(
  serializeLimits.loadedFunctions,
  serializeLimits.loadedBytes,
);

/** Loaded functions that hold the values of futures. */
export const functionsWithFutures = new WeakSet<LoadedFunction>();

/** Estimates the memory cost of caching a loaded function. */
export function cachedBytes(fn: LoadedFunction, frames: readonly Uint8Array[]): number {
  const futureBytes = functionsWithFutures.has(fn) ? serializeLimits.capturedFuturesBytes : 0;
  return totalBytes(frames) + futureBytes;
}

/**
 * Loads a function packed by `packFunction`; the same hash gives the same function again while it is kept.
 *
 * @param frames - the frames of the packed function
 * @param options - its hash, if known, and how captured futures are resolved
 * @throws FunctionShipError when a module is missing, differs or fails on this host
 * @example
 * ```ts
 * const f = await loadFunction(packed.frames, { hash: packed.hash });
 * await f(2);
 * ```
 */
export function loadFunction(
  frames: readonly Uint8Array[],
  options: LoadOptions = {},
): Promise<LoadedFunction> {
  const hash = options.hash ?? hashFrames(frames);
  return loadOnce(functionCache, hash, async () => {
    const fn = await load(frames, options);
    functionCache.setSize(hash, cachedBytes(fn, frames));
    return fn;
  });
}

async function load(
  frames: readonly Uint8Array[],
  { resolveRef }: LoadOptions,
): Promise<LoadedFunction> {
  let hasFutures = false;
  const trackingResolveRef: typeof resolveRef = (key) => {
    hasFutures = true;
    return resolveRef?.(key);
  };
  const decoded = await decodeValue(frames, { resolveRef: resolveRef && trackingResolveRef });
  if (typeof decoded === "function") {
    if (hasFutures) functionsWithFutures.add(decoded as LoadedFunction);
    return decoded as LoadedFunction;
  }
  throw new FunctionShipError("NOT_CALLABLE", {
    what: "the received task function is not a function",
    hint: "send frames made by packFunction",
  });
}

/** Loads the modules of all functions of a document. */
function prepareFunctions(document: GraphDocument): MaybePromise<void> {
  const loads: (() => Promise<void>)[] = [];
  const at = setUpIndex(document);
  const steps = at === undefined ? [] : ((document.table[at] as unknown[])[2] as number[][]);
  // The set-up comes first, since it has the program's imports in their order.
  for (const index of new Set([...steps.map((ref) => ref[2] as number), ...document.functions])) {
    const node = document.table[index] as readonly unknown[];
    if (node[1] === tag.moduleRef) {
      const record = node[2] as ReferenceRecord;
      if (!isReferenceLoaded(record)) loads.push(() => loadReference(record));
    } else if (node[1] === tag.modules) {
      const sentVersions = node[2];
      if (!areVersions(sentVersions)) throw badDocument("its list of modules is invalid");
      // Check the versions before loading any module.
      if (!matchesLocalFiles(sentVersions)) loads.unshift(async () => checkVersions(sentVersions));
    } else if (node[1] === tag.source) {
      const { imports, url, importsLater, text } = node[2] as SourceRecord;
      if (importsLater && needsTsxForSenders()) loads.push(() => registerTsxForSenders(url));
      if (importsLater && mayImportTypeScript(url, text)) loads.push(() => ensureTypeScript(url));
      for (const record of imports) {
        if (importedModule(record, url) === undefined) loads.push(() => loadModule(record, url));
      }
    }
  }
  return loads.length === 0 ? undefined : runSequentially(loads);
}

// A dynamic import() runs during the call, so a TypeScript loader must be registered beforehand.
function mayImportTypeScript(url: string, text: string): boolean {
  return !hasTypeScript() && (isTypeScript(url) || /\.[cm]?tsx?"/.test(text));
}

// Loads sequentially, in the order in which import statements would be evaluated.
async function runSequentially(loads: readonly (() => Promise<void>)[]): Promise<void> {
  for (const load of loads) await load();
}
