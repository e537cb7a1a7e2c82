// Decides how to send each free variable of a function: as an import, as its current value, or not at all
// (for standard globals). Any other variable causes an error. A variable that functions assign is sent in a
// small holder object, so that the functions still share it in the receiving process.
//
// The entry point is `resolveCaptures`. The second half of the file identifies shared variables (`sharedHolder`),
// and finds the names that a script assigns (`assignedAnywhere`, `assignedByFunctions`).
import { getOrInsert } from "@acme/runtime/values";
import { globalNames, moduleNames } from "../inspect/builtins.js";
import { type FunctionScope, valueIn } from "../inspect/inspector.js";
import {
  isPlatformCode,
  type ReachedFunction,
  unsendableError,
} from "../inspect/located-function.js";
import {
  type AnyNode,
  assignmentTarget,
  boundNames,
  childrenOf,
  type Declaration,
  findBinding,
  isFunction,
} from "../inspect/syntax.js";
import type { FunctionShipError } from "../ship-error.js";
import { type ImportRecord, shippedNames } from "../values/document.js";
import type { FreeVariables } from "./free-variables.js";
import { importRecord } from "./imports.js";
import {
  assertUnchanged,
  isTooLarge,
  recreationInitializer,
  setUpStatements,
} from "./recreated-constants.js";

/** A captured variable and its current value. */
export interface CapturedValue {
  readonly name: string;
  readonly value: unknown;
  /** The name to use in messages, if it differs from `name`. */
  readonly label?: string | undefined;
  /** Set if functions assign the variable, so that it must stay shared between them. */
  readonly shared?: SharedVariable | undefined;
}

/** The resolved free variables of a function. */
export interface Captures {
  readonly imports: ImportRecord[];
  readonly values: CapturedValue[];
  /** Constants that the receiver recreates from their initialisers. */
  readonly recreated: {
    readonly name: string;
    readonly initialiser: AnyNode;
    readonly statements: readonly AnyNode[];
  }[];
  /** Names the loader of the other process must provide, such as `require`. */
  readonly provided: string[];
}

const viteNames: ReadonlySet<string> = new Set([
  "__vite_ssr_import_meta__",
  "__vite_ssr_dynamic_import__",
]);

interface CaptureQuery extends ReachedFunction {
  readonly free: FreeVariables;
  readonly captures: Captures;
}

/** The imports of functions that were rebuilt from source, in which they look like variables. */
export const receivedImports = new WeakMap<object, readonly ImportRecord[]>();

/** Resolves every free name. */
export function resolveCaptures(
  reached: ReachedFunction,
  free: FreeVariables,
  fn?: object,
): Captures {
  const imports = (fn && receivedImports.get(fn)) ?? [];
  const captures: Captures = { imports: [...imports], values: [], recreated: [], provided: [] };
  for (const name of free.names) {
    if (!imports.some(({ local }) => local === name))
      resolveName(name, { ...reached, free, captures });
  }
  return captures;
}

function resolveName(name: string, query: CaptureQuery): void {
  const { located, captures } = query;
  const binding = findBinding(located.around, name);
  // `exports` is captured: compilers read exported variables through it.
  const isModuleScope = binding === undefined || isViteParameter(binding, located.around);
  const isProvided = isModuleScope && moduleNames.has(name) && name !== "exports";
  if (viteNames.has(name) || (isProvided && !located.script.isModule)) {
    captures.provided.push(name);
    return;
  }
  const record = binding && importRecord(name, binding, located.url);
  if (record !== undefined) {
    captures.imports.push(record);
    return;
  }
  const variables = findScopeVariables(name, query);
  if (variables === undefined) resolveUnscoped(name, query);
  else captureValue(name, binding, variables, query);
}

/** True for a parameter of the function that vite puts around a module. */
function isViteParameter({ kind, node }: Declaration, ancestors: readonly AnyNode[]): boolean {
  const wrapper = ancestors.find(isFunction);
  if (kind !== "parameter" || !wrapper?.params.includes(node as never)) return false;
  return wrapper.params.some(
    (parameter) => parameter.type === "Identifier" && parameter.name === "__vite_ssr_import__",
  );
}

/** Returns the innermost scope that holds a name. The global object counts only in interactive programs. */
function findScopeVariables(
  name: string,
  { located }: CaptureQuery,
): Record<string, unknown> | undefined {
  const innermost = located.scopes.find(
    ({ kind, variables }) => !kind.startsWith("Global") && Object.hasOwn(variables, name),
  );
  if (innermost !== undefined) return innermost.variables;
  if (!isInteractive(located.url) || globalNames.has(name)) return undefined;
  return Object.hasOwn(globalThis, name) ? (globalThis as Record<string, unknown>) : undefined;
}

// In the REPL and under `node -e`, the user's declarations become properties of the global object.
function isInteractive(url: string): boolean {
  return /^(REPL\d*|\[eval\d*\]|\[stdin\]|evalmachine)/.test(url);
}

