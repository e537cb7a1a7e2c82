// Parses functions and scripts with acorn, and resolves names to their declarations. All of JavaScript's
// hoisting rules are implemented here.
//
// The file has three parts: parsing (`parseFunctionText`, `parseScript`), queries on the tree (`childrenOf`,
// `enclosingNodes`, `findBinding`), and the `declare…` functions, which collect the names that a scope declares.

import { createRequire } from "node:module";
import { getOrInsert, orElse } from "@acme/runtime/values";
import type { AnyNode, Options, Program } from "acorn";
import { serializeLimits } from "../limits.js";
import { LruMap } from "../lru-map.js";

export type { AnyNode, Program } from "acorn";

export type FunctionNode = Extract<
  AnyNode,
  { type: "FunctionDeclaration" | "FunctionExpression" | "ArrowFunctionExpression" }
>;
export type ClassNode = Extract<AnyNode, { type: "ClassDeclaration" | "ClassExpression" }>;

/** A parsed function. Subtract `offset` from node positions to get positions in the function's source. */
export interface ParsedFunction {
  readonly node: FunctionNode | ClassNode;
  /** Where the text was written: on its own, as a method of an object, or as part of a class. */
  readonly place: "expression" | "method" | "getter" | "setter" | "member";
  /** The key of a method, undefined for the others. */
  readonly key: { readonly node: AnyNode; readonly computed: boolean } | undefined;
  /** The length of the wrapper text added before the source for parsing. */
  readonly offset: number;
}

const require = createRequire(import.meta.url);
let acornModule: typeof import("acorn") | undefined;

/** Loads the parser lazily, because executors that only receive functions never need it. */
function acorn(): typeof import("acorn") {
  acornModule ??= require("acorn") as typeof import("acorn");
  return acornModule;
}

export const lenientOptions: Options = {
  ecmaVersion: "latest",
  allowSuperOutsideMethod: true,
  allowHashBang: true,
  allowAwaitOutsideFunction: true,
  allowReturnOutsideFunction: true,
  checkPrivateFields: false,
};

const wrappers = [
  { before: "(", after: "\n)", place: "expression" },
  { before: "({", after: "\n})", place: "method" },
  { before: "(class extends Object{", after: "\n})", place: "member" },
] as const;

/** Parses the output of `Function.prototype.toString`. Returns undefined if it cannot be parsed. */
export function parseFunctionText(text: string): ParsedFunction | undefined {
  for (const wrapper of wrappers) {
    for (const sourceType of ["module", "script"] as const) {
      const program = tryParse(`${wrapper.before}${text}${wrapper.after}`, sourceType);
      const parsed = program && extractFunction(program, wrapper);
      if (parsed !== undefined) return parsed;
    }
  }
  return undefined;
}

function extractFunction(
  program: Program,
  { before, place }: (typeof wrappers)[number],
): ParsedFunction | undefined {
  const statement = program.body[0];
  if (program.body.length !== 1 || statement?.type !== "ExpressionStatement") return undefined;
  const expression = statement.expression as AnyNode;
  const offset = before.length;
  if (place === "expression") {
    if (!isFunction(expression) && !isClass(expression)) return undefined;
    return { node: expression, place, key: undefined, offset };
  }
  const member = soleMethod(expression);
  if (member === undefined) return undefined;
  const key = { node: member.key as AnyNode, computed: member.computed };
  const memberPlace = member.kind === "get" ? "getter" : member.kind === "set" ? "setter" : place;
  return { node: member.value, place: memberPlace, key, offset };
}

function soleMethod(
  expression: AnyNode,
): { key: unknown; computed: boolean; kind: string; value: FunctionNode } | undefined {
  const list: readonly AnyNode[] =
    expression.type === "ObjectExpression"
      ? expression.properties
      : expression.type === "ClassExpression"
        ? expression.body.body
        : [];
  const [member] = list;
  if (list.length !== 1 || member === undefined) return undefined;
  if (member.type !== "Property" && member.type !== "MethodDefinition") return undefined;
  const value = member.value as AnyNode;
  if (!isFunction(value)) return undefined;
  return { key: member.key, computed: member.computed, kind: member.kind, value };
}

const programs = new LruMap<string, Program | undefined>(serializeLimits.parsedScripts);

/** A whole script, uniquely identified by `id`. */
export interface ScriptText {
  readonly id: string;
  readonly source: string;
  readonly isModule: boolean;
}

