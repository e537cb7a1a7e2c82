// Finds a function's free variables and its other uses of the surrounding code, such as `this`, `super` and
// `import.meta`. These must be sent along with its source, or else prevent sending it. The analysis uses only
// syntax and JavaScript's scoping rules. Call `freeVariables`, and read the fields of the result.
//
// eslint-scope is not used, because it does not hoist functions out of blocks, as sloppy code does: it takes `g`
// for a free variable in `if (a) { function g() {} } return g();`. Loading it would also add 10 ms to the start of
// every map.
import { addTo, getOrInsert } from "@acme/runtime/values";
import {
  type AnyNode,
  type ClassNode,
  childrenOf,
  type Declarations,
  declareBlock,
  declareHoisted,
  declarePattern,
  type FunctionNode,
  hasUseStrict,
  isClass,
  isFunction,
} from "../inspect/syntax.js";
import { type ContentChange, ContentChanges } from "./content-changes.js";

/** A range of source text. */
export interface Range {
  readonly start: number;
  readonly end: number;
}

/** One occurrence of a free name. */
interface NameUse extends Range {
  /** True for `{ name }`, which is key and value at once. */
  readonly shorthand: boolean;
}

/** The literal specifier of one import() call. */
interface DynamicImport extends Range {
  readonly specifier: string;
}

/** Analyses a function or class; `strict` tells whether the code around it is strict. */
export function freeVariables(root: FunctionNode | ClassNode, strict: boolean): FreeVariables {
  const free = new FreeVariables(root);
  free.walk(root, {
    scope: new Scope(undefined),
    ownThis: false,
    rootThis: false,
    inClass: false,
    inWith: false,
    eager: isClass(root),
    strict,
  });
  return free;
}

/** One scope of the walk: which names are declared there. */
class Scope {
  readonly names: Declarations = new Map();
  readonly privateNames = new Set<string>();
  readonly #outer: Scope | undefined;

  constructor(outer: Scope | undefined) {
    this.#outer = outer;
  }

