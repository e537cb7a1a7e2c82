// Writes a table entry for each function that the encoder has found. Encoding their captured values may
// find more functions, so this repeats until none is pending. It also records the versions of the needed
// modules, so that the receiver can detect a mismatch. A "document" is one serialized value, and its
// "table" holds its functions and shared objects; see values/document.ts.
//
// `writeFunctions` writes the entries, and `writeModules`, near the end, appends the versions.
import { isObjectPrototype } from "../inspect/builtins.js";
import { functionName } from "../inspect/inspector.js";
import { isPromise, type MaybePromise, whenReady } from "../maybe-promise.js";
import {
  classifySpecifiers,
  importsOf,
  type ModuleNames,
  type NeededModules,
  neededModules,
  specifiersIn,
} from "../modules/versions.js";
import { describePath, FunctionShipError, type FunctionWarning, type Step } from "../ship-error.js";
import { localIdentity, receivedIdentity } from "../values/classes.js";
import {
  type Container,
  hashFrames,
  type Inheritance,
  mark,
  type ReferenceRecord,
  type SourceRecord,
  tag,
} from "../values/document.js";
import { GraphEncoder, type PendingFunction, type WalkOptions } from "../values/encode.js";
import { builtinNode, encodeBag } from "../values/encode-objects.js";
import { type OwnEntry, ownEntries } from "../values/object-kinds.js";
import { sharedHolder } from "./captures.js";
import { describeFunction } from "./describe.js";
import type { Description } from "./description.js";
import { sourceCode } from "./source-code.js";

/** Options for encoding a value. */
export interface EncodeOptions extends WalkOptions {
  /** If given, functions are sent with the captured values that were saved here. */
  readonly saved?: SavedFunctions | undefined;
}

/** The parts of `SavedValues` that the encoder uses. */
interface SavedFunctions extends NonNullable<WalkOptions["saved"]> {
  readonly setUp?: readonly object[] | undefined;
  /** Returns undefined if the function was not saved or could not be described. */
  descriptionOf(target: object): MaybePromise<Description | undefined>;
}

/** A function written to a document. */
export interface WrittenFunction {
  readonly target: object;
  readonly description: Description;
}

interface WrittenFunctions {
  readonly warnings: FunctionWarning[];
  readonly functions: WrittenFunction[];
}

interface WriteOptions extends Pick<EncodeOptions, "saved"> {
  /** Whether classes and per-worker values get an identity that is stable across documents. Default true. */
  readonly identify?: boolean;
  /** Finished and pending descriptions, shared by the values of a batch. */
  readonly memo?: Map<object, MaybePromise<Description>>;
}

/** Describes and writes every pending function of a walk. */
export function writeFunctions(
  encoder: GraphEncoder,
  { saved, identify = true, memo = new Map() }: WriteOptions,
): MaybePromise<WrittenFunctions> {
  const written: WrittenFunctions = { warnings: [], functions: [] };
  const add = (next: PendingFunction, description: Description): void => {
    const { target } = next;
    if (memo.get(target) !== description && "warnings" in description) {
      written.warnings.push(...description.warnings);
    }
    memo.set(target, description);
    written.functions.push({ target, description });
    writeEntry(encoder, next, description);
  };
  const describe = ({ target, path }: PendingFunction): MaybePromise<Description> => {
    const cached = memo.get(target);
    if (cached !== undefined) return cached;
    const described = whenReady(saved?.descriptionOf(target), (taken) => {
      return taken ?? describeFunction(target, describePath(path));
    });
    return whenReady(described, (plain) =>
      identify ? withIdentity(target, plain, { saved, path }) : plain,
    );
  };
  // Iterate instead of recursing, because a document may have thousands of functions.
  const writePending = (): MaybePromise<WrittenFunctions> => {
    for (let next = encoder.pending.shift(); next !== undefined; next = encoder.pending.shift()) {
      const described = describe(next);
      if (isPromise(described)) return awaitAndContinue(next, described);
      add(next, described);
    }
    return written;
  };
  const awaitAndContinue = async (next: PendingFunction, described: Promise<Description>) => {
    memo.set(next.target, described);
    add(next, await described);
    return writePending();
  };
  return writePending();
}

/** Whether the packed value is a single function with no captured values or properties. */
export function isWithoutState(functions: readonly WrittenFunction[]): boolean {
  const [first] = functions;
  if (functions.length !== 1 || first === undefined) return false;
  const { description, target } = first;
  if (description.kind === "reference" || description.kind === "builtin") return true;
  if (description.kind !== "source" || hasOwnState(target)) return false;
  const { values, recreated } = description.captures;
  return values.length === 0 && recreated.length === 0;
}

/** Whether a function or its prototype has enumerable properties, which could change between sends. */
export function hasOwnState(fn: object): boolean {
  const prototype: unknown = Object.getOwnPropertyDescriptor(fn, "prototype")?.value;
  const prototypeKeys =
    typeof prototype === "object" && prototype !== null ? Object.keys(prototype) : [];
  return Object.keys(fn).length > 0 || prototypeKeys.length > 0;
}

