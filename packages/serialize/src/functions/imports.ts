// Finds how another process imports what a function needs from modules, and the function itself if
// a module exports it: by identity wherever the module can be reached, by position otherwise. Knows
// import statements, require calls with their compilers' wrappers, and vite's module calls.

import { realpathSync } from "node:fs";
import { createRequire } from "node:module";
import { orElse } from "@acme/runtime/values";
import { functionName } from "../inspect/inspector.js";
import type { LocatedFunction } from "../inspect/located-function.js";
import {
  type AnyNode,
  childrenOf,
  type Declaration,
  findBinding,
  isClass,
  isFunction,
  type Program,
  parseScript,
} from "../inspect/syntax.js";
import { serializeLimits } from "../limits.js";
import { type MaybePromise, whenReady } from "../maybe-promise.js";
import { importUrl } from "../modules/native-import.js";
import { compiledFrom, filePath, resolveSpecifier } from "../modules/specifiers.js";
import { loadedHash } from "../modules/versions.js";
import type { ImportRecord, Interop, ReferenceRecord } from "../values/document.js";

/** The import record of a binding; undefined when it is an ordinary variable. */
export function importRecord(
  local: string,
  binding: Declaration,
  moduleUrl: string,
): ImportRecord | undefined {
  if (binding.kind === "import") return fromStatement(local, binding, moduleUrl);
  const { node } = binding;
  if (node.type !== "VariableDeclarator" || !node.init) return undefined;
  const path = patternPath(node.id, local);
  const source = path && moduleCall(node.init);
  if (source === undefined || path === undefined || isVirtual(source)) return undefined;
  return {
    local,
    kind: source.kind,
    specifier: resolveSpecifier(source.specifier, moduleUrl),
    path: [...source.path, ...path],
    interop: source.interop,
  };
}

/** Made up by vite or a plugin of it, such as the helper for `using`: no other process can import it. */
const isVirtual = ({ specifier }: ModuleCall): boolean => specifier.startsWith("/@id/__x00__");

function fromStatement(
  local: string,
  { node, statement }: Declaration,
  moduleUrl: string,
): ImportRecord | undefined {
  if (statement?.type !== "ImportDeclaration") return undefined;
  const specifier = resolveSpecifier(String(statement.source.value), moduleUrl);
  // What `with { type: "json" }` imports, require() reads without being told what it is.
  const how = statement.attributes.some(({ value }) => value.value === "json")
    ? ({ kind: "require", interop: "default" } as const)
    : ({ kind: "import", interop: "none" } as const);
  const record = { local, specifier, ...how };
  if (node.type === "ImportNamespaceSpecifier") return { ...record, path: [] };
  if (node.type === "ImportDefaultSpecifier") return { ...record, path: ["default"] };
  if (node.type !== "ImportSpecifier") return undefined;
  const { imported } = node;
  const name = imported.type === "Identifier" ? imported.name : String(imported.value);
  return { ...record, path: [name] };
}

/** The path from a destructured value to one of the names it declares. */
function patternPath(pattern: AnyNode, local: string): string[] | undefined {
  if (pattern.type === "Identifier") return pattern.name === local ? [] : undefined;
  if (pattern.type !== "ObjectPattern") return undefined;
  for (const property of pattern.properties) {
    if (property.type !== "Property" || property.computed) continue;
    const rest = patternPath(property.value, local);
    const key = property.key.type === "Identifier" ? property.key.name : undefined;
    if (rest !== undefined && key !== undefined) return [key, ...rest];
  }
  return undefined;
}

type ModuleCall = Omit<ImportRecord, "local">;

const interops: Readonly<Record<string, Interop>> = {
  __toESM: "esbuild",
  __importStar: "star",
  _interopRequireWildcard: "star",
  __importDefault: "default",
  _interopRequireDefault: "default",
};

