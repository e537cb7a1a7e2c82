// Encodes calls and values for other processes. The function and shared arguments of a map form one
// template. Per-task arguments and results are encoded as values: plain data directly, and everything else
// by walking the object graph.
//
// Use `encodeTemplate` with `item` placeholders for the shared part, and `encodeItems` for the per-task arguments.
// `encodeValues`, `encodeValue` and the synchronous `encodePrimitive` encode any other value.
import { pathToFileURL } from "node:url";
import type { Description } from "../functions/description.js";
import { type PackedFunction, packFunction } from "../functions/pack-function.js";
import { type EncodeOptions, modulesIn, writeFunctions } from "../functions/write-functions.js";
import type { StoredModules } from "../load/stored-modules.js";
import { usesTsx } from "../load/typescript.js";
import { isPromise, type MaybePromise } from "../maybe-promise.js";
import { firstSeenHash, type NeededModules } from "../modules/versions.js";
import { FunctionShipError, type FunctionWarning } from "../ship-error.js";
import { registeredClasses, type SentClasses, type StoredEncoding } from "../values/classes.js";
import { hashFrames, mark, packHeader, tag } from "../values/document.js";
import { type EncodedValue, encodePlain, GraphEncoder } from "../values/encode.js";
import { isPlainPrimitive, PlainCheck } from "../values/plain.js";

/** The function and arguments that all tasks of a map share. */
export interface CallTemplate {
  readonly fn: (...args: never[]) => unknown;
  /** The shared values, with `item(n)` as a placeholder for each per-task value. */
  readonly args: readonly unknown[];
  /** Stored copies of modules, which workers load instead of the original files. */
  readonly stored?: StoredModules | undefined;
  /** A function that the receiver calls before it loads anything else of this template. */
  readonly setUp?: (() => void) | undefined;
}

/** A serialized call template. */
export interface EncodedTemplate {
  /** SHA-256 of the frames: the same call encodes to the same id. */
  readonly id: string;
  /** Name of the function, for keys and progress lines. */
  readonly name: string;
  readonly frames: readonly Uint8Array[];
  /** Keys of futures in the function or in shared arguments. */
  readonly refs: readonly string[];
  readonly warnings: readonly FunctionWarning[];
}

/**
 * Encodes the function and arguments that all tasks of a map share.
 *
 * @param template - the function and its arguments
 * @param options - `refOf` identifies remote values, such as futures
 * @throws FunctionShipError if a value cannot be serialized
 * @example
 * ```ts
 * const template = await encodeTemplate({ fn: (x: number, k: number) => x * k, args: [item(0), 3] });
 * const rows = await encodeItems([[1], [2]]);
 * const { fn, args } = await decodeCall(template.frames, rows[1].frames);
 * fn(...args); // 6
 * ```
 */
export async function encodeTemplate(
  template: CallTemplate,
  options: EncodeOptions = {},
): Promise<EncodedTemplate> {
  const argsKey = placeholderKey(template.args);
  // Start both before any `await`, so that they see the current values.
  const functionPromise = packFunction(template.fn, options);
  const classesPromise = encodeClasses();
  const { stored, setUp } = template;
  const steps = options.saved?.setUp ?? [];
  if (argsKey === undefined || stored !== undefined || setUp !== undefined || steps.length > 0) {
    const sharedPromise = encodeShared(template.args, options);
    return joinParts(...(await Promise.all([functionPromise, sharedPromise, classesPromise])), {
      stored,
      setUp: setUp && (await packFunction(setUp)),
      stepsKey: steps.length === 0 ? "" : hashFrames((await encodeValue(steps, options)).frames),
    });
  }
  const [packed, classes] = await Promise.all([functionPromise, classesPromise]);
  const templatesByKey = templateCache.get(packed) ?? new Map<string, EncodedTemplate>();
  const key = classes.length === 0 ? argsKey : `${argsKey}${hashFrames(classes.flat())}`;
  const encoded =
    templatesByKey.get(key) ??
    joinParts(packed, await encodeShared(template.args, options), classes);
  templateCache.set(packed, templatesByKey.set(key, encoded));
  return encoded;
}