const identities = new WeakMap<object, string | null>();

interface IdentityOptions extends Pick<EncodeOptions, "saved"> {
  /** The path by which the encoder reached the function. */
  readonly path: readonly Step[];
  readonly isFactory?: boolean;
}

/**
 * Adds a content hash as the identity of a by-value class or a per-worker value. The receiver must reuse
 * one class across documents, or `instanceof` would fail between them.
 */
function withIdentity(
  target: object,
  description: Description,
  options: IdentityOptions,
): MaybePromise<Description> {
  if (description.kind === "perWorker") {
    const identity = contentIdentity(description.factory, { ...options, isFactory: true });
    return whenReady(identity, (key) => ({ ...description, key }));
  }
  if (description.kind !== "source" || !description.record.isClass) return description;
  const { record } = description;
  const withClassId = (classId: string | null) => ({
    ...description,
    record: { ...record, classId },
  });
  const receivedId = receivedIdentity(target);
  if (receivedId !== undefined) return withClassId(receivedId);
  const location = `${record.url}:${record.line}:${record.column}`;
  return whenReady(contentIdentity(target, options), (version) =>
    withClassId(version === null ? null : localIdentity(target, location, version)),
  );
}

/** Hashes a function with its captures, by encoding it on its own. Returns null if it cannot be serialized. */
function contentIdentity(
  target: object,
  { saved, path, isFactory = false }: IdentityOptions,
): MaybePromise<string | null> {
  const cached = identities.get(target);
  if (cached !== undefined) return cached;
  const encoder = new GraphEncoder({ saved });
  const root = encoder.functionNode(target, path);
  const cacheIdentity = (identity: string | null) => {
    identities.set(target, identity);
    return identity;
  };
  // Ignore serialization errors here. The outer encoder will hit them too, and report the full path.
  const handleError = (error: unknown) => {
    // Rethrow CAPTURE_SIZE at once, because reaching that limit a second time would be slow.
    if (!(error instanceof FunctionShipError) || error.code === "CAPTURE_SIZE") throw error;
    return cacheIdentity(null);
  };
  try {
    const writing = writeFunctions(encoder, { saved, identify: false });
    const result = whenReady(writing, ({ functions }) => {
      const identity = hashFrames(encoder.finish([], root).frames);
      // Do not cache a stateful class, whose captures and static fields may change.
      return isFactory || isWithoutState(functions) ? cacheIdentity(identity) : identity;
    });
    return isPromise(result) ? result.catch(handleError) : result;
  } catch (error) {
    return handleError(error);
  }
}

function writeEntry(
  encoder: GraphEncoder,
  pending: PendingFunction,
  description: Description,
): void {
  const { index, path } = pending;
  switch (description.kind) {
    case "builtin":
      encoder.fill(index, builtinNode(description.reference));
      return;
    case "reference":
      encoder.fill(index, [mark, tag.moduleRef, description.record]);
      return;
    case "bound": {
      const { target, self, args } = description;
      const node: unknown[] = [mark, tag.bound, null, null, ...args.map(() => null)];
      encoder.fill(index, node);
      const encodeAt = (at: number, value: unknown, phrase: string) =>
        encoder.encodeInto(node as never, at, value, [...path, { phrase }]);
      encodeAt(2, target, "bound function");
      encodeAt(3, self, "bound this");
      args.forEach((value, at) => {
        encodeAt(4 + at, value, `bound argument ${at}`);
      });
      return;
    }
    case "perWorker": {
      const node: unknown[] = [mark, tag.perWorker, description.key, null];
      encoder.fill(index, node);
      const step = { phrase: "per-worker factory" };
      encoder.encodeInto(node as never, 3, description.factory, [...path, step]);
      return;
    }
    case "source":
      writeSource(encoder, pending, description);
      return;
  }
}

type SourceDescription = Extract<Description, { kind: "source" }>;

// [mark, source, record, captured names and nodes, own properties, prototype]
function writeSource(
  encoder: GraphEncoder,
  { index, target, path }: PendingFunction,
  description: SourceDescription,
): void {
  const { record, located } = description;
  const name = functionName(target) || "<anonymous>";
  const currentPath = [...path, { phrase: `function '${name}' (${located.location})` }];
  const captured: unknown[] = [];
  const node: unknown[] = [mark, tag.source, record, captured, null, null];
  encoder.fill(index, node);
  writeCaptures(encoder, captured, description, currentPath);
  // For a class, send only the current static fields. Its methods are part of the source.
  const properties = ownEntries(target, (key) => intrinsicKeys.has(key));
  const sentProperties = record.isClass
    ? properties.filter(({ enumerable }) => enumerable)
    : properties;
  node[4] = writeBag(encoder, sentProperties, currentPath);
  node[5] = writePrototype(encoder, target, record.isClass, currentPath);
}

