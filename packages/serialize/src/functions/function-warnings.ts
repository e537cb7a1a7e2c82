// Warns about functions that can be serialized but may behave differently on a worker: they mutate captured
// variables, read user-defined globals, or use module state that has changed since loading. Changes are
// detected against literal initialisers such as `let rate = 1`; computed values are assumed unchanged.
//
// `sourceWarnings` checks a function that is sent by value. `moduleWarnings` is the check of module state, which
// also applies to functions sent by reference.

import { readFileSync } from "node:fs";
import { isPlainObject, orElse } from "@acme/runtime/values";
import { type FunctionScope, inspectFunction, valueIn } from "../inspect/inspector.js";
import type { LocatedFunction } from "../inspect/located-function.js";
import {
  type AnyNode,
  assignmentTarget,
  childrenOf,
  type Declaration,
  findBinding,
  isClass,
  isFunction,
  type Program,
  parseFunctionText,
  parseScript,
} from "../inspect/syntax.js";
import { filePath } from "../modules/specifiers.js";
import type { FunctionWarning } from "../ship-error.js";
import type { ImportRecord } from "../values/document.js";
import { assignedByFunctions, isProgramGlobal } from "./captures.js";
import type { ContentChange } from "./content-changes.js";
import { freeVariables } from "./free-variables.js";
import { importRecord } from "./imports.js";
import type { SourceCode } from "./source-code.js";

/** Creates a warning that includes the function's location. */
export const createWarning = (
  code: FunctionWarning["code"],
  { location }: LocatedFunction,
  text: string,
): FunctionWarning => ({ code, message: `the function at ${location} ${text}`, location });

/** Returns the warnings for a function sent by value. */
export function sourceWarnings(located: LocatedFunction, code: SourceCode): FunctionWarning[] {
  const { free, captures } = code;
  const warnings = moduleWarnings(located, false);
  const add = (kind: FunctionWarning["code"], text: string) =>
    warnings.push(createWarning(kind, located, text));
  for (const name of free.assignedNames) {
    const what = `assigns the captured variable '${name}': every worker changes its own copy`;
    add("ASSIGNS_CAPTURE", what);
  }
  const { changed } = free;
  for (const { name, value } of captures.values) {
    const changes = free.assignedNames.has(name) ? undefined : changed.get(name);
    const kind = changes && changedKind(value, changes);
    if (kind === undefined) continue;
    const what = `changes the captured ${kind} '${name}', of which every worker has its own copy`;
    add("ASSIGNS_CAPTURE", `${what}: return what it computes instead`);
  }
  for (const name of missingGlobals(code)) {
    const what = `reads globalThis.${name}, which this program has defined`;
    add("USER_GLOBAL", `${what}: it is undefined on workers`);
  }
  for (const { name } of captures.recreated) {
    const what = `uses the constant '${name}', which is made again on each worker by its initialiser`;
    add("RECREATED_CONST", what);
  }
  return warnings;
}

/** Names the mutated value's type for a message. Undefined unless it is a collection or plain object. */
function changedKind(value: unknown, changes: readonly ContentChange[]): string | undefined {
  const isMutation = changes.some(({ path, method }) => {
    const target = path.reduce((from, key) => Object(from)[key] as unknown, value);
    // A computed key is known only at run time, so assume that the mutation is real.
    if (path.includes("")) return true;
    return method === undefined
      ? isContainer(target)
      : isCollection(target) && method in (target as object);
  });
  if (!isMutation || !isContainer(value)) return undefined;
  if (Array.isArray(value) || ArrayBuffer.isView(value)) return "array";
  return value instanceof Map ? "Map" : value instanceof Set ? "Set" : "object";
}

const isCollection = (value: unknown): boolean =>
  Array.isArray(value) || ArrayBuffer.isView(value) || value instanceof Map || value instanceof Set;

const isContainer = (value: unknown): boolean => isCollection(value) || isPlainObject(value);

/** Lists the user-defined globals that a function reads, except any it assigns, as in `globalThis.cache ??= …`. */
function missingGlobals({ free: { members }, record }: SourceCode): string[] {
  const readNames = ["globalThis", "global"].flatMap((name) => [...(members.get(name) ?? [])]);
  return readNames.filter((name) => {
    const assignmentPattern = new RegExp(
      `\\.${name.replaceAll("$", "\\$")}\\s*(\\?\\?|\\|\\||&&)?=(?!=)`,
    );
    return isProgramGlobal(name) && !assignmentPattern.test(record.text);
  });
}

/**
 * Warns about module variables that the program has changed, but that workers will import with their
 * initial values. Follows the functions that this function calls by name.
 *
 * @param isImported - whether the function is sent by reference, and so carries no variables
 */
export function moduleWarnings(located: LocatedFunction, isImported: boolean): FunctionWarning[] {
  const { url, around, scopes } = located;
  if (isImported && isInstalled(url)) return [];
  const [program] = around;
  const root = parseFunctionText(located.text)?.node;
  if (program?.type !== "Program" || root === undefined) return [];
  const search = new ChangeSearch();
  search.visit({ program, url, scopes, isImported }, root);
  return search.changed().map((name) => {
    const what = `uses '${name}', which this program has changed since its module was loaded`;
    const advice =
      "workers import the module afresh and see its initial value; pass it as an argument";
    return createWarning("CHANGED_MODULE", located, `${what}: ${advice}`);
  });
}

const acmePackagesUrl = new URL("../../../", import.meta.url).href;

/** Installed packages manage their own state and are skipped. This includes acme, whose functions every map sends. */
export const isInstalled = (url: string): boolean =>
  url.includes("/node_modules/") ||
  (url.startsWith(acmePackagesUrl) && url.includes("/dist/bundle/"));