/** Handles a name that none of the function's scopes holds. Throws unless the receiver can do without its value. */
function resolveUnscoped(name: string, query: CaptureQuery): void {
  if (globalNames.has(name)) return;
  if (moduleNames.has(name) && !query.located.script.isModule) {
    query.captures.provided.push(name);
    return;
  }
  if (isProgramGlobal(name) && !setUpGlobals.has(name)) {
    throw unsendableError(
      query,
      "USER_GLOBAL",
      `it uses the global variable '${name}', which this program defined on globalThis`,
      `workers do not have it: pass '${name}' as an argument, or import it from a module`,
    );
  }
  if (name in globalThis || query.free.typeofOnly.has(name)) return;
  throw unsendableError(
    query,
    "UNRESOLVED",
    `it uses the variable '${name}', which has no value here: undeclared or optimised away`,
    `declare or import '${name}' in the module of the function`,
  );
}

/** The program's globals that the set-up of a map defines on workers. */
export const setUpGlobals = new Set<string>();

/** Whether this program defined the global, in which case other processes lack it. */
export const isProgramGlobal = (name: string): boolean =>
  name in globalThis && !globalNames.has(name) && !isNewerGlobal(name);

// A newer Node version may have built-in classes and functions that are missing from our list.
function isNewerGlobal(name: string): boolean {
  const value: unknown = Object.getOwnPropertyDescriptor(globalThis, name)?.value;
  return typeof value === "function" && value.name === name && isPlatformCode(value);
}

function captureValue(
  name: string,
  binding: Declaration | undefined,
  variables: Record<string, unknown>,
  query: CaptureQuery,
): void {
  const { located, captures, free } = query;
  const isConstant = isConstantIn(located.around[0], name, binding);
  let value: unknown;
  try {
    value = variables[name];
  } catch {
    throw uninitializedError(name, query);
  }
  if (value === undefined && mustHaveValue(binding, isConstant)) {
    throw uninitializedError(name, query);
  }
  const initialiser = isConstant ? recreationInitializer(value, binding) : undefined;
  if (initialiser !== undefined) {
    const statements = isTooLarge(value) ? setUpStatements(name, initialiser, query) : [];
    assertUnchanged(name, initialiser, query);
    captures.recreated.push({ name, initialiser, statements });
    return;
  }
  const isModule =
    binding === undefined ? name === "exports" : name.startsWith("__vite_ssr_import_");
  const usedMembers = isModule ? free.members.get(name) : undefined;
  const shared = sharedVariable(name, value, binding, { variables, located });
  captures.values.push({ name, value: pickUsedExports(value, usedMembers), shared });
}

// Bundlers turn constants into `var`, so a variable that is never reassigned also counts as constant.
function isConstantIn(
  program: AnyNode | undefined,
  name: string,
  binding: Declaration | undefined,
): boolean {
  if (binding?.kind === "const") return true;
  const isVariable = binding?.kind === "var" || binding?.kind === "let";
  return isVariable && program !== undefined && !assignedAnywhere(program).has(name);
}

// Whether a declaration must have produced a value. Older engines show an uninitialised variable as
// undefined.
function mustHaveValue(binding: Declaration | undefined, isConstant: boolean): boolean {
  if (binding?.kind === "class") return true;
  if (binding === undefined || binding.kind === "var" || !isConstant) return false;
  if (binding.node.type !== "VariableDeclarator") return false;
  const { id, init } = binding.node;
  if (id.type !== "Identifier" || !init) return false;
  return /^(Arrow)?Function|^(Class|Object|Array|New|Template)|^Literal$/.test(init.type);
}

function uninitializedError(name: string, query: CaptureQuery): FunctionShipError {
  return unsendableError(
    query,
    "NOT_INITIALISED",
    `it uses '${name}', which is not initialised yet at this point of the program`,
    `send the function after the declaration of '${name}' has run`,
  );
}

/** Keeps only the exports that are used. Others may be large or hold live resources. */
function pickUsedExports(value: unknown, members: ReadonlySet<string> | undefined): unknown {
  if (members === undefined || typeof value !== "object" || value === null) return value;
  const usedKeys = [...members].filter((key) => Object.hasOwn(value, key));
  return Object.fromEntries(usedKeys.map((key) => [key, Reflect.get(value, key)]));
}

/** One function's use of a variable that it may share with other functions. */
interface SharedVariable {
  readonly script: string;
  readonly name: string;
  /** Offset of the declaration. */
  readonly declared: number;
  /** Whether the variable is at module level, and so has only one instance. */
  readonly single: boolean;
  /** Offset of the function. */
  readonly user: number;
  /** The scope that holds the variable, and those around it. */
  readonly scopes: readonly FunctionScope[];
}

const assignableKinds: ReadonlySet<string> = new Set(["let", "var", "parameter", "catch"]);

