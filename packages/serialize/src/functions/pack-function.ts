// Serializes ("packs") a task function in the same format as a value (see values/document.ts), with a hash
// that identifies it. write-functions.ts writes the entries for the functions.
//
// The entry point is `packFunction`. It is followed by the cache of stateless functions, and by `explainFunction`,
// which reports to the user what would be sent.
import { isAcmeError } from "@acme/protocol";
import { totalBytes } from "@acme/runtime/values";
import { functionName } from "../inspect/inspector.js";
import { codeLocationKey } from "../inspect/v8-natives.js";
import { serializeLimits } from "../limits.js";
import { LruMap } from "../lru-map.js";
import { isPromise, type MaybePromise, whenReady } from "../maybe-promise.js";
import { FunctionShipError, type FunctionWarning } from "../ship-error.js";
import { hashFrames, mark, tag } from "../values/document.js";
import { GraphEncoder } from "../values/encode.js";
import { getSendMode, optionsVersion } from "./function-options.js";
import { createWarning } from "./function-warnings.js";
import { largestCapture } from "./largest-capture.js";
import { withLibraryDetection } from "./recreated-constants.js";
import {
  type EncodeOptions,
  hasOwnState,
  isWithoutState,
  type WrittenFunction,
  writeFunctions,
  writeModules,
} from "./write-functions.js";

/** How the receiver obtains a function: by importing it, rebuilding it from source, or looking up a built-in. */
export type PackedKind = "reference" | "value" | "builtin";

/** A serialized function. */
export interface PackedFunction {
  /** SHA-256 of the frames in hexadecimal; the same for the same function in every process. */
  readonly hash: string;
  readonly name: string;
  readonly kind: PackedKind;
  readonly frames: readonly Uint8Array[];
  /** The keys of captured futures. */
  readonly refs: readonly string[];
  readonly warnings: readonly FunctionWarning[];
}

/** Options for packing a function. */
export interface PackOptions extends Omit<EncodeOptions, "isResult"> {
  /** Whether to leave out the set-up of the saved values. */
  readonly isWithoutSetUp?: boolean | undefined;
}

const setUpStepsOf = ({ saved, isWithoutSetUp }: PackOptions) =>
  (isWithoutSetUp ? undefined : saved?.setUp) ?? [];

/** A packed function and the parts it was made of. */
interface PackedParts {
  readonly packed: PackedFunction;
  readonly functions: readonly WrittenFunction[];
}

/**
 * Packs a function for other processes. An exported function is sent by reference. A closure, or a function
 * of the main module, is sent by value with everything that it captures. Objects and variables stay shared
 * within one packed function.
 *
 * @param fn - any function that is not a class
 * @param options - how captured futures are recognised
 * @throws FunctionShipError that names the unserializable value, its path and a remedy
 * @example
 * ```ts
 * const offset = 10;
 * const packed = await packFunction((x: number) => x + offset);
 * const again = await loadFunction(packed.frames, { hash: packed.hash });
 * again(1); // 11
 * ```
 */
export async function packFunction(
  fn: (...args: never[]) => unknown,
  options: PackOptions = {},
): Promise<PackedFunction> {
  const cached = setUpStepsOf(options).length > 0 ? undefined : getCachedPacking(fn);
  return cached ?? (await packParts(fn, options)).packed;
}

/**
 * Packs a function, and also returns the parts that `explainFunction` reports. It stays synchronous where
 * possible: captured values could change during an await, and the next call in a loop would miss the cache.
 */