function writeCaptures(
  encoder: GraphEncoder,
  captured: unknown[],
  { captures, located }: Pick<SourceDescription, "captures" | "located">,
  currentPath: readonly Step[],
): void {
  for (const { name, value, shared, label } of captures.values) {
    const at = captured.push(name, null) - 1;
    const phrase = label === undefined ? `captured variable '${name}'` : `its '${label}'`;
    const sentValue = shared === undefined ? value : sharedHolder(encoder, shared, value);
    encoder.encodeInto(captured as never, at, sentValue, [...currentPath, { phrase }]);
  }
  for (const { name, initialiser, statements } of captures.recreated) {
    const path = [...currentPath, { phrase: `initialiser of '${name}'` }];
    const [made, ...changes] = [initialiser, ...statements].map(({ start, end }) =>
      located.script.source.slice(start, end),
    );
    const text =
      changes.length === 0
        ? `() => (${made}\n)`
        : `() => { const ${name} = ${made};\n${changes.join(";\n")};\nreturn ${name}; }`;
    const initializerFunction = { ...located, text };
    const code = sourceCode({ located: initializerFunction, path: describePath(path) }, "");
    const innerCaptures: unknown[] = [];
    const source = [mark, tag.source, code.record, innerCaptures, null, null];
    captured.push(name, encoder.addEntry([mark, tag.recreate, encoder.addEntry(source)]));
    writeCaptures(
      encoder,
      innerCaptures,
      { captures: code.captures, located: initializerFunction },
      path,
    );
  }
}

const intrinsicKeys: ReadonlySet<string | symbol> = new Set([
  "length",
  "name",
  "prototype",
  "arguments",
  "caller",
]);

/** Writes the properties added to a function's prototype, and the prototype's parent. */
function writePrototype(
  encoder: GraphEncoder,
  target: object,
  isClass: boolean,
  currentPath: readonly Step[],
): unknown {
  const prototype: unknown = Object.getOwnPropertyDescriptor(target, "prototype")?.value;
  if (typeof prototype !== "object" || prototype === null) return null;
  const prototypeEntries = ownEntries(prototype, (key) => key === "constructor");
  const entries = prototypeEntries.filter(({ enumerable }) => enumerable);
  const parent = isClass ? undefined : findInheritance(target, prototype);
  if (entries.length === 0 && parent === undefined) return null;
  const node: unknown[] = [null, null];
  node[0] = writeBag(encoder, entries, currentPath);
  if (parent !== undefined) {
    encoder.encodeInto(node as never, 1, parent, [...currentPath, { phrase: "its prototype" }]);
  }
  return node;
}

const generatorTags: ReadonlySet<string> = new Set(["Generator", "AsyncGenerator"]);

/** Returns the parent of a constructor function, as set by hand, by util.inherits() or by a compiler. */
function findInheritance(target: object, prototype: object): Inheritance | undefined {
  const parent = Object.getPrototypeOf(prototype) as object | null;
  const isGenerator = parent !== null && generatorTags.has(Reflect.get(parent, Symbol.toStringTag));
  if (isObjectPrototype(parent) || isGenerator) return undefined;
  const base: unknown = parent && Object.getOwnPropertyDescriptor(parent, "constructor")?.value;
  // Refer to a parent prototype through its constructor if possible, because a copy would break
  // `instanceof`.
  if (typeof base !== "function" || base.prototype !== parent) return { parent };
  return Object.getPrototypeOf(target) === base ? { base, statics: true } : { base };
}

/** Encodes an object's own properties as a "bag" node, or returns null if there are none. */
function writeBag(
  encoder: GraphEncoder,
  entries: readonly OwnEntry[],
  currentPath: readonly Step[],
): unknown {
  if (entries.length === 0) return null;
  const holder: Container = {};
  encoder.walkWithPath(currentPath, () => {
    holder.bag = encodeBag(encoder, entries, 0);
  });
  return holder.bag;
}

/** Appends the list of needed modules as the last table entry, unless the functions import nothing. */
export function writeModules(encoder: GraphEncoder): void {
  const { sources, packages } = modulesIn(encoder);
  if (sources.length + packages.length === 0) return;
  encoder.addEntry([mark, tag.modules, sources, packages]);
}

/** Returns the modules that a document's functions import, directly or indirectly. */
export function modulesIn(encoder: Pick<GraphEncoder, "functionEntries">): NeededModules {
  const moduleNames = encoder
    .functionEntries()
    .map((node) => modulesUsedBy(node as readonly unknown[]));
  return neededModules({
    urls: [...new Set(moduleNames.flatMap(({ urls }) => urls))],
    packages: [...new Set(moduleNames.flatMap(({ packages }) => packages))],
  });
}

function modulesUsedBy(node: readonly unknown[]): ModuleNames {
  if (node[1] === tag.moduleRef) {
    const { url } = node[2] as ReferenceRecord;
    // List only the module's imports, because the record already has the hash of its own file.
    const ownModules = classifySpecifiers([url], url);
    return ownModules.packages.length > 0 ? ownModules : importsOf(url);
  }
  if (node[1] !== tag.source) return { urls: [], packages: [] };
  const { url, imports, text } = node[2] as SourceRecord;
  return classifySpecifiers(
    [...imports.map(({ specifier }) => specifier), ...specifiersIn(text)],
    url,
  );
}