  declares(name: string): boolean {
    return this.names.has(name) || (this.#outer?.declares(name) ?? false);
  }

  declaresPrivate(name: string): boolean {
    return this.privateNames.has(name) || (this.#outer?.declaresPrivate(name) ?? false);
  }
}

/** The state at one point of the syntax tree walk. */
interface Context {
  readonly scope: Scope;
  /**
   * Inside a non-arrow function or a class member, where `this` and `arguments` have their own meaning.
   */
  readonly ownThis: boolean;
  /** Whether `this` refers to the root function's receiver. */
  readonly rootThis: boolean;
  readonly inClass: boolean;
  readonly inWith: boolean;
  /** Whether this code runs while the root class is being defined, as its static initializers do. */
  readonly eager: boolean;
  readonly strict: boolean;
}

type Identifier = Extract<AnyNode, { type: "Identifier" }>;
type Member = Extract<AnyNode, { type: "MemberExpression" }>;

const viteImport = "__vite_ssr_dynamic_import__";

/** A function's uses of the surrounding code, collected by walking its syntax tree. */
export class FreeVariables {
  /** Free names in order of first use. */
  readonly names = new Set<string>();
  /** The occurrences of each free name. */
  readonly uses = new Map<string, NameUse[]>();
  /** Free names that are assigned. */
  readonly assignedNames = new Set<string>();
  /** The free names that a class needs while its definition is evaluated. */
  readonly eager = new Set<string>();
  /** Private names of a class around the function. */
  readonly privateNames = new Set<string>();
  /** The occurrences of `import.meta`. */
  readonly importMeta: Range[] = [];
  /** The occurrences of `this` that an arrow function inherits from the surrounding code. */
  readonly outerThis: Range[] = [];
  /** Literal specifiers given to import() or vite's replacement of it. */
  readonly dynamicImports: DynamicImport[] = [];
  usesOwnThis = false;
  usesOuterArguments = false;
  usesOuterNewTarget = false;
  usesSuper = false;
  usesEval = false;
  readonly #root: AnyNode;
  /** Free names that must exist, because they are used outside `typeof` and `with`. */
  readonly #plainUses = new Set<string>();
  /** Free names that are used other than as `name.property`. */
  readonly #wholeUses = new Set<string>();
  readonly #members = new Map<string, Set<string>>();
  readonly #shorthands = new Set<AnyNode>();
  readonly #contentChanges = new ContentChanges();

  constructor(root: AnyNode) {
    this.#root = root;
  }

  /** Free names used in no other way than `typeof name`. */
  get typeofOnly(): ReadonlySet<string> {
    return new Set([...this.names].filter((name) => !this.#plainUses.has(name)));
  }

  /** The accessed properties of each free name that is used only for property access. */
  get members(): ReadonlyMap<string, ReadonlySet<string>> {
    return new Map([...this.#members].filter(([name]) => !this.#wholeUses.has(name)));
  }

  /** Free names whose content is mutated but never read back, which excludes caches. */
  get changed(): ReadonlyMap<string, readonly ContentChange[]> {
    return this.#contentChanges.lostChanges(this.uses);
  }

  walk(node: AnyNode | null | undefined, context: Context): void {
    if (!node) return;
    this.#contentChanges.visit(node, context.scope);
    if (isFunction(node)) this.#walkFunction(node, context);
    else if (isClass(node)) this.#walkClass(node, context);
    else if (!this.#walkLeaf(node, context) && !this.#walkStatement(node, context)) {
      for (const child of childrenOf(node)) this.walk(child, context);
    }
  }

  #walkAll(nodes: readonly (AnyNode | null | undefined)[], context: Context): void {
    for (const node of nodes) this.walk(node, context);
  }

  /** Returns false if the node needs no special handling, as do `#walkExpression` and `#walkStatement`. */
  #walkLeaf(node: AnyNode, context: Context): boolean {
    switch (node.type) {
      case "Identifier":
        this.#recordUse(node, context);
        return true;
      case "PrivateIdentifier":
        if (!context.scope.declaresPrivate(node.name)) this.privateNames.add(`#${node.name}`);
        return true;
      case "ThisExpression":
        if (context.rootThis) this.usesOwnThis = true;
        if (!context.ownThis) this.outerThis.push(node);
        return true;
      case "Super":
        if (!context.inClass) this.usesSuper = true;
        return true;
      case "MetaProperty":
        if (node.meta.name === "import") this.importMeta.push(node);
        else if (!context.ownThis) this.usesOuterNewTarget = true;
        return true;
      case "BreakStatement":
      case "ContinueStatement":
        return true;
      default:
        return this.#walkExpression(node, context);
    }
  }

  #walkExpression(node: AnyNode, context: Context): boolean {
    switch (node.type) {
      case "MemberExpression":
        this.#walkMember(node, context);
        return true;
      case "Property":
        if (node.computed) this.walk(node.key, context);
        if (node.shorthand) this.#shorthands.add(node.value);
        // A method of an inner object literal has its own home object for `super`.
        this.walk(node.value, {
          ...context,
          inClass: context.inClass || node.method || node.kind !== "init",
        });
        return true;
      case "UnaryExpression":
        if (node.operator === "typeof" && node.argument.type === "Identifier") {
          this.#recordUse(node.argument, context, "typeof");
        } else this.walk(node.argument, context);
        return true;
      case "AssignmentExpression":
        this.#walkTarget(node.left, context);
        this.walk(node.right, context);
        return true;
      case "UpdateExpression":
        this.#walkTarget(node.argument, context);
        return true;
      case "CallExpression":
        this.#walkCall(node, context);
        return true;
      case "ImportExpression":
        this.#recordDynamicImport(node.source);
        this.#walkAll([node.source, node.options], context);
        return true;
      default:
        return false;
    }
  }

  #walkMember(node: Member, context: Context): void {
    const { object, property, computed } = node;
    if (object.type === "Identifier" && property.type === "Identifier" && !computed) {
      if (context.scope.declares(object.name)) return;
      getOrInsert(this.#members, object.name, () => new Set()).add(property.name);
      this.#recordUse(object, context, "member");
      return;
    }
    this.walk(object, context);
    if (computed || property.type === "PrivateIdentifier") this.walk(property, context);
  }

  #walkCall(node: Extract<AnyNode, { type: "CallExpression" }>, context: Context): void {
    const { callee } = node;
    if (callee.type === "Identifier" && !context.scope.declares(callee.name)) {
      if (callee.name === "eval") this.usesEval = true;
      if (callee.name === viteImport) this.#recordDynamicImport(node.arguments[0]);
    }
    this.#walkAll([callee, ...node.arguments], context);
  }

  #recordDynamicImport(source: AnyNode | undefined): void {
    if (source?.type !== "Literal" || typeof source.value !== "string") return;
    const { value: specifier, start, end } = source;
    this.dynamicImports.push({ specifier, start, end });
  }

  #walkStatement(node: AnyNode, context: Context): boolean {
    switch (node.type) {
      case "BlockStatement":
        this.#walkBlock(node.body, context);
        return true;
      case "ForStatement":
        this.#walkLoop(node.init, [node.test, node.update, node.body], context);
        return true;
      case "ForInStatement":
      case "ForOfStatement":
        if (node.left.type === "VariableDeclaration") {
          this.#walkLoop(node.left, [node.right, node.body], context);
        } else {
          this.#walkTarget(node.left, context);
          this.#walkAll([node.right, node.body], context);
        }
        return true;
      case "SwitchStatement": {
        this.walk(node.discriminant, context);
        const scope = new Scope(context.scope);
        for (const branch of node.cases) declareBlock(branch.consequent, scope.names);
        for (const { test, consequent } of node.cases) {
          this.#walkAll([test, ...consequent], { ...context, scope });
        }
        return true;
      }
      case "CatchClause": {
        const scope = new Scope(context.scope);
        declarePattern(node.param ?? null, { kind: "catch", node }, scope.names);
        this.#walkPattern(node.param, { ...context, scope });
        this.walk(node.body, { ...context, scope });
        return true;
      }
      case "VariableDeclarator":
        this.#walkPattern(node.id, context);
        this.walk(node.init, context);
        return true;
      case "LabeledStatement":
        this.walk(node.body, context);
        return true;
      case "WithStatement":
        this.walk(node.object, context);
        this.walk(node.body, { ...context, inWith: true });
        return true;
      default:
        return false;
    }
  }