/** Recognises an initialiser that loads a module; anything else is an ordinary value. */
function moduleCall(node: AnyNode): ModuleCall | undefined {
  if (node.type === "AwaitExpression") {
    const call = moduleCall(node.argument);
    return call?.kind === "import" ? call : undefined;
  }
  if (node.type === "ImportExpression") return literalCall("import", node.source);
  if (node.type === "MemberExpression" && !node.computed && node.property.type === "Identifier") {
    const call = moduleCall(node.object);
    return call && { ...call, path: [...call.path, node.property.name] };
  }
  if (node.type === "SequenceExpression") return moduleCall(node.expressions.at(-1) as AnyNode);
  if (node.type !== "CallExpression") return undefined;
  const name = calleeName(node.callee);
  const [first, second] = node.arguments;
  if (name === undefined || first === undefined) return undefined;
  if (name === "__vite_ssr_import__" || name === "__vite_ssr_dynamic_import__") {
    return literalCall("import", first);
  }
  if (name === "require") return literalCall("require", first);
  const interop = interops[name];
  if (interop === undefined) return undefined;
  const call = moduleCall(first);
  if (call === undefined || call.path.length > 0) return undefined;
  return { ...call, interop: interop === "esbuild" && second ? "esbuildNode" : interop };
}

function calleeName(callee: AnyNode): string | undefined {
  if (callee.type === "Identifier") return callee.name;
  if (callee.type === "MemberExpression" && callee.property.type === "Identifier") {
    return interops[callee.property.name] === undefined ? undefined : callee.property.name;
  }
  return undefined;
}

function literalCall(kind: ModuleCall["kind"], source: AnyNode): ModuleCall | undefined {
  if (source.type !== "Literal" || typeof source.value !== "string") return undefined;
  return { kind, specifier: source.value, path: [], interop: "none" };
}

const require = createRequire(import.meta.url);

/** The reference of a function; undefined when no importable module exports it. */
export function findReference(
  target: object,
  located: LocatedFunction,
): MaybePromise<ReferenceRecord | undefined> {
  const path = filePath(located.url);
  if (path === undefined || isMainFile(path)) return undefined;
  const name = functionName(target);
  const sha256 = loadedHash(located.url, located.script.source) ?? null;
  const loaded = require.cache[path];
  if (loaded !== undefined) {
    const found = searchExports(loaded.exports, target);
    if (found !== undefined && staysExported(found, located)) {
      return { name, url: located.url, path: found, format: "cjs", sha256 };
    }
  }
  const { isModule, url, source } = located.script;
  const isImported = isModule || compiledFrom(url) !== undefined;
  const isOfVite = !isImported && source.includes("__vite_ssr_");
  const searched = isImported
    ? searchNamespace(target, located)
    : isOfVite
      ? staticExport(located)
      : undefined;
  return whenReady(searched, (found) =>
    found === undefined || !staysExported(found, located)
      ? undefined
      : { name, url: located.url, path: found, format: "esm" as const, sha256 },
  );
}

/**
 * False for a closure that merely sits in an exported table or variable at this moment: importing
 * the module elsewhere would not put it there. A closure held by an exported constant is fine.
 */
function staysExported(path: readonly string[], located: LocatedFunction): boolean {
  if (!located.around.some((node, at) => isFunction(node) && !isWrapper(located.around, at))) {
    return true;
  }
  if (located.script.source.includes("__vite_ssr_")) return true;
  if (path.length > 1) return false;
  const program = parseScript(located.script);
  const name = path[0];
  if (program === undefined || name === undefined || !located.script.isModule) return true;
  const kind = findBinding([program], name)?.kind;
  return kind !== "let" && kind !== "var";
}

/** True for a function that is called where it stands, at the top: tsx puts modules into one. */
function isWrapper(around: readonly AnyNode[], at: number): boolean {
  const [, statement, call] = around;
  const isCalled = call?.type === "CallExpression" && call.callee === around[at];
  return isCalled && statement?.type === "ExpressionStatement";
}

const mains = new Map<string, string>();

/** True for the program's main module: importing it elsewhere would run the program again. */
function isMainFile(path: string): boolean {
  const started = process.argv[1];
  if (started === undefined) return false;
  const main = mains.get(started) ?? findMain(started);
  mains.set(started, main);
  return path === main || resolvedPath(path) === main;
}

function findMain(started: string): string {
  try {
    // `node dist/main` leaves the extension to be guessed, as require does.
    return resolvedPath(require.resolve(started));
  } catch {
    // Started from a file this resolver cannot guess, such as main.ts without its extension.
    return resolvedPath(started);
  }
}

