// To decide whether an edit matters, acme compares "outlines" of a module: its top-level parts, and the names that each
// uses (see `code-outline.ts` in the protocol package). `outlineModule` builds one for JavaScript or TypeScript,
// without running the module.
//
// Unlike in Python, a module's functions can be reached only by name, through its namespace object or by `eval`. The
// syntax thus shows which may run, and no record of calls is needed. V8's coverage would provide one, but prevents
// optimization.
import { hash } from "node:crypto";
import { isBuiltin } from "node:module";
import { dirname, join } from "node:path";
import type { CodePart, ModuleName } from "@acme/protocol";
import { type AnyNode, childrenOf, findBinding, isFunction } from "./syntax.js";
import { parseWithoutTypes, syntaxText } from "./untyped-syntax.js";

/**
 * Returns the parts of a module, or undefined if it cannot be parsed.
 *
 * @example
 * ```ts
 * outlineModule("/study/area.ts", "export const area = (side: number) => side * side;");
 * ```
 */
export function outlineModule(path: string, text: string): CodePart[] | undefined {
  if (path.endsWith(".json")) return [{ code: digest(text) }];
  const program = parseWithoutTypes(text, { isTypeScript: /\.[cm]?ts$/.test(path) });
  if (program === undefined) return undefined;
  for (const statement of program.body) {
    // Only the importer's path tells which module `./index.js` is.
    const source = "source" in statement ? statement.source : undefined;
    if (source && moduleNameOf(nameOf(source)) === "*")
      source.value = join(dirname(path), nameOf(source));
  }
  const namespaces = new Map<string, ModuleName>();
  findNamespaces(program, namespaces);
  return program.body
    .flatMap((statement) => partsOf(statement, namespaces))
    .map((part) => (part.name === "default" ? { ...part, name: defaultOf(path) } : part));
}

/** The name by which parts refer to a module. Its slash sets it apart from a function named like its file. */
export function moduleNameOf(specifier: string): ModuleName {
  const [last = "", folder = ""] = specifier.split("/").reverse();
  // A specifier may lack the extension, so `model.v2` must match `model.v2.ts`.
  const stem = last.replace(/\..*/, "");
  const name = (stem === "index" || last === "" ? folder : stem).replace(/\..*/, "");
  return name === "" ? "*" : `${name}/`;
}

/** Like `moduleNameOf`, but `*` (any module) for a bare specifier, which may be an alias or a workspace package. */
const namespaceOf = (specifier: string): ModuleName =>
  /^(?:\.|\/|file:)/.test(specifier) || isBuiltin(specifier) ? moduleNameOf(specifier) : "*";

/** Each module's default export has a name of its own. A plain `default` stands for all of them. */
function defaultOf(specifier: string): string {
  const module = moduleNameOf(specifier);
  return module === "*" ? "default" : `default ${module}`;
}

const digest = (text: string): string => hash("sha256", text).slice(0, 32);

const nameOf = (node: AnyNode): string =>
  node.type === "Identifier" ? node.name : node.type === "Literal" ? String(node.value) : "";

/** Splits a top-level statement into parts. Most are one part, but imports and exports may be several. */
function partsOf(statement: AnyNode, namespaces: Namespaces): CodePart[] {
  if (statement.type === "EmptyStatement") return [];
  if (statement.type === "ExportAllDeclaration") {
    const module = namespaceOf(nameOf(statement.source));
    const reach = statement.exported ? { listed: [module] } : { stars: [module] };
    return [{ ...partOf(statement, namespaces), ...reach }];
  }
  const isExport = statement.type === "ExportNamedDeclaration";
  if (statement.type === "ImportDeclaration" || (isExport && !statement.declaration))
    return bindingParts(statement, namespaces);
  const part = partOf(statement, namespaces);
  if (statement.type === "ExportDefaultDeclaration")
    return defaultParts(statement.declaration as AnyNode, part);
  const declaration = (isExport && statement.declaration) || statement;
  const [only, another] =
    declaration.type === "VariableDeclaration" && declaration.kind === "const"
      ? declaration.declarations
      : [];
  if (declaration.type === "FunctionDeclaration" && declaration.id)
    return [{ ...part, name: declaration.id.name, isPlain: true }];
  if (only?.id.type === "Identifier" && only.init && isFunction(only.init) && !another)
    return [{ ...part, name: only.id.name, isPlain: true }];
  return [part];
}

function defaultParts(value: AnyNode, part: CodePart): CodePart[] {
  const exported = { name: "default", isPlain: true };
  if (value.type === "Identifier") return [{ ...part, ...exported, imports: value.name }];
  if (!isFunction(value)) return [part];
  if (value.type !== "FunctionDeclaration" || !value.id) return [{ ...part, ...exported }];
  const { name } = value.id;
  return [
    { ...part, name, isPlain: true },
    { code: digest(name), ...exported, imports: name, names: [name] },
  ];
}