  #walkBlock(body: readonly AnyNode[], context: Context): void {
    const scope = new Scope(context.scope);
    declareBlock(body, scope.names);
    this.#walkAll(body, { ...context, scope });
  }

  #walkLoop(
    head: AnyNode | null | undefined,
    rest: readonly (AnyNode | null | undefined)[],
    context: Context,
  ): void {
    const scope = new Scope(context.scope);
    if (head) declareBlock([head], scope.names);
    this.#walkAll([head, ...rest], { ...context, scope });
  }

  #walkFunction(node: FunctionNode, context: Context): void {
    const isRoot = node === this.#root;
    const arrow = node.type === "ArrowFunctionExpression";
    const body: readonly AnyNode[] = node.body.type === "BlockStatement" ? node.body.body : [];
    const nameScope = new Scope(context.scope);
    if (!arrow && node.id && (isRoot || node.type === "FunctionExpression")) {
      nameScope.names.set(node.id.name, { kind: "function", node });
    }
    const strict = context.strict || hasUseStrict(body);
    const parameters = new Scope(nameScope);
    for (const parameter of node.params) {
      declarePattern(parameter, { kind: "parameter", node: parameter }, parameters.names);
    }
    const inner: Context = {
      ...context,
      scope: parameters,
      ownThis: context.ownThis || !arrow,
      rootThis: arrow ? context.rootThis : isRoot,
      strict,
    };
    for (const parameter of node.params) this.#walkPattern(parameter, inner);
    if (node.body.type !== "BlockStatement") {
      this.walk(node.body, inner);
      return;
    }
    const scope = new Scope(parameters);
    declareHoisted(body, strict, scope.names);
    declareBlock(body, scope.names);
    this.#walkAll(body, { ...inner, scope });
  }

  #walkClass(node: ClassNode, context: Context): void {
    const scope = new Scope(context.scope);
    if (node.id) scope.names.set(node.id.name, { kind: "class", node });
    const outer = { ...context, scope, strict: true };
    // Skip the root's `extends` expression, because its parent class is captured as a value.
    if (node !== this.#root) this.walk(node.superClass, outer);
    for (const member of node.body.body) {
      if (member.type !== "StaticBlock" && member.key.type === "PrivateIdentifier") {
        scope.privateNames.add(member.key.name);
      }
    }
    const inner: Context = { ...outer, ownThis: true, rootThis: false, inClass: true };
    for (const member of node.body.body) {
      if (member.type === "StaticBlock") {
        const block = new Scope(scope);
        declareHoisted(member.body, true, block.names);
        declareBlock(member.body, block.names);
        this.#walkAll(member.body, { ...inner, scope: block });
        continue;
      }
      if (member.computed) this.walk(member.key, outer);
      const isStaticField = member.type === "PropertyDefinition" && member.static;
      this.walk(member.value, { ...inner, eager: context.eager && isStaticField });
    }
  }

  /** Walks an assignment target, recording its names as used and assigned. */
  #walkTarget(pattern: AnyNode, context: Context): void {
    this.#walkPattern(pattern, context, (target) => {
      if (!context.scope.declares(target.name)) this.assignedNames.add(target.name);
      this.#recordUse(target, context);
    });
  }

  /** Walks a pattern's defaults and computed keys. The names that it declares do not count as uses. */
  #walkPattern(
    pattern: AnyNode | null | undefined,
    context: Context,
    onName: (name: Identifier) => void = () => {},
  ): void {
    switch (pattern?.type) {
      case undefined:
        return;
      case "Identifier":
        onName(pattern);
        return;
      case "ObjectPattern":
        for (const property of pattern.properties) {
          if (property.type === "RestElement") {
            this.#walkPattern(property.argument, context, onName);
            continue;
          }
          if (property.computed) this.walk(property.key, context);
          const { value } = property;
          if (property.shorthand) {
            this.#shorthands.add(value.type === "AssignmentPattern" ? value.left : value);
          }
          this.#walkPattern(value, context, onName);
        }
        return;
      case "ArrayPattern":
        for (const element of pattern.elements) this.#walkPattern(element, context, onName);
        return;
      case "AssignmentPattern":
        this.#walkPattern(pattern.left, context, onName);
        this.walk(pattern.right, context);
        return;
      case "RestElement":
        this.#walkPattern(pattern.argument, context, onName);
        return;
      default:
        this.walk(pattern, context);
    }
  }

  #recordUse(
    node: Identifier,
    context: Context,
    mode: "whole" | "member" | "typeof" = "whole",
  ): void {
    const { name, start, end } = node;
    if (context.scope.declares(name)) return;
    if (name === "arguments") {
      if (!context.ownThis) this.usesOuterArguments = true;
      return;
    }
    this.names.add(name);
    addTo(this.uses, name, { start, end, shorthand: this.#shorthands.has(node) });
    if (mode !== "member") this.#wholeUses.add(name);
    // Inside `with`, an undeclared name is assumed to be a property of the object.
    if (mode !== "typeof" && !context.inWith) this.#plainUses.add(name);
    if (context.eager) this.eager.add(name);
  }
}
