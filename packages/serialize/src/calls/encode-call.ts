// Encodes calls and values for other processes. What all tasks of a map share, the function and the
// arguments that stay the same, is one template; what each has of its own, and results, are values:
// plain data is packed as it is, all else goes through the graph walk.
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
import { type EncodedValue, GraphEncoder, plainValue } from "../values/encode.js";
import { isPlainPrimitive, PlainCheck } from "../values/plain.js";

/** What all tasks of a call share. */
export interface CallTemplate {
  readonly fn: (...args: never[]) => unknown;
  /** Shared values, and `item(n)` where each task has its own. */
  readonly args: readonly unknown[];
  /** Those who make the calls load these texts in place of the modules' files. */
  readonly stored?: StoredModules | undefined;
}

/** A call template ready to travel. */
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
 * Encodes what all tasks of a map call share.
 *
 * @param template - the function and its arguments
 * @param options - `refOf` names values that live elsewhere
 * @throws FunctionShipError naming what cannot travel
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
  const items = itemsOnly(template.args);
  // Both begin at once, so that both see the values of this moment.
  const packing = packFunction(template.fn, options);
  const registering = encodeClasses();
  const { stored } = template;
  if (items === undefined || stored !== undefined) {
    const sharing = encodeShared(template.args, options);
    return joined(...(await Promise.all([packing, sharing, registering])), stored);
  }
  const [packed, classes] = await Promise.all([packing, registering]);
  const ofPacked = ofItems.get(packed) ?? new Map<string, EncodedTemplate>();
  const key = classes.length === 0 ? items : `${items}${hashFrames(classes.flat())}`;
  const made =
    ofPacked.get(key) ?? joined(packed, await encodeShared(template.args, options), classes);
  ofItems.set(packed, ofPacked.set(key, made));
  return made;
}

/** By what they are made of: a packing that comes a second time is that of a function without state. */
const ofItems = new WeakMap<PackedFunction, Map<string, EncodedTemplate>>();

/** Arguments that say nothing but which item they are, as one text. */
function itemsOnly(args: readonly unknown[]): string | undefined {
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
  const writing = writeFunctions(encoder, options);
  const { warnings } = isPromise(writing) ? await writing : writing;
  const { sources } = modulesIn(encoder);
  return { ...encoder.finish(warnings, root), count: args.length, sources };
}

function joined(
  packed: PackedFunction,
  shared: SharedPart,
  classes: SentClasses,
  stored?: StoredModules,
): EncodedTemplate {
  // Not in the document of the arguments, which is read for every task.
  const extra = [
    shared.sources,
    classes,
    usesTsx() ? ["tsx"] : [],
    stored ? sentModules(stored) : [],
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

/** A text that was stored after an edit is not what this process has packed, and must not stand for it. */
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

/** Writes the shared arguments of a template; placeholders only stand at the top. */
function writeArguments(encoder: GraphEncoder, args: readonly unknown[]): unknown[] {
  const node: unknown[] = new Array(args.length).fill(null);
  args.forEach((value, at) => {
    if (value instanceof Item) node[at] = [mark, tag.item, value.index];
    else encoder.put(node as never, at, value, [{ phrase: `argument ${at}` }]);
  });
  return node;
}

/**
 * Encodes the per-task values of a map call, one row per task. Rows of plain data cost well under
 * a microsecond each.
 *
 * @param rows - for each task the values of `item(0)`, `item(1)`, ...
 * @param options - `refOf` names values that live elsewhere
 * @throws FunctionShipError for values that cannot travel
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
 * How the classes that are registered here travel, as of now: goes along so that tasks can return
 * instances of them, whether they got them, made them or had them from other tasks.
 */
async function encodeClasses(): Promise<SentClasses> {
  const sent = await Promise.all(registeredClasses().map(encodeClass));
  return sent.filter((frames) => frames !== null);
}

async function encodeClass({ kind, encode, decode }: StoredEncoding) {
  try {
    return (await encodeValue([kind, encode, decode])).frames;
  } catch (error) {
    // It travels one way only, and keeps no other function from being sent.
    if (error instanceof FunctionShipError) return null;
    throw error;
  }
}

/**
 * Encodes many values, each on its own: identity is kept inside a value, not between them. What they
 * are when this is called travels, unless a function inside the same value has to be looked for in its module.
 *
 * @param values - data of any kind, class instances, functions and classes
 * @param options - `refOf` names values that live elsewhere
 * @throws FunctionShipError for values that cannot leave the process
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
      encoded[index] = plainValue(value);
      continue;
    }
    const encoder = new GraphEncoder(options);
    encoder.encode(value);
    if (encoder.pending.length === 0) encoded[index] = encoder.finish();
    else unfinished.push({ index, encoder });
  }
  // A function or class that many rows share is examined once for all of them.
  const memo = new Map<object, MaybePromise<Description>>();
  // No value waits for another one: what its functions have captured may change meanwhile.
  const finishing = unfinished.map(async ({ index, encoder }) => {
    const writing = writeFunctions(encoder, { snapshot: options.snapshot, memo });
    const { warnings } = isPromise(writing) ? await writing : writing;
    encoded[index] = encoder.finish(warnings);
  });
  if (finishing.length > 0) await Promise.all(finishing);
  return encoded;
}

/**
 * What {@link encodeValue} gives for a number, a text or the like, without a promise.
 *
 * @returns undefined for objects, and for whatever msgpack does not keep exactly
 * @example
 * ```ts
 * const { frames } = encodePrimitive(result) ?? (await encodeValue(result));
 * ```
 */
export function encodePrimitive(value: unknown): EncodedValue | undefined {
  return isPlainPrimitive(value) ? plainValue(value) : undefined;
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