function resolvedPath(path: string): string {
  // Not a file, as in `node -e`: then it is nobody's main module either.
  return orElse(() => realpathSync(path), path);
}

/** Looks for a function among exports and one level below: class statics, tables of functions. */
function searchExports(exports: unknown, target: object): string[] | undefined {
  if (exports === target) return [];
  if (exports === null || (typeof exports !== "object" && typeof exports !== "function")) {
    return undefined;
  }
  const values = readable(exports, Object.keys(exports));
  for (const [name, value] of values) if (value === target) return [name];
  for (const [name, value] of values) {
    if (value === null || (typeof value !== "object" && typeof value !== "function")) continue;
    const hidden = new Set(["constructor", "prototype"]);
    const inner = Object.getOwnPropertyNames(value).filter((key) => !hidden.has(key));
    for (const key of inner) {
      if (Object.getOwnPropertyDescriptor(value, key)?.value === target) return [name, key];
    }
  }
  return undefined;
}

function readable(exports: object, names: readonly string[]): [string, unknown][] {
  const values: [string, unknown][] = [];
  for (const name of names) {
    try {
      values.push([name, Reflect.get(exports, name)]);
    } catch {
      // A binding that is not initialised yet cannot be the function at hand.
    }
  }
  return values;
}

const evaluating = Symbol("still evaluating");
/** By the URL of the module. */
const namespaces = new Map<string, object>();

/**
 * Imports the module that defines the function, which is in the module cache, so nothing runs
 * again. A module that is itself waiting for us at its top level never finishes: then syntax
 * decides.
 */
function searchNamespace(
  target: object,
  located: LocatedFunction,
): MaybePromise<readonly string[] | undefined> {
  const known = namespaces.get(located.url);
  return known === undefined ? searchImported(target, located) : searchExports(known, target);
}

async function searchImported(
  target: object,
  located: LocatedFunction,
): Promise<string[] | undefined> {
  const { url } = located;
  const imported = importing.get(url) ?? importAgain(url);
  importing.set(url, imported);
  const namespace = await imported;
  if (namespace === undefined) return undefined;
  return namespace === evaluating ? staticExport(located) : searchExports(namespace, target);
}

/** Under way; the closures that a module has made may be thousands, and all be packed at once. */
const importing = new Map<string, Promise<object | typeof evaluating | undefined>>();

async function importAgain(url: string): Promise<object | typeof evaluating | undefined> {
  let timer: NodeJS.Timeout | undefined;
  const waited = new Promise<typeof evaluating>((resolve) => {
    timer = setTimeout(() => resolve(evaluating), serializeLimits.namespaceWaitMs);
  });
  // A module that cannot be imported again is no reference; the function then goes by value.
  const namespace = await Promise.race([importUrl(url).catch(() => undefined), waited]);
  clearTimeout(timer);
  importing.delete(url);
  if (typeof namespace === "object") namespaces.set(url, namespace);
  return namespace;
}

/**
 * Under which name a script exports a function, by syntax alone: for modules that cannot be imported to
 * compare identities. Always by position, never by name: a closure may carry the name of an export it is
 * not. Looks for the function itself, and one level below: static members, tables of functions.
 */
export function staticExport({ script, start, text }: LocatedFunction): string[] | undefined {
  const program = parseScript(script);
  if (program === undefined) return undefined;
  const end = start + text.length;
  for (const [name, value] of exportedValues(program)) {
    if (value.start === start && value.end === end) return [name];
    for (const member of membersOf(value)) {
      const { key, value: held, computed } = member;
      if (computed || key.type !== "Identifier" || held?.end !== end) continue;
      // The text of a method begins with its name, after `static`.
      if (member.start <= start && start <= held.start) return [name, key.name];
    }
  }
  return undefined;
}

/** Members that another process can reach by their names: no accessors, none of instances. */
function membersOf(value: AnyNode) {
  if (value.type === "ObjectExpression") {
    return value.properties.filter(
      (member) => member.type === "Property" && member.kind === "init",
    ) as Extract<AnyNode, { type: "Property" }>[];
  }
  const members = isClass(value) ? value.body.body : [];
  return members.filter(
    (member) =>
      member.type !== "StaticBlock" &&
      member.static &&
      (member.type === "PropertyDefinition" || member.kind === "method"),
  ) as Extract<AnyNode, { type: "MethodDefinition" | "PropertyDefinition" }>[];
}