/** Loading a module is one part, and each name that comes from it or is exported is another. */
function bindingParts(
  statement: Extract<AnyNode, { type: "ImportDeclaration" | "ExportNamedDeclaration" }>,
  namespaces: Namespaces,
): CodePart[] {
  const source = statement.source ? nameOf(statement.source) : "";
  const load = source === "" ? [] : [partOf({ ...statement, specifiers: [] }, namespaces)];
  const bindings = statement.specifiers.map((one): CodePart => {
    const code = digest(`${source} ${syntaxText(one)}`);
    if (one.type === "ImportNamespaceSpecifier") return { code };
    const [name, originalName] =
      one.type === "ExportSpecifier"
        ? [nameOf(one.exported), nameOf(one.local)]
        : [one.local.name, one.type === "ImportSpecifier" ? nameOf(one.imported) : "default"];
    if (originalName === "default" && isBuiltin(source)) return { code };
    const imports =
      originalName === "default" && namespaceOf(source) !== "*" ? defaultOf(source) : originalName;
    const namespace = source === "" ? namespaces.get(imports) : undefined;
    const listed = namespace === undefined ? [] : [namespace];
    return { code, name, imports, names: [imports], listed, isPlain: true };
  });
  return [...load, ...bindings];
}

/** The variables that hold the namespace of a module. */
type Namespaces = ReadonlyMap<string, ModuleName>;

function findNamespaces(node: AnyNode, found: Map<string, ModuleName>): void {
  const add = (name: string, module: ModuleName) =>
    found.set(name, (found.get(name) ?? module) === module ? module : "*");
  if (node.type === "ImportDeclaration") {
    for (const { type, local } of node.specifiers)
      if (type === "ImportNamespaceSpecifier") add(local.name, namespaceOf(nameOf(node.source)));
  } else if (node.type === "VariableDeclarator" && node.id.type === "Identifier" && node.init) {
    const module = moduleLoadedBy(node.init);
    if (module !== undefined) add(node.id.name, module);
  }
  for (const child of childrenOf(node)) findNamespaces(child, found);
}

function moduleLoadedBy(node: AnyNode): ModuleName | undefined {
  if (node.type === "AwaitExpression") return moduleLoadedBy(node.argument);
  const isRequire = node.type === "CallExpression" && nameOf(node.callee) === "require";
  const source = node.type === "ImportExpression" ? node.source : isRequire && node.arguments[0];
  if (!source) return undefined;
  return source.type === "Literal" ? namespaceOf(nameOf(source)) : "*";
}

/** Hashes a statement, and lists the names that it mentions and the modules of which it may use any export. */
function partOf(statement: AnyNode, namespaces: Namespaces): CodePart {
  const [names, listed, printed] = [new Set<string>(), new Set<ModuleName>(), new Set<string>()];
  const ancestors: AnyNode[] = [];
  const visit = (node: AnyNode, parent: AnyNode, isExported: boolean) => {
    const name = nameOf(node);
    if (name !== "") names.add(node.type === "Literal" ? moduleNameOf(name) : name);
    if (name === "eval") listed.add("*");
    if (node.type === "Identifier" && isPrinted(node, parent) && !findBinding(ancestors, name))
      printed.add(name);
    const module = node.type === "Identifier" ? namespaces.get(name) : moduleLoadedBy(node);
    if (module !== undefined && !takesNamesOnly(node, parent, isExported)) listed.add(module);
    // Under another name, the calls of `require` cannot be told from others.
    const makesRequire = node.type === "CallExpression" && nameOf(node.callee) === "createRequire";
    if (makesRequire && !(parent.type === "VariableDeclarator" && nameOf(parent.id) === "require"))
      listed.add("*");
    ancestors.push(node);
    for (const child of childrenOf(node)) visit(child, node, isExported && !isFunction(node));
    ancestors.pop();
  };
  visit(statement, statement, statement.type.startsWith("Export"));
  const code = digest(syntaxText(statement));
  return { code, names: [...names], listed: [...listed], printed: [...printed] };
}

/** Whether a namespace is used only for exports that the code spells out. */
function takesNamesOnly(node: AnyNode, parent: AnyNode, isExported: boolean): boolean {
  if (parent.type === "MemberExpression")
    return parent.computed ? parent.object !== node : nameOf(parent.property) !== "then";
  if (parent.type === "CallExpression") return parent.callee === node;
  if (parent.type !== "VariableDeclarator")
    return /^(?:AwaitExpression|ExpressionStatement|ImportNamespaceSpecifier)$/.test(parent.type);
  if (parent.id.type === "ObjectPattern")
    return parent.id.properties.every((one) => one.type === "Property" && !one.computed);
  return !isExported && (parent.id === node || node.type !== "Identifier");
}

/** Whether a value is turned into text, which for a function is its source. */
function isPrinted(node: AnyNode, parent: AnyNode): boolean {
  if (parent.type === "MemberExpression")
    return parent.object === node && nameOf(parent.property) === "toString";
  if (parent.type === "CallExpression") return nameOf(parent.callee) === "String";
  if (parent.type === "BinaryExpression") return parent.operator === "+";
  return parent.type === "TemplateLiteral";
}