/** Returns a script's cached syntax tree, or undefined if acorn cannot parse it. */
export function parseScript(script: ScriptText): Program | undefined {
  if (programs.has(script.id)) return programs.get(script.id);
  const program =
    tryParse(script.source, script.isModule ? "module" : "script") ??
    tryParse(script.source, "module");
  programs.set(script.id, program);
  return program;
}

function tryParse(text: string, sourceType: "module" | "script"): Program | undefined {
  const { parse } = acorn();
  return orElse(() => parse(text, { ...lenientOptions, sourceType }), undefined);
}

export function isFunction(node: AnyNode): node is FunctionNode {
  return (
    node.type === "FunctionDeclaration" ||
    node.type === "FunctionExpression" ||
    node.type === "ArrowFunctionExpression"
  );
}

export function isClass(node: AnyNode): node is ClassNode {
  return node.type === "ClassDeclaration" || node.type === "ClassExpression";
}

/** The nodes directly below a node. */
export function childrenOf(node: AnyNode): AnyNode[] {
  const children: AnyNode[] = [];
  for (const value of Object.values(node)) {
    if (Array.isArray(value)) {
      for (const item of value) if (isNode(item)) children.push(item);
    } else if (isNode(value)) children.push(value);
  }
  return children;
}

function isNode(value: unknown): value is AnyNode {
  return (
    typeof value === "object" && value !== null && typeof Reflect.get(value, "type") === "string"
  );
}

/** The nodes around a place in a script, outermost first. */
export function enclosingNodes(program: Program, offset: number): AnyNode[] {
  const path: AnyNode[] = [program];
  for (let node: AnyNode | undefined = program; node !== undefined; ) {
    node = childrenOf(node).find((child) => child.start <= offset && offset < child.end);
    if (node !== undefined) path.push(node);
  }
  return path;
}

/** The declaration a name refers to at the innermost of these nodes. */
export function findBinding(ancestors: readonly AnyNode[], name: string): Declaration | undefined {
  for (let index = ancestors.length - 1; index >= 0; index--) {
    const node = ancestors[index] as AnyNode;
    const declaration = declarationsOf(node, isStrictAt(ancestors.slice(0, index + 1))).get(name);
    if (declaration !== undefined) return declaration;
  }
  return undefined;
}

/** Whether code inside these nodes is strict, because of a module, a class or a "use strict" directive. */
export function isStrictAt(ancestors: readonly AnyNode[]): boolean {
  return ancestors.some((node) => {
    if (isClass(node)) return true;
    if (node.type === "Program") return node.sourceType === "module" || hasUseStrict(node.body);
    return isFunction(node) && node.body.type === "BlockStatement" && hasUseStrict(node.body.body);
  });
}

/** Returns the target of an assignment or update expression. */
export function assignmentTarget(node: AnyNode): AnyNode | undefined {
  if (node.type === "AssignmentExpression") return node.left;
  return node.type === "UpdateExpression" ? node.argument : undefined;
}

/** Returns the names that a pattern binds. */
export function boundNames(pattern: AnyNode): readonly string[] {
  const names: Declarations = new Map();
  declarePattern(pattern, { kind: "var", node: pattern }, names);
  return [...names.keys()];
}

const declarationsCache = new WeakMap<AnyNode, Declarations>();

function declarationsOf(node: AnyNode, strict: boolean): Declarations {
  return getOrInsert(declarationsCache, node, () => {
    const names = new Map<string, Declaration>();
    declare(node, strict, names);
    return names;
  });
}

function declare(node: AnyNode, strict: boolean, names: Declarations): void {
  if (isFunction(node)) {
    if (node.type === "FunctionExpression" && node.id) {
      names.set(node.id.name, { kind: "function", node });
    }
    for (const parameter of node.params) {
      declarePattern(parameter, { kind: "parameter", node: parameter }, names);
    }
    if (node.body.type === "BlockStatement") declareHoisted(node.body.body, strict, names);
  } else if (isClass(node)) {
    if (node.id) names.set(node.id.name, { kind: "class", node });
  } else if (node.type === "Program") {
    declareHoisted(node.body, strict, names);
    declareBlock(node.body, names);
  } else if (node.type === "BlockStatement" || node.type === "StaticBlock") {
    if (node.type === "StaticBlock") declareHoisted(node.body, true, names);
    declareBlock(node.body, names);
  } else if (node.type === "SwitchStatement") {
    for (const branch of node.cases) declareBlock(branch.consequent, names);
  } else if (node.type === "CatchClause") {
    declarePattern(node.param ?? null, { kind: "catch", node }, names);
  } else if (node.type === "ForStatement" && node.init) declareBlock([node.init], names);
  else if (node.type === "ForInStatement" || node.type === "ForOfStatement") {
    declareBlock([node.left], names);
  }
}

