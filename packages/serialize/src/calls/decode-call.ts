// Decodes a task's call from a template (the function and arguments that all tasks of a map share) and a
// row of items (the task's own values). The function is cached between tasks, but shared arguments are
// decoded for each task, because tasks may modify their inputs.
import { serializeLimits } from "../limits.js";
import {
  cachedBytes,
  decodeValue,
  functionsWithFutures,
  loadFunction,
} from "../load/decode-value.js";
import type { LoadedFunction } from "../load/modules.js";
import { areStoredModules, useStoredModules } from "../load/stored-modules.js";
import { recordTsxSender } from "../load/typescript.js";
import { LruMap } from "../lru-map.js";
import { isPromise, type MaybePromise, whenReady } from "../maybe-promise.js";
import { areVersions, checkVersions } from "../modules/versions.js";
import { applySetUp, assertNoOtherSetUp } from "../set-up/apply-set-up.js";
import { FunctionShipError } from "../ship-error.js";
import { areClasses, registerClass, type SentClasses } from "../values/classes.js";
import type { DecodeOptions } from "../values/decode.js";
import {
  badDocument,
  hashFrames,
  mark,
  tag,
  unpackDocument,
  unpackHeader,
} from "../values/document.js";

/** A decoded function with its arguments. */
export interface DecodedCall {
  readonly fn: LoadedFunction;
  readonly args: readonly unknown[];
}

/** A template's parsed header (written by `joinParts` in encode-call.ts), and what has been loaded for it so far. */
interface Layout {
  readonly hash: string;
  /** The cache key. It covers the registered classes, so that a change to them reloads the function. */
  readonly cacheKey: string;
  readonly functionFrames: readonly Uint8Array[];
  readonly argumentFrames: readonly Uint8Array[];
  /** The classes that the sender registered. */
  readonly classes: SentClasses;
  /** A fast way to build the arguments, available if they are all items or primitive constants. */
  readonly recipe: readonly ArgumentSource[] | undefined;
  /** The loaded function, cached for as long as the frames are alive. Unset if it captures futures. */
  fn: LoadedFunction | undefined;
  /** The frames of the template's `setUp` function, until it has returned. */
  setUp: readonly Uint8Array[] | undefined;
  /**
   * Identifies the steps that repeat the sending program's set-up here (see ../set-up), which are separate from
   * `setUp`. Empty if a map has no such steps, and undefined if a future has none.
   */
  readonly stepsKey: string | undefined;
  /** Whether those steps have yet to run. */
  needsSteps: boolean;
}

type ArgumentSource = { readonly item: number } | { readonly value: unknown };

const layouts = new WeakMap<Uint8Array, Layout>();
const functions = new LruMap<string, LoadedFunction>(
  serializeLimits.loadedTemplates,
  serializeLimits.loadedBytes,
);

/**
 * Decodes a task's call from its template and its row. Returns synchronously if the function and all needed
 * modules are already loaded.
 *
 * @param templateFrames - frames from `encodeTemplate`
 * @param itemFrames - the frames of one row from `encodeItems`
 * @param options - how futures are resolved, and whether buffers are private copies
 * @throws FunctionShipError if a module is missing, differs or fails on this host
 * @example
 * ```ts
 * const { fn, args } = await decodeCall(template.frames, row.frames, {});
 * const result = await fn(...args);
 * ```
 */
export function decodeCall(
  templateFrames: readonly Uint8Array[],
  itemFrames: readonly Uint8Array[],
  options: DecodeOptions = {},
): MaybePromise<DecodedCall> {
  const layout = readLayout(templateFrames);
  if (layout.stepsKey !== undefined) assertNoOtherSetUp(layout.stepsKey);
  if (layout.setUp !== undefined) {
    return loadFunction(layout.setUp).then((setUp) => {
      setUp();
      layout.setUp = undefined;
      return decodeCall(templateFrames, itemFrames, options);
    });
  }
  if (layout.needsSteps) {
    return loadAndCache(layout, options).then(async (fn) => {
      await applySetUp(fn, layout.stepsKey);
      layout.needsSteps = false;
      return decodeCall(templateFrames, itemFrames, options);
    });
  }
  // Decode the arguments first, so that an error in them leaves no unobserved promise for the function.
  const args = decodeArguments(layout, itemFrames, options);
  const fn = functions.get(layout.cacheKey) ?? layout.fn ?? loadAndCache(layout, options);
  if (!isPromise(fn) && !isPromise(args)) return { fn, args };
  return Promise.all([fn, args]).then(([loaded, decoded]) => ({ fn: loaded, args: decoded }));
}