/** Exported names with the syntax of their values: functions, classes and constants only. */
function exportedValues(program: Program): Map<string, AnyNode> {
  const statements = topLevel(program);
  const locals = localValues(statements);
  const exports = new Map<string, AnyNode>();
  const add = (name: string, value: AnyNode | null | undefined) => {
    const known = value?.type === "Identifier" ? locals.get(value.name) : value;
    if (known) exports.set(name, known);
  };
  for (const statement of statements) {
    if (statement.type === "ExportDefaultDeclaration") add("default", statement.declaration);
    else if (statement.type === "ExportNamedDeclaration" && statement.declaration) {
      for (const [name] of localValues([statement.declaration])) add(name, locals.get(name));
    } else if (statement.type === "ExportNamedDeclaration" && !statement.source) {
      for (const { exported, local } of statement.specifiers) {
        const name = exported.type === "Identifier" ? exported.name : String(exported.value);
        if (local.type === "Identifier") add(name, locals.get(local.name));
      }
    } else if (statement.type === "ExpressionStatement") viteExport(statement.expression, add);
  }
  return exports;
}

/** `__vite_ssr_exportName__("name", () => value)` and the older defineProperty form. */
function viteExport(
  call: AnyNode,
  add: (name: string, value: AnyNode | null | undefined) => void,
): void {
  if (call.type !== "CallExpression") return;
  const isNew = call.callee.type === "Identifier" && call.callee.name === "__vite_ssr_exportName__";
  const [first, second, third] = call.arguments;
  const name = isNew ? first : second;
  if (name?.type !== "Literal" || typeof name.value !== "string") return;
  if (isNew) add(name.value, returned(second));
  else if (first?.type === "Identifier" && first.name === "__vite_ssr_exports__") {
    for (const property of third?.type === "ObjectExpression" ? third.properties : []) {
      if (property.type === "Property") add(name.value, returned(property.value));
    }
  }
}

/** What a getter function returns: `() => x`, or `() => { try { return x } catch {} }`. */
function returned(getter: AnyNode | undefined): AnyNode | undefined {
  if (getter === undefined || !isFunction(getter)) return undefined;
  if (getter.body.type !== "BlockStatement") return getter.body;
  const queue: AnyNode[] = [getter.body];
  for (let at = queue.shift(); at !== undefined; at = queue.shift()) {
    if (at.type === "ReturnStatement") return at.argument ?? undefined;
    if (!isFunction(at)) queue.push(...childrenOf(at));
  }
  return undefined;
}

/** Statements of a module, also where a tool wrapped them in functions and blocks. */
function topLevel(program: Program): AnyNode[] {
  const statements: AnyNode[] = [];
  const visit = (body: readonly AnyNode[], depth: number) => {
    for (const statement of body) {
      statements.push(statement);
      if (depth >= 3) continue;
      if (statement.type === "BlockStatement") visit(statement.body, depth + 1);
      const wrapped = statement.type === "ExpressionStatement" ? statement.expression : undefined;
      const inner = wrapped?.type === "CallExpression" ? wrapped.callee : wrapped;
      if (inner && isFunction(inner) && inner.body.type === "BlockStatement") {
        visit(inner.body.body, depth + 1);
      }
    }
  };
  visit(program.body, 0);
  return statements;
}

/** Names whose value is known for good: functions, classes, constants. */
function localValues(statements: readonly AnyNode[]): Map<string, AnyNode> {
  const values = new Map<string, AnyNode>();
  for (const wrapped of statements) {
    const inner =
      wrapped.type === "ExportNamedDeclaration" || wrapped.type === "ExportDefaultDeclaration"
        ? (wrapped.declaration as AnyNode | null)
        : wrapped;
    if (inner?.type === "VariableDeclaration" && inner.kind === "const") {
      for (const { id, init } of inner.declarations) {
        if (id.type === "Identifier" && init) values.set(id.name, init);
      }
    } else if (inner && (isFunction(inner) || isClass(inner)) && "id" in inner && inner.id) {
      values.set(inner.id.name, inner);
    }
  }
  return values;
}