/** Cached templates. Only a stateless function yields the same `PackedFunction` twice, so reuse is safe. */
const templateCache = new WeakMap<PackedFunction, Map<string, EncodedTemplate>>();

/** Returns a cache key if all arguments are item placeholders, and otherwise undefined. */
function placeholderKey(args: readonly unknown[]): string | undefined {
  let text = "";
  for (const arg of args) {
    if (!(arg instanceof Item)) return undefined;
    text += `${arg.index} `;
  }
  return text;
}

interface SharedPart extends EncodedValue {
  readonly count: number;
  /** Versions of the files that functions among the arguments import. */
  readonly sources: NeededModules["sources"];
}

async function encodeShared(args: readonly unknown[], options: EncodeOptions): Promise<SharedPart> {
  const encoder = new GraphEncoder(options);
  const root = writeArguments(encoder, args);
  const writeResult = writeFunctions(encoder, options);
  const { warnings } = isPromise(writeResult) ? await writeResult : writeResult;
  const { sources } = modulesIn(encoder);
  return { ...encoder.finish(warnings, root), count: args.length, sources };
}

interface HeaderParts {
  readonly stored?: StoredModules | undefined;
  readonly setUp?: PackedFunction | undefined;
  /** Identifies the program's set-up, which is packed with the function. */
  readonly stepsKey?: string;
}

/** Assembles a template's frames: a header, which decode-call.ts reads by position, the function and the arguments. */
function joinParts(
  packed: PackedFunction,
  shared: SharedPart,
  classes: SentClasses,
  { stored, setUp, stepsKey = "" }: HeaderParts = {},
): EncodedTemplate {
  // Put these in the header, which is decoded once, whereas the arguments are decoded for every task.
  const extra = [
    shared.sources,
    classes,
    usesTsx() ? ["tsx"] : [],
    stored ? sentModules(stored) : [],
    setUp?.frames ?? [],
    stepsKey,
  ];
  while (extra.at(-1)?.length === 0) extra.pop();
  const header = packHeader([packed.hash, packed.frames.length, shared.count, ...extra]);
  const frames = [header, ...packed.frames, ...shared.frames];
  return {
    id: hashFrames(frames),
    name: packed.name,
    frames,
    refs: [...packed.refs, ...shared.refs],
    warnings: [...packed.warnings, ...shared.warnings],
  };
}

/** Omits stored modules that were edited after this process first read them, and so differ from the packed code. */
function sentModules({ folder, modules }: StoredModules): unknown[] {
  const isPacked = ([path, sha256]: (typeof modules)[number]) =>
    firstSeenHash(pathToFileURL(path).href) === sha256;
  return [folder, modules.filter(isPacked)];
}

/** Stands for the n-th per-task value in the arguments of a template. */
export class Item {
  readonly index: number;

  constructor(index: number) {
    this.index = index;
  }
}

/**
 * A placeholder for the `index`-th value of a task's row, for use in the arguments of
 * {@link encodeTemplate}.
 *
 * @example
 * ```ts
 * await encodeTemplate({ fn: scale, args: [item(0), { factor: 2 }] });
 * ```
 */
export function item(index: number): Item {
  return new Item(index);
}

/** Writes a template's shared arguments. Placeholders are recognized only at the top level. */
function writeArguments(encoder: GraphEncoder, args: readonly unknown[]): unknown[] {
  const node: unknown[] = new Array(args.length).fill(null);
  args.forEach((value, at) => {
    if (value instanceof Item) node[at] = [mark, tag.item, value.index];
    else encoder.encodeInto(node as never, at, value, [{ phrase: `argument ${at}` }]);
  });
  return node;
}