function readLayout(frames: readonly Uint8Array[]): Layout {
  const [header] = frames;
  if (header === undefined) throw badDocument("a call template has no frames");
  let layout = layouts.get(header);
  if (layout === undefined) {
    const parts = unpackHeader(header);
    if (!Array.isArray(parts) || typeof parts[0] !== "string" || typeof parts[1] !== "number") {
      throw badDocument("its header is not that of a call template");
    }
    const [, , , versions = [], classes = [], loaders, stored, setUp, stepsKey = ""] =
      parts as unknown[];
    if (!areVersions(versions) || !areClasses(classes)) {
      throw badDocument("its header has an invalid list of modules or classes");
    }
    if (areStoredModules(stored)) useStoredModules({ folder: stored[0], modules: stored[1] });
    // Checked once per template. A rejected template is not cached, so it is checked again next time.
    checkVersions(versions);
    if (Array.isArray(loaders) && loaders.includes("tsx")) recordTsxSender();
    // Only the templates of maps have a `setUp` function.
    const isMap = Array.isArray(setUp) && setUp.length > 0;
    const argumentsStart = 1 + parts[1];
    const argumentFrames = frames.slice(argumentsStart);
    layout = {
      hash: parts[0],
      cacheKey: classes.length === 0 ? parts[0] : `${parts[0]} ${hashFrames(classes.flat())}`,
      functionFrames: frames.slice(1, argumentsStart),
      argumentFrames,
      classes,
      recipe: buildRecipe(argumentFrames),
      fn: undefined,
      setUp: isMap ? setUp : undefined,
      stepsKey: isMap || stepsKey !== "" ? String(stepsKey) : undefined,
      needsSteps: stepsKey !== "",
    };
    layouts.set(header, layout);
  }
  return layout;
}

/**
 * Returns a recipe if the shared arguments contain no objects, as in most calls. It avoids decoding them
 * per task.
 */
function buildRecipe(frames: readonly Uint8Array[]): ArgumentSource[] | undefined {
  const document = unpackDocument(frames[0]);
  if (document.plain || !Array.isArray(document.root)) return undefined;
  const recipe: ArgumentSource[] = [];
  for (const node of document.root as readonly unknown[]) {
    if (typeof node !== "object" || node === null) recipe.push({ value: node });
    else if (Array.isArray(node) && node[0] === mark && node[1] === tag.item) {
      recipe.push({ item: node[2] as number });
    } else return undefined;
  }
  return recipe;
}

async function loadAndCache(layout: Layout, options: DecodeOptions): Promise<LoadedFunction> {
  const { hash, cacheKey, functionFrames, classes } = layout;
  const fn = await loadFunction(functionFrames, { resolveRef: options.resolveRef, hash });
  if (classes.length > 0) await registerSentClasses(classes);
  functions.set(cacheKey, fn);
  functions.setSize(cacheKey, cachedBytes(fn, functionFrames));
  if (!functionsWithFutures.has(fn)) layout.fn = fn;
  return fn;
}

function decodeArguments(
  layout: Layout,
  itemFrames: readonly Uint8Array[],
  options: DecodeOptions,
): MaybePromise<readonly unknown[]> {
  const row = decodeValue(itemFrames, options) as MaybePromise<readonly unknown[]>;
  const { recipe } = layout;
  return whenReady(row, (items) => {
    if (recipe !== undefined) {
      return recipe.map((part) => ("item" in part ? items[part.item] : part.value));
    }
    const sharedOptions = { ...options, items };
    return decodeValue(layout.argumentFrames, sharedOptions) as MaybePromise<readonly unknown[]>;
  });
}

/** Registers the sender's classes in this process. */
async function registerSentClasses(sentClasses: SentClasses): Promise<void> {
  for (const frames of sentClasses) {
    try {
      const [classConstructor, encode, decode] = (await decodeValue(frames)) as [
        new () => object,
        (instance: object) => unknown,
        (data: never) => object,
      ];
      registerClass(classConstructor, { encode, decode });
    } catch (error) {
      // Skip a class whose module cannot be loaded, since no task here can instantiate it either.
      if (!(error instanceof FunctionShipError)) throw error;
    }
  }
}