/** A module's syntax tree and run-time scopes. */
interface ModuleView {
  readonly program: Program;
  readonly url: string;
  readonly scopes: readonly FunctionScope[];
  /** Whether workers import the module, in which case its variables are not sent. */
  readonly isImported: boolean;
}

/** A module variable that the function uses. */
interface VariableUse {
  readonly program: Program;
  readonly name: string;
  readonly value: unknown;
  /** The properties used, or undefined if the whole value is used. */
  fields: ReadonlySet<string> | undefined;
}

type FunctionOrClassNode = Parameters<typeof freeVariables>[0];

/** Collects the variables of imported modules that a function and its callees use. Call `visit`, then `changed`. */
class ChangeSearch {
  readonly #uses = new Map<string, VariableUse>();
  readonly #written = new Set<string>();
  readonly #visited = new Set<FunctionOrClassNode>();

  visit(module: ModuleView, node: FunctionOrClassNode): void {
    if (this.#visited.has(node)) return;
    this.#visited.add(node);
    const { names, assignedNames, changed, members } = freeVariables(node, true);
    for (const name of names) {
      const binding = findBinding([module.program], name);
      if (binding === undefined) continue;
      const record = importRecord(name, binding, module.url);
      const declaringScope = module.scopes.find(({ variables }) => Object.hasOwn(variables, name));
      const value = declaringScope && valueIn(declaringScope, name);
      const origin = record === undefined ? { ...module, name } : declaringModule(record);
      if (origin === undefined) continue;
      const functionNode = boundFunctionNode(findBinding([origin.program], origin.name));
      if (functionNode !== undefined) {
        const isImportedFunction = record !== undefined && typeof value === "function";
        const scopes = isImportedFunction ? inspectFunction(value).scopes : module.scopes;
        this.visit({ ...origin, scopes }, functionNode);
      } else if (origin.isImported) {
        const key = `${origin.url} ${origin.name}`;
        if (assignedNames.has(name) || changed.has(name)) this.#written.add(key);
        this.#recordUse(key, { ...origin, value, fields: members.get(name) });
      }
    }
  }

  #recordUse(key: string, use: VariableUse): void {
    const existing = this.#uses.get(key);
    if (existing === undefined) this.#uses.set(key, use);
    else if (existing.fields !== undefined) {
      existing.fields = use.fields && new Set([...existing.fields, ...use.fields]);
    }
  }

  /** Lists the changed variables. Variables that the functions write themselves count as per-worker caches. */
  changed(): string[] {
    const uses = [...this.#uses].filter(([key, use]) => !this.#written.has(key) && isChanged(use));
    return uses.map(([, { name }]) => name);
  }
}

/** Whether a function assigns a module's variable, in that module or in the one from which it is imported. */
export function isReassigned(
  name: string,
  { url, around }: Pick<LocatedFunction, "url" | "around">,
): boolean {
  const [program] = around;
  const binding = findBinding(around, name);
  if (program?.type !== "Program" || binding === undefined) return false;
  const record = importRecord(name, binding, url);
  const origin = record === undefined ? { program, name } : declaringModule(record);
  return origin !== undefined && assignedByFunctions(origin.program).has(origin.name);
}

/** Returns the module that declares an imported name, if it is one of the user's files. */
function declaringModule({ specifier, path: [name, ...restOfPath] }: ImportRecord) {
  const path = filePath(specifier);
  if (path === undefined || name === undefined || restOfPath.length > 0) return undefined;
  if (isInstalled(specifier)) return undefined;
  const program = parseModuleFile(path);
  return program && { program, name, url: specifier, isImported: true };
}

function parseModuleFile(path: string): Program | undefined {
  return orElse(
    () => parseScript({ id: path, isModule: true, source: readFileSync(path, "utf8") }),
    undefined,
  );
}

function boundFunctionNode(binding: Declaration | undefined) {
  const node = binding?.node;
  const initializer = node?.type === "VariableDeclarator" ? node.init : node;
  return initializer && (isFunction(initializer) || isClass(initializer)) ? initializer : undefined;
}

function isChanged({ program, name, value, fields }: VariableUse): boolean {
  const node = findBinding([program], name)?.node;
  if (node?.type !== "VariableDeclarator" || node.id.type !== "Identifier") return false;
  if (isSetWhileLoading(program, name)) return false;
  if (node.init) return differsFromLiteral(node.init, value, fields);
  return value !== undefined && assignedByFunctions(program).has(name);
}

/** Whether a value differs from its literal initialiser. False for any other kind of initialiser. */
function differsFromLiteral(node: AnyNode, value: unknown, fields?: ReadonlySet<string>): boolean {
  if (node.type === "Literal") return !("regex" in node) && node.value !== value;
  if (node.type !== "ObjectExpression" || typeof value !== "object" || value === null) return false;
  return node.properties.some((property) => {
    if (property.type !== "Property" || property.computed || property.kind !== "init") return false;
    const { key } = property;
    const name =
      key.type === "Identifier" ? key.name : key.type === "Literal" ? `${key.value}` : "";
    if (fields?.has(name) === false) return false;
    const descriptor = Object.getOwnPropertyDescriptor(value, name);
    return (
      descriptor === undefined ||
      ("value" in descriptor && differsFromLiteral(property.value, descriptor.value))
    );
  });
}

/** True when the module itself changes the variable, or what it holds, while it is loaded. */
function isSetWhileLoading(node: AnyNode, name: string): boolean {
  if (isFunction(node)) return false;
  let target = assignmentTarget(node);
  while (target?.type === "MemberExpression") target = target.object;
  if (target?.type === "Identifier" && target.name === name) return true;
  return childrenOf(node).some((child) => isSetWhileLoading(child, name));
}