/**
 * Encodes the per-task values of a map, one row per task. Rows of plain data take well under a microsecond
 * each.
 *
 * @param rows - for each task, the values of `item(0)`, `item(1)`, ...
 * @param options - `refOf` identifies remote values, such as futures
 * @throws FunctionShipError if a value cannot be serialized
 * @example
 * ```ts
 * const rows = await encodeItems([[1], [2], [3]]);
 * rows.length; // 3
 * ```
 */
export function encodeItems(
  rows: readonly (readonly unknown[])[],
  options: EncodeOptions = {},
): Promise<EncodedValue[]> {
  return encodeValues(rows, options);
}

/**
 * Encodes the currently registered classes. They are sent with every template, so that a task can return an
 * instance even if it received none.
 */
async function encodeClasses(): Promise<SentClasses> {
  const encodedClasses = await Promise.all(registeredClasses().map(encodeClass));
  return encodedClasses.filter((frames) => frames !== null);
}

async function encodeClass({ kind, encode, decode }: StoredEncoding) {
  try {
    return (await encodeValue([kind, encode, decode])).frames;
  } catch (error) {
    // Skip the registration instead of failing the call. Instances can then be sent to workers, but not
    // back.
    if (error instanceof FunctionShipError) return null;
    throw error;
  }
}

/**
 * Encodes each value separately: object identity is preserved within a value, but not between values.
 * Values are captured at the time of the call, unless they contain a function whose module must be searched
 * asynchronously.
 *
 * @param values - data of any kind, class instances, functions and classes
 * @param options - `refOf` identifies remote values, such as futures
 * @throws FunctionShipError if a value cannot be serialized
 * @example
 * ```ts
 * const [first] = await encodeValues([{ when: new Date(0), data: new Float64Array(1e6) }]);
 * first.frames.length; // 2: the document and the array's own memory, uncopied
 * ```
 */
export async function encodeValues(
  values: readonly unknown[],
  options: EncodeOptions = {},
): Promise<EncodedValue[]> {
  const encoded = new Array<EncodedValue>(values.length);
  const unfinished: { readonly index: number; readonly encoder: GraphEncoder }[] = [];
  const check = new PlainCheck();
  for (let index = 0; index < values.length; index++) {
    const value = values[index];
    if (check.accepts(value)) {
      encoded[index] = encodePlain(value);
      continue;
    }
    const encoder = new GraphEncoder(options);
    encoder.encode(value);
    if (encoder.pending.length === 0) encoded[index] = encoder.finish();
    else unfinished.push({ index, encoder });
  }
  // A function or class that many rows share is examined once for all of them.
  const memo = new Map<object, MaybePromise<Description>>();
  // Start all values at once, because captured variables could change while waiting for another value.
  const completions = unfinished.map(async ({ index, encoder }) => {
    const writeResult = writeFunctions(encoder, { saved: options.saved, memo });
    const { warnings } = isPromise(writeResult) ? await writeResult : writeResult;
    encoded[index] = encoder.finish(warnings);
  });
  if (completions.length > 0) await Promise.all(completions);
  return encoded;
}

/**
 * A synchronous {@link encodeValue} for primitives.
 *
 * @returns undefined for objects, and for primitives that msgpack cannot represent exactly
 * @example
 * ```ts
 * const { frames } = encodePrimitive(result) ?? (await encodeValue(result));
 * ```
 */
export function encodePrimitive(value: unknown): EncodedValue | undefined {
  return isPlainPrimitive(value) ? encodePlain(value) : undefined;
}

/**
 * Encodes one value; see {@link encodeValues}.
 *
 * @example
 * ```ts
 * const { frames } = await encodeValue(new Map([["a", 1n]]));
 * await decodeValue(frames); // Map { "a" => 1n }
 * ```
 */
export async function encodeValue(
  value: unknown,
  options: EncodeOptions = {},
): Promise<EncodedValue> {
  const [encoded] = await encodeValues([value], options);
  return encoded as EncodedValue;
}
