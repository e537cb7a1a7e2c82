// Helpers for the search in find-set-up.ts, which connect parsed code to the values of the running program.
// `liveFunction` parses a function and gives access to its variables. `variableOf` finds where a name is declared, and
// `valuesAlong` reads the current values along a path such as `a.b.c`. `urlOf` and `isOwnFile` tell the user's
// functions from those of libraries.
import { types } from "node:util";
import { getOrInsert, orElse } from "@acme/runtime/values";
import { isInstalled } from "../functions/function-warnings.js";
import { findReference, staticExport } from "../functions/imports.js";
import { isNativeText } from "../inspect/builtins.js";
import {
  type FunctionScope,
  inspectFunction,
  loadedScript,
  valueIn,
} from "../inspect/inspector.js";
import { locateFunction } from "../inspect/located-function.js";
import {
  type AnyNode,
  type Declaration,
  findBinding,
  isClass,
  isFunction,
  parseFunctionText,
} from "../inspect/syntax.js";
import { isPromise } from "../maybe-promise.js";
import { scriptUrl } from "../modules/specifiers.js";
import { type Chain, type Use, usesIn } from "./uses.js";

/** A function or statement, with the variables around it. */
export interface LiveCode {
  readonly url: string;
  readonly around: readonly AnyNode[];
  readonly uses: readonly Use[];
  /** The present value of a variable, of `this`, or of a parameter whose argument is known. */
  read(name: string): unknown;
}

export interface LiveFunction extends LiveCode {
  readonly node: AnyNode;
  readonly text: string;
  readonly start: number;
  readonly location: string;
  /** Whether workers import it, and do not get it as source. */
  isExported(): boolean;
}

export const isObject = (value: unknown): value is object => Object(value) === value;

export const isCollection = (value: unknown): value is object =>
  Array.isArray(value) || types.isTypedArray(value) || types.isMap(value) || types.isSet(value);

export const isOwnFile = (url: string): boolean => url.startsWith("file:") && !isInstalled(url);

/** The name of the installed package that a URL or a bare specifier belongs to. */
export function packageOf(specifier: string): string | undefined {
  const rest = specifier.startsWith("file:")
    ? /.*\/node_modules\/(.*)/.exec(specifier)?.[1]
    : specifier;
  return /^(?:@[\w.-]+\/)?[\w.-]+(?=\/|$)/.exec(rest ?? "")?.[0];
}

const urls = new WeakMap<object, string>();

/** The URL of a function's script; empty for native code. */
export function urlOf(fn: object): string {
  return getOrInsert(urls, fn, () => {
    if (isNativeText(Function.prototype.toString.call(fn))) return "";
    const { position } = inspectFunction(fn);
    return position ? scriptUrl(loadedScript(position.scriptId, fn).url) : "";
  });
}

/** Looks through `bind`. */
export function unbound(fn: object, self: unknown): { fn: object; self: unknown } {
  const bound = isNativeText(Function.prototype.toString.call(fn)) && inspectFunction(fn).bound;
  return bound ? unbound(bound.target, bound.self) : { fn, self };
}

const parsed = new WeakMap<object, Pick<LiveFunction, "node" | "uses"> | undefined>();

/** @param known - the values of `this` and of parameters */
export function liveFunction(
  fn: object,
  known: ReadonlyMap<string, unknown>,
): LiveFunction | undefined {
  const located = locateFunction(fn, inspectFunction(fn));
  if (located === undefined) return undefined;
  const syntax = getOrInsert(parsed, fn, () => {
    const node = parseFunctionText(located.text)?.node;
    return node && { node, uses: usesIn(node) };
  });
  const scopes = located.scopes.filter(({ kind }) => kind !== "Global");
  const read = (name: string) => (known.has(name) ? known.get(name) : lookUp(scopes, name));
  const isExported = () => {
    const reference = findReference(fn, located);
    return isPromise(reference) ? staticExport(located) !== undefined : reference !== undefined;
  };
  return syntax && { ...located, ...syntax, read, isExported };
}

export function lookUp(scopes: readonly FunctionScope[], name: string): unknown {
  const scope = scopes.find(({ variables }) => Object.hasOwn(variables, name));
  return scope && valueIn(scope, name);
}

export interface Variable {
  /** `local` is declared within the code, and `outer` in a function or block around it. */
  readonly level: "local" | "parameter" | "this" | "outer" | "module" | "global";
  readonly binding?: Declaration | undefined;
  /** The same for all code that uses the variable. */
  readonly id: string;
}

export function variableOf(code: LiveCode, { root, ancestors }: Use): Variable {
  const id = `${code.url} ${root}`;
  if (root === "this") return { level: "this", id };
  const inner = findBinding(ancestors, root);
  if (inner !== undefined) {
    const [first] = ancestors;
    const isOwn = first && isFunction(first) && first.params.includes(inner.node as never);
    return { level: isOwn ? "parameter" : "local", binding: inner, id };
  }
  const binding = findBinding(code.around, root);
  if (binding === undefined)
    return /^(?:module|exports)$/.test(root)
      ? { level: "module", id }
      : { level: "global", id: root };
  // Within a class, its name has a binding of its own, for the same node.
  const top = findBinding(code.around.slice(0, moduleDepth(code.around)), root);
  const isTop = top === binding || (top?.node === binding.node && isClass(binding.node));
  return isTop
    ? { level: "module", binding, id }
    : { level: "outer", binding, id: `${id} ${binding.node.start}` };
}

/**
 * Returns how many of these nested nodes enclose the module's statements: 1 (the program), or 5 if tsx has wrapped
 * a CommonJS module in a function (program, statement, call, function and body).
 */
export function moduleDepth([program, statement, call, callee]: readonly AnyNode[]): number {
  const isWrapped =
    program?.type === "Program" &&
    program.body.at(-1) === statement &&
    program.body.every(({ type }) => type === "ExpressionStatement") &&
    call?.type === "CallExpression" &&
    call.callee === callee;
  return isWrapped ? 5 : 1;
}

/** The values along a chain, starting with that of its variable. */
export function valuesAlong(code: LiveCode, use: Use, { root, path }: Chain = use): unknown[] {
  const { level } = variableOf(code, { ...use, root });
  const holder = level === "global" ? globalThis : undefined;
  const values = [level === "local" ? undefined : holder ? member(holder, root) : code.read(root)];
  for (const key of path) values.push(member(values.at(-1), key));
  return values;
}

/** Reads a property. Returns undefined if `holder` is not an object, or a getter throws. */
export const member = (holder: unknown, key: string): unknown =>
  isObject(holder) ? orElse(() => Reflect.get(holder, key), undefined) : undefined;