async function packParts(fn: unknown, options: PackOptions): Promise<PackedParts> {
  assertCallable(fn);
  const name = functionName(fn);
  let written: WrittenTask;
  try {
    const writing = writeTask(fn, options);
    written = isPromise(writing) ? await writing : writing;
  } catch (error) {
    if (!isAcmeError(error, "CAPTURE_SIZE")) throw error;
    written = await withLibraryDetection(async () => writeTask(fn, options));
  }
  const { functions, warnings, frames, refs } = written;
  const taskDescription = functions[0]?.description;
  const kind: PackedKind =
    taskDescription?.kind === "builtin" || taskDescription?.kind === "reference"
      ? taskDescription.kind
      : "value";
  // Warn only about the task function. Methods that it calls receive `this` normally.
  if (taskDescription?.kind === "source" && taskDescription.record.usesThis) {
    warnings.push(
      createWarning(
        "USES_THIS",
        taskDescription.located,
        "uses 'this', which is undefined in a task",
      ),
    );
  }
  const largeWarning = sizeWarning(name, totalBytes(frames), functions);
  if (largeWarning !== undefined) warnings.push(largeWarning);
  const packed = { hash: hashFrames(frames), name, kind, frames, refs, warnings };
  cachePacking(fn, { packed, functions });
  return { packed, functions };
}

interface WrittenTask extends Pick<PackedFunction, "frames" | "refs"> {
  readonly functions: readonly WrittenFunction[];
  readonly warnings: FunctionWarning[];
}

function writeTask(fn: object, options: PackOptions): MaybePromise<WrittenTask> {
  const encoder = new GraphEncoder(options);
  const root = encoder.functionNode(fn);
  const steps = setUpStepsOf(options).map((step) => encoder.functionNode(step));
  if (steps.length > 0) encoder.addEntry([mark, tag.setUp, steps]);
  return whenReady(writeFunctions(encoder, options), ({ warnings, functions }) => {
    writeModules(encoder);
    const encoded = encoder.finish(warnings, root);
    return { ...encoded, functions, warnings: [...encoded.warnings] };
  });
}