function sharedVariable(
  name: string,
  value: unknown,
  binding: Declaration | undefined,
  { variables, located }: Pick<FunctionScope, "variables"> & Pick<ReachedFunction, "located">,
): SharedVariable | undefined {
  const { script, around, scopes, start: user, url } = located;
  if (binding === undefined) {
    // Each REPL line is a separate script, so assume that another line may assign the variable.
    if (typeof value === "function" || !isInteractive(url)) return undefined;
    return { script: "prompt", name, declared: 0, single: true, user, scopes: [] };
  }
  const [program] = around;
  if (program === undefined || !assignableKinds.has(binding.kind)) return undefined;
  if (!assignedByFunctions(program).has(name)) return undefined;
  return {
    script: script.id,
    name,
    declared: binding.node.start,
    single: findBinding([program], name) === binding,
    user,
    scopes: scopes.slice(scopes.findIndex((scope) => scope.variables === variables)),
  };
}

/** The object (`held`) that carries one shared variable, and the offsets of the functions that use it. */
interface Holder {
  readonly variable: SharedVariable;
  readonly users: Set<number>;
  readonly held: object;
}

const holders = new WeakMap<object, Map<string, Holder[]>>();

/**
 * Returns the holder object for a variable. Functions that are serialized together and share it get the
 * same holder.
 */
export function sharedHolder(document: object, variable: SharedVariable, value: unknown): object {
  const { script, declared, name, user } = variable;
  const holdersByKey = getOrInsert(holders, document, () => new Map<string, Holder[]>());
  const key = `${script} ${declared} ${name}`;
  const candidates = getOrInsert(holdersByKey, key, () => []);
  let holder = candidates.find((each) => isSameVariable(each, variable));
  if (holder === undefined) {
    holder = { variable, users: new Set(), held: { [shippedNames.held]: value } };
    candidates.push(holder);
  }
  holder.users.add(user);
  return holder.held;
}

// V8 does not expose the identity of a scope, so this is a heuristic. Closures from one invocation see the
// same values in every scope. Two closures with the same source, such as two counters, come from separate
// invocations.
function isSameVariable({ variable, users }: Holder, { single, user, scopes }: SharedVariable) {
  if (single) return true;
  if (users.has(user) || scopes.length !== variable.scopes.length) return false;
  return scopes.every((scope, at) => isSameScope(scope, variable.scopes[at] as FunctionScope));
}

function isSameScope(a: FunctionScope, b: FunctionScope): boolean {
  if (a.kind !== b.kind) return false;
  if (/^(Global|Script|Module)/.test(a.kind)) return true;
  const names = Object.keys(a.variables);
  if (names.length !== Object.keys(b.variables).length) return false;
  return names.every((name) => Object.is(valueIn(a, name), valueIn(b, name)));
}

/** Names of variables that code of a script assigns after they are declared. */
interface AssignedNames {
  readonly anywhere: Set<string>;
  /** Names assigned by a function that does not declare them. */
  readonly byFunctions: Set<string>;
}

const assignedNames = new WeakMap<AnyNode, AssignedNames>();

function assignedIn(program: AnyNode): AssignedNames {
  return getOrInsert(assignedNames, program, () => {
    const names = { anywhere: new Set<string>(), byFunctions: new Set<string>() };
    collectAssigned(program, [], names);
    return names;
  });
}

/** Names that any code of a script assigns after they are declared. */
export const assignedAnywhere = (program: AnyNode): ReadonlySet<string> =>
  assignedIn(program).anywhere;

/** Returns the variables of a script that are assigned inside a function but declared outside that function. */
export const assignedByFunctions = (program: AnyNode): ReadonlySet<string> =>
  assignedIn(program).byFunctions;

/** Collects the names assigned within `node`. `enclosing` lists its ancestors, starting at the innermost function. */
function collectAssigned(
  node: AnyNode,
  enclosing: readonly AnyNode[],
  assigned: AssignedNames,
): void {
  const startsFunction = isFunction(node);
  if (startsFunction && isSetter(node)) return;
  const innerAncestors = startsFunction
    ? [node]
    : enclosing.length > 0
      ? [...enclosing, node]
      : enclosing;
  const target = assignmentTarget(node) ?? loopTarget(node);
  for (const name of target === undefined ? [] : boundNames(target)) {
    assigned.anywhere.add(name);
    if (innerAncestors.length > 0 && findBinding(innerAncestors, name) === undefined)
      assigned.byFunctions.add(name);
  }
  for (const child of childrenOf(node)) collectAssigned(child, innerAncestors, assigned);
}

function loopTarget(node: AnyNode): AnyNode | undefined {
  if (node.type !== "ForInStatement" && node.type !== "ForOfStatement") return undefined;
  return node.left.type === "VariableDeclaration" ? undefined : node.left;
}

/** Whether a function is the setter that the loader generates for functions rebuilt from source. */
const isSetter = ({ params: [first] }: { params: readonly AnyNode[] }): boolean =>
  first?.type === "Identifier" && first.name === shippedNames.setter;