type DeclarationKind =
  "import" | "const" | "let" | "var" | "function" | "class" | "parameter" | "catch";

/** One declared name. */
export interface Declaration {
  readonly kind: DeclarationKind;
  /** The declarator, import specifier, function, class or pattern that declares it. */
  readonly node: AnyNode;
  /** For imports: the whole import declaration. */
  readonly statement?: AnyNode | undefined;
}

export type Declarations = Map<string, Declaration>;

/** Names declared by the statements of a block: let, const, class, and functions. */
export function declareBlock(body: readonly AnyNode[], declarations: Declarations): void {
  for (const statement of body) declareLexical(unwrapExport(statement), declarations);
}

function declareLexical(statement: AnyNode, declarations: Declarations): void {
  if (statement.type === "VariableDeclaration" && statement.kind !== "var") {
    const kind = statement.kind === "const" ? "const" : "let";
    for (const node of statement.declarations) {
      declarePattern(node.id, { kind, node }, declarations);
    }
  } else if (isClass(statement) && statement.id) {
    declarations.set(statement.id.name, { kind: "class", node: statement });
  } else if (isFunction(statement) && "id" in statement && statement.id) {
    declarations.set(statement.id.name, { kind: "function", node: statement });
  } else if (statement.type === "LabeledStatement") declareLexical(statement.body, declarations);
  else if (statement.type === "ImportDeclaration") {
    for (const node of statement.specifiers) {
      declarations.set(node.local.name, { kind: "import", node, statement });
    }
  }
}

function unwrapExport(statement: AnyNode): AnyNode {
  if (
    statement.type === "ExportNamedDeclaration" ||
    statement.type === "ExportDefaultDeclaration"
  ) {
    return (statement.declaration as AnyNode | null) ?? statement;
  }
  return statement;
}

/**
 * Names hoisted to the function around: every `var`, and in sloppy code the functions declared in
 * nested blocks (which old code relies on).
 */
export function declareHoisted(
  body: readonly AnyNode[],
  strict: boolean,
  declarations: Declarations,
): void {
  for (const statement of body) hoist(unwrapExport(statement), strict, declarations, false);
}

function hoist(node: AnyNode, strict: boolean, declarations: Declarations, nested: boolean): void {
  if (node.type === "VariableDeclaration") {
    if (node.kind === "var") {
      for (const declarator of node.declarations) {
        declarePattern(declarator.id, { kind: "var", node: declarator }, declarations);
      }
    }
    return;
  }
  if (isFunction(node)) {
    const isPlainFunction = node.type === "FunctionDeclaration" && !node.async && !node.generator;
    if (nested && !strict && isPlainFunction && node.id && !declarations.has(node.id.name)) {
      declarations.set(node.id.name, { kind: "function", node });
    }
    return;
  }
  if (isClass(node) || isExpression(node)) return;
  for (const child of childrenOf(node)) hoist(child, strict, declarations, true);
}

function isExpression(node: AnyNode): boolean {
  return node.type.endsWith("Expression") || node.type.endsWith("Literal");
}

/** Names bound by a pattern. */
export function declarePattern(
  pattern: AnyNode | null,
  declaration: Declaration,
  declarations: Declarations,
): void {
  switch (pattern?.type) {
    case "Identifier":
      declarations.set(pattern.name, declaration);
      return;
    case "ObjectPattern":
      for (const property of pattern.properties) {
        const target = property.type === "RestElement" ? property.argument : property.value;
        declarePattern(target, declaration, declarations);
      }
      return;
    case "ArrayPattern":
      for (const element of pattern.elements) declarePattern(element, declaration, declarations);
      return;
    case "AssignmentPattern":
      declarePattern(pattern.left, declaration, declarations);
      return;
    case "RestElement":
      declarePattern(pattern.argument, declaration, declarations);
      return;
    default:
  }
}

/** True when a function body or program begins with the directive "use strict". */
export function hasUseStrict(body: readonly AnyNode[]): boolean {
  for (const statement of body) {
    if (statement.type !== "ExpressionStatement" || !("directive" in statement)) return false;
    if (statement.directive === "use strict") return true;
  }
  return false;
}