function assertCallable(fn: unknown): asserts fn is (...args: unknown[]) => unknown {
  const isClass =
    typeof fn === "function" && /^class[\s{]/.test(Function.prototype.toString.call(fn));
  if (typeof fn === "function" && !isClass) return;
  const name = isClass ? functionName(fn as object) || "C" : "";
  throw new FunctionShipError("NOT_CALLABLE", {
    what: isClass
      ? `class ${name} cannot be a task: classes can only be called with 'new'`
      : `a task must be a function, not ${fn === null ? "null" : `a ${typeof fn}`}`,
    hint: isClass ? `wrap it: (...args) => new ${name}(...args)` : "pass the function itself",
  });
}

function sizeWarning(
  name: string,
  bytes: number,
  functions: readonly WrittenFunction[],
): FunctionWarning | undefined {
  if (bytes <= serializeLimits.captureWarnBytes) return undefined;
  const largest = largestCapture(functions, bytes);
  const description = largest?.description ?? functions[0]?.description;
  const locationText = largest === undefined ? "" : `, the largest part in ${largest.text}`;
  const location = description?.kind === "source" ? description.located.location : undefined;
  const size = `${(bytes / 2 ** 20).toFixed(1)} MiB`;
  const advice =
    "make the data an argument that the calls of a map share, or scatter it once and pass the future";
  if (bytes > serializeLimits.captureMaxBytes) {
    const limit = serializeLimits.captureMaxBytes / 2 ** 20;
    throw new FunctionShipError("CAPTURE_SIZE", {
      what: `function '${name || "anonymous"}' has captured ${size} of data${locationText}; the limit is ${limit} MiB`,
      hint: advice,
      location,
    });
  }
  const message = `function '${name || "anonymous"}' has captured ${size} of data${locationText}: ${advice}`;
  return { code: "LARGE_CAPTURE", message, location };
}

/** A cached packing of a stateless function. */
interface CachedPacking {
  readonly packed: PackedFunction;
  readonly version: number;
}

const cacheByFunction = new WeakMap<object, CachedPacking>();
/** Packings by source location. Closures that capture nothing are equal if they share their code. */
const cacheByCode = new LruMap<string, CachedPacking>(serializeLimits.packedCode);

/** Returns the cached packing if it is still valid. The same object is returned each time. */
export function getCachedPacking(fn: unknown): PackedFunction | undefined {
  if (typeof fn !== "function") return undefined;
  const cached = cacheByFunction.get(fn) ?? findCachedByCode(fn);
  if (cached?.version !== optionsVersion()) return undefined;
  return cached.packed.kind === "value" && hasOwnState(fn) ? undefined : cached.packed;
}

/** Caches the packing if the function is stateless. */
function cachePacking(fn: object, { packed, functions }: PackedParts): void {
  const [task] = functions;
  if (task === undefined || !isWithoutState(functions)) return;
  const cached = { packed, version: optionsVersion() };
  cacheByFunction.set(fn, cached);
  const codeKey = task.description.kind === "source" ? codeCacheKey(fn) : undefined;
  if (codeKey !== undefined) cacheByCode.set(codeKey, cached);
}

function findCachedByCode(fn: object): CachedPacking | undefined {
  if (cacheByCode.size === 0) return undefined;
  const codeKey = codeCacheKey(fn);
  return codeKey === undefined ? undefined : cacheByCode.get(codeKey);
}

/** Returns the key for `cacheByCode`: the function's location and name. Undefined for a closure marked by `task()`. */
function codeCacheKey(fn: object): string | undefined {
  if (getSendMode(fn) !== undefined) return undefined;
  const location = codeLocationKey(fn);
  return location === undefined ? undefined : `${location} ${functionName(fn)}`;
}

/** How the task function, or a function that it captures, is serialized. */
export interface FunctionPart {
  readonly name: string;
  readonly kind: PackedKind;
  /** `file:line:column`, the module's URL, or the global's name. */
  readonly where: string;
  /** The imports that the receiver must load. */
  readonly imports: readonly string[];
  /** Captured variables by name, with the kind of value each holds. */
  readonly captures: readonly { readonly name: string; readonly holds: string }[];
}

/** The result of `explainFunction`. */
export interface FunctionReport extends Omit<PackedFunction, "frames" | "refs"> {
  /** Bytes that are sent to each worker once. */
  readonly bytes: number;
  /** The function, followed by the functions and classes that it captures. */
  readonly parts: readonly FunctionPart[];
}

/**
 * Explains how a function would be serialized: by reference or by value, with which imports and captures, and size.
 *
 * @throws FunctionShipError if it cannot be serialized
 * @example
 * ```ts
 * const report = await explainFunction((x: number) => x + offset);
 * console.error(report.kind, report.parts[0]?.captures); // value [{ name: "offset", ... }]
 * ```
 */
export async function explainFunction(
  fn: (...args: never[]) => unknown,
  options: PackOptions = {},
): Promise<FunctionReport> {
  const { packed, functions } = await packParts(fn, options);
  const { name, kind, hash, frames, warnings } = packed;
  const bytes = totalBytes(frames);
  return { name, kind, hash, bytes, parts: functions.map(toFunctionPart), warnings };
}

function toFunctionPart({ target, description }: WrittenFunction): FunctionPart {
  const name = (target as { name?: string }).name ?? "";
  const defaults = { name, imports: [], captures: [] };
  switch (description.kind) {
    case "builtin": {
      const { reference } = description;
      const from = reference.kind === "module" ? [reference.module] : [];
      return { ...defaults, kind: "builtin", where: [...from, ...reference.path].join(".") };
    }
    case "reference": {
      const { url, path } = description.record;
      return { ...defaults, kind: "reference", where: [url, ...path].join(" ") };
    }
    case "bound":
      return { ...defaults, kind: "value", where: "bound function" };
    case "perWorker":
      return { ...defaults, kind: "value", where: "per-worker value" };
    case "source": {
      const { captures, located } = description;
      return {
        name,
        kind: "value",
        where: located.location,
        imports: captures.imports.map(({ specifier, path }) => [specifier, ...path].join(" ")),
        captures: [
          ...captures.values.map((one) => ({
            name: one.label ?? one.name,
            holds: typeName(one.value),
          })),
          ...captures.recreated.map((one) => ({ name: one.name, holds: "made again" })),
        ],
      };
    }
  }
}

function typeName(value: unknown): string {
  if (value === null || typeof value !== "object") return value === null ? "null" : typeof value;
  const name: unknown = (value as { constructor?: { name?: unknown } }).constructor?.name;
  return typeof name === "string" && name !== "" ? name : "object";
}
