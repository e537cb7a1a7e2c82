// Futures get the program's set-up as maps do (see find-set-up.ts). But a program may submit a function a million
// times, and a search takes milliseconds. So `findTaskSetUp` searches only for a function that uses the variables of
// the user's modules or globals, or changes a variable, and again only when those values have changed.
import { types } from "node:util";
import { orElse } from "@acme/runtime/values";
import { isProgramGlobal } from "../functions/captures.js";
import { importedName } from "../functions/function-options.js";
import { isReassigned } from "../functions/function-warnings.js";
import { importRecord } from "../functions/imports.js";
import { codeLocationKey } from "../inspect/v8-natives.js";
import { serializeLimits } from "../limits.js";
import { LruMap } from "../lru-map.js";
import { type SetUpStep, stateDigest } from "./apply-set-up.js";
import { findSetUp } from "./find-set-up.js";
import { isObject, isOwnFile, liveFunction, member } from "./live-code.js";
import { isWrite } from "./lost-changes.js";
import { programFrames } from "./program-statements.js";
import { Reach, type ReachedUse } from "./reach.js";

interface KnownFunction {
  /** Each reads a value that workers would not get with the function. */
  readonly readers: readonly (() => unknown)[];
  readonly hasWrites: boolean;
  /** The last search, and the values at that time. */
  last?: { readonly state: readonly unknown[]; readonly steps: readonly SetUpStep[] };
}

const byFunction = new WeakMap<object, KnownFunction>();
/** A loop makes a new closure for each task. */
const byCode = new LruMap<string, KnownFunction>(serializeLimits.packedCode);

/**
 * Returns the steps that give a worker the program's set-up, mostly none. Call it while the program submits the task.
 *
 * @param args - the arguments of one call
 * @throws FunctionShipError if the task would not give the value of a plain call
 */
export function findTaskSetUp(fn: object, args: readonly unknown[]): readonly SetUpStep[] {
  // A program names a function in order to keep the inspector out of its process.
  if (importedName(fn) !== undefined) return [];
  const known = byFunction.get(fn) ?? examineOnce(fn);
  const sharedMemory = args.filter(holdsSharedMemory);
  if (known.readers.length === 0 && !known.hasWrites && sharedMemory.length === 0) return [];
  const state = [sharedMemory.length, ...known.readers.flatMap((read) => stateOf(read()))];
  const { last } = known;
  if (
    last?.state.length === state.length &&
    last.state.every((one, at) => Object.is(one, state[at]))
  )
    return last.steps;
  known.last = { state, steps: findSetUp(fn, sharedMemory, { isTask: true }) ?? [] };
  return known.last.steps;
}

function examineOnce(fn: object): KnownFunction {
  const key = codeLocationKey(fn);
  // Without the inspector there is no set-up to find, and packing reports other problems.
  const known =
    (key === undefined ? undefined : byCode.get(key)) ??
    orElse(() => examine(fn), { readers: [], hasWrites: false });
  if (key !== undefined) byCode.set(key, known);
  byFunction.set(fn, known);
  return known;
}

function examine(fn: object): KnownFunction {
  const frames = programFrames();
  if (frames.length === 0) return { readers: [], hasWrites: false };
  const reach = new Reach([fn], new Set(frames.map(({ url }) => url)));
  const uses = [...reach.uses.values()].flat();
  const readers = new Map<string, () => unknown>();
  for (const use of uses.filter((one) => staysBehind(one, reach))) {
    const readRoot = rootReader(use, reach);
    // A method may use all of its object.
    const path = typeof use.values.at(-1) === "function" ? use.path.slice(0, -1) : use.path;
    readers.set([use.variable.id, ...path].join(" "), () => path.reduce(member, readRoot()));
  }
  const isLost = (use: ReachedUse) =>
    isWrite(use) && (reach.hasSharedMemory || !/parameter|global/.test(use.variable.level));
  return { readers: [...readers.values()], hasWrites: uses.some(isLost) };
}

/** Whether workers have a variable of their own, instead of a copy that comes with the function. */
function staysBehind({ variable: { level, binding }, root, path, code }: ReachedUse, reach: Reach) {
  if (level === "global")
    return isProgramGlobal(/^global(?:This)?$/.test(root) ? (path[0] ?? root) : root);
  if (level !== "module") return false;
  const record = binding && importRecord(root, binding, code.url);
  return record === undefined ? reach.files.has(code.url) : isOwnFile(record.specifier);
}

/** Only the inspector can read a variable anew, which is too slow for those that never change. */
function rootReader({ variable, root, code, values }: ReachedUse, reach: Reach): () => unknown {
  if (variable.level === "global") return () => member(globalThis, root);
  const [owner] = [...reach.functions].find(([, one]) => one === code) ?? [];
  const [value] = values;
  if (owner === undefined || !isReassigned(root, code)) return () => value;
  return () => liveFunction(owner, new Map())?.read(root);
}

/** A large collection counts by its size, since it is compared for every task. */
function stateOf(value: unknown): unknown[] {
  if (!isObject(value) || typeof value === "function") return [value];
  const size = member(value, "size") ?? member(value, "length") ?? Object.keys(value).length;
  return [value, Number(size) > serializeLimits.comparedMembers ? size : stateDigest(value)];
}

const isShared = (value: unknown): boolean =>
  types.isSharedArrayBuffer(ArrayBuffer.isView(value) ? value.buffer : value);

function holdsSharedMemory(value: unknown): boolean {
  if (!isObject(value)) return false;
  if (isShared(value)) return true;
  return Object.getPrototypeOf(value) === Object.prototype && Object.values(value).some(isShared);
}
