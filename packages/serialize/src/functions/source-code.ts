// Rewrites a function's source as an expression that another process can evaluate, and rejects functions
// that cannot stand alone. Replacements keep their length where possible, so that columns in stack traces
// stay correct.
import { lexicalThis } from "../inspect/inspector.js";
import {
  type LocatedFunction,
  originalPosition,
  type Position,
  type ReachedFunction,
  unsendableError,
} from "../inspect/located-function.js";
import {
  type AnyNode,
  childrenOf,
  isClass,
  isFunction,
  type ParsedFunction,
  parseFunctionText,
} from "../inspect/syntax.js";
import { resolveSpecifier } from "../modules/specifiers.js";
import type { ShipErrorCode } from "../ship-error.js";
import { type SourceRecord, shippedNames } from "../values/document.js";
import { type CapturedValue, type Captures, resolveCaptures } from "./captures.js";
import { type FreeVariables, freeVariables, type Range } from "./free-variables.js";

/** A function's rewritten source and its captures. */
export interface SourceCode {
  readonly record: SourceRecord;
  readonly free: FreeVariables;
  /** The resolved free variables. */
  readonly captures: Captures;
}

/**
 * Analyses and rewrites a function's source. Throws if the function cannot be separated from its context.
 *
 * @param name - the function's name
 * @param fn - the function object, if one exists for this source
 */
export function sourceCode(reached: ReachedFunction, name: string, fn?: object): SourceCode {
  const { located } = reached;
  const parsed = parseFunctionText(located.text);
  if (parsed === undefined) {
    throw unsendableError(reached, "SYNTAX", "its source cannot be parsed", "write it differently");
  }
  const { node } = parsed;
  const isClassNode = isClass(node);
  const strict = located.strict || isClassNode || parsed.place === "member";
  const free = freeVariables(node, strict);
  rejectContextUse(reached, parsed, free);
  const self = free.outerThis.length === 0 ? undefined : capturedThis(reached, node, fn);
  const captures = resolveCaptures(reached, free, fn);
  if (self !== undefined) captures.values.push(self);
  const parent = superClassRange(node);
  if (parent !== undefined) {
    captures.values.push({ name: shippedNames.parent, value: Object.getPrototypeOf(fn) });
  }
  const innerReplacements = [
    ...linePaddings(located, parsed),
    ...free.importMeta.map((range) => replacement(range, shippedNames.meta)),
    ...free.outerThis.map((range) => replacement(range, self?.name ?? "this")),
    ...resolvedImports(located, free),
    ...sharedUses(captures, free),
  ];
  const parentReplacements = parent === undefined ? [] : [replacement(parent, shippedNames.parent)];
  const text = applyReplacements(located.text, parsed.offset, [
    ...dropReplacementsIn(parent, innerReplacements),
    ...parentReplacements,
  ]);
  const original = originalPosition(located.script, located.place);
  const { line, column } = original ?? located.place;
  const record: SourceRecord = {
    name,
    ...wrapAsExpression(parsed, text),
    url: located.url,
    line,
    column,
    mapped: original !== undefined,
    strict,
    isClass: isClassNode,
    usesThis: free.usesOwnThis,
    usesMeta: text.includes(shippedNames.meta),
    imports: captures.imports,
    provided: captures.provided,
    eager: [...free.eager, ...(parent === undefined ? [] : [shippedNames.parent])],
    importsLater: free.dynamicImports.length > 0,
    classId: null,
  };
  return { record, free, captures };
}

function rejectContextUse(
  reached: ReachedFunction,
  parsed: ParsedFunction,
  free: FreeVariables,
): void {
  const reject = (code: ShipErrorCode, what: string, hint: string) => {
    throw unsendableError(reached, code, what, hint);
  };
  if (parsed.place === "getter" || parsed.place === "setter") {
    reject("ACCESSOR", `it is a property ${parsed.place}`, "wrap it: (object) => object.property");
  }
  const [privateName] = free.privateNames;
  if (privateName !== undefined || parsed.key?.node.type === "PrivateIdentifier") {
    const name = privateName ?? reached.located.text.split("(")[0];
    reject(
      "PRIVATE_SCOPE",
      `it uses the private name ${name} of the class around it, which exists only inside the class`,
      "export the class from a module and call a method of it in the function",
    );
  }
  if (free.usesEval) {
    reject(
      "EVAL",
      "it calls eval(), so the variables it uses are unknown",
      "call new Function(...)",
    );
  }
  if (free.usesSuper) {
    reject("SUPER", "it uses 'super'", "export its class from a module and wrap the call");
  }
  const outerKeyword = free.usesOuterArguments
    ? "arguments"
    : free.usesOuterNewTarget
      ? "new.target"
      : undefined;
  if (outerKeyword !== undefined) {
    const hint = `assign what it needs of '${outerKeyword}' to a const first, and use that`;
    reject("LEXICAL_THIS", `the arrow function uses '${outerKeyword}' of the code around it`, hint);
  }
}

/** Captures an arrow function's lexical `this` like a variable. */
function capturedThis(
  reached: ReachedFunction,
  node: AnyNode,
  fn: object | undefined,
): CapturedValue {
  const found = fn !== undefined && isFunction(node) ? lexicalThis(fn, node) : undefined;
  if (found !== undefined && found.self !== globalThis) {
    return { name: unusedName(reached.located.text), value: found.self, label: "this" };
  }
  const what =
    found === undefined
      ? "the arrow function uses 'this' of the code around it, which cannot be found"
      : "the arrow function uses 'this', which is the global object here";
  const hint = "assign what it needs of 'this' to a const first, and use that";
  throw unsendableError(reached, "LEXICAL_THIS", what, hint);
}

/** Returns an unused name of the same length as `this`, to preserve columns in stack traces. */
function unusedName(text: string): string {
  for (let i = 0; i < 1000; i++) {
    const name = `$${i.toString(36).padStart(3, "t")}`;
    if (!text.includes(name)) return name;
  }
  return "acme__this";
}

/** Returns the range of a class's `extends` expression, unless it is `null`. */
function superClassRange(node: AnyNode): Range | undefined {
  const superClass = isClass(node) ? node.superClass : undefined;
  const isNull = superClass?.type === "Literal" && superClass.value === null;
  return isNull ? undefined : (superClass ?? undefined);
}

interface Replacement extends Range {
  readonly text: string;
}

const replacement = ({ start, end }: Range, text: string): Replacement => ({ start, end, text });

// Replaces specifiers that only TypeScript or vite could resolve with their resolved form.
function resolvedImports({ url }: LocatedFunction, free: FreeVariables): Replacement[] {
  return free.dynamicImports.flatMap((range) => {
    const { specifier } = range;
    const resolved = resolveSpecifier(specifier, url);
    const defaultResolution = /^\.{1,2}\//.test(specifier)
      ? new URL(specifier, url).href
      : specifier;
    return resolved === defaultResolution ? [] : [replacement(range, JSON.stringify(resolved))];
  });
}

// Rewrites each use of a shared variable as a property access on its holder.
function sharedUses(captures: Captures, free: FreeVariables): Replacement[] {
  const names = captures.values.filter(({ shared }) => shared).map(({ name }) => name);
  return names.flatMap((name) =>
    (free.uses.get(name) ?? []).map((range) => {
      const access = `${name}.${shippedNames.held}`;
      return replacement(range, range.shorthand ? `${name}:${access}` : access);
    }),
  );
}

/** Drops the replacements inside a range that is itself replaced. */
function dropReplacementsIn(
  range: Range | undefined,
  replacements: readonly Replacement[],
): readonly Replacement[] {
  if (range === undefined) return replacements;
  return replacements.filter(({ start }) => start <= range.start || start >= range.end);
}

// Applies replacements from the end of the text backwards, so that the remaining offsets stay valid. If a
// replacement and an insertion start at the same offset, the replacement is applied first.
function applyReplacements(
  text: string,
  offset: number,
  replacements: readonly Replacement[],
): string {
  let result = text;
  const ordered = [...replacements].sort((a, b) => b.start - a.start || b.end - a.end);
  for (const { start, end, text: newText } of ordered) {
    const padded = newText.padEnd(end - start);
    result = `${result.slice(0, start - offset)}${padded}${result.slice(end - offset)}`;
  }
  return result;
}

/** Wraps the source to form an expression. A method needs an enclosing object or class. */
function wrapAsExpression(
  parsed: ParsedFunction,
  text: string,
): Pick<SourceRecord, "before" | "text" | "after"> {
  if (parsed.key === undefined) return { before: "(", text, after: ")" };
  const isStatic = parsed.place === "member";
  const [before, after] = isStatic ? ["(class { static", "})"] : ["({", "})"];
  const { node, computed } = parsed.key;
  if (!computed) {
    const name = node.type === "Identifier" ? node.name : node.type === "Literal" ? node.value : "";
    return { before, text, after: `${after}[${JSON.stringify(String(name))}]` };
  }
  // Replace a computed key, which may depend on outside variables. The function's name is restored later.
  const opening = text.lastIndexOf("[", node.start - parsed.offset);
  const closing = text.indexOf("]", node.end - parsed.offset) + 1;
  const key = '"m"'.padEnd(Math.max(3, closing - opening));
  return {
    before,
    text: `${text.slice(0, opening)}${key}${text.slice(closing)}`,
    after: `${after}["m"]`,
  };
}

const maxPadding = 200;

/**
 * Returns whitespace insertions that restore a function's original line numbers for stack traces, because
 * loaders such as tsx put a whole module on one line. Whitespace is inserted only where the grammar ignores
 * it.
 */
function linePaddings(located: LocatedFunction, parsed: ParsedFunction): Replacement[] {
  const { script, text, place } = located;
  const start = originalPosition(script, place);
  if (start === undefined) return [];
  const spaces: Replacement[] = [];
  const scriptPosition = { ...place };
  const outputPosition = { ...start };
  let consumedLength = 0;
  for (const [position, mayBreak] of whitespacePositions(parsed)) {
    const consumedText = text.slice(consumedLength, position);
    advance(scriptPosition, consumedText);
    advance(outputPosition, consumedText);
    consumedLength = position;
    const target = originalPosition(script, scriptPosition);
    const space = target === undefined ? "" : whitespaceTo(outputPosition, target, mayBreak);
    if (space === "") continue;
    const offset = position + parsed.offset;
    spaces.push({ start: offset, end: offset, text: space });
    advance(outputPosition, space);
  }
  return spaces;
}

/** Offsets into the function's text, and whether a line break is harmless there. */
function whitespacePositions(parsed: ParsedFunction): (readonly [position: number, boolean])[] {
  const positions = new Map<number, boolean>();
  const visit = (node: AnyNode) => {
    for (const { start } of breakableChildren(node)) positions.set(start - parsed.offset, true);
    for (const child of childrenOf(node)) {
      const position = child.start - parsed.offset;
      const call = child.type === "CallExpression" || child.type === "NewExpression";
      if (call && !positions.has(position)) positions.set(position, false);
      visit(child);
    }
  };
  visit(parsed.node);
  return [...positions].filter(([position]) => position > 0).sort(([a], [b]) => a - b);
}

/** Children in front of which a line break cannot change the meaning. */
function breakableChildren(node: AnyNode): readonly AnyNode[] {
  switch (node.type) {
    case "BlockStatement":
    case "StaticBlock":
      return node.body;
    case "SwitchCase":
      return node.consequent;
    case "ObjectExpression":
      return node.properties;
    case "ArrayExpression":
      return node.elements.filter((element) => element !== null);
    case "CallExpression":
    case "NewExpression":
      return node.arguments;
    case "ArrowFunctionExpression":
      return node.body.type === "BlockStatement" ? [] : [node.body];
    default:
      return [];
  }
}

function advance(outputPosition: { line: number; column: number }, consumedText: string): void {
  const last = consumedText.lastIndexOf("\n");
  if (last < 0) outputPosition.column += consumedText.length;
  else {
    outputPosition.line += consumedText.split("\n").length - 1;
    outputPosition.column = consumedText.length - last - 1;
  }
}

function whitespaceTo(outputPosition: Position, target: Position, mayBreak: boolean): string {
  if (target.line > outputPosition.line && mayBreak) {
    const column = Math.min(target.column, maxPadding);
    return "\n".repeat(target.line - outputPosition.line) + " ".repeat(column);
  }
  const missing = target.column - outputPosition.column;
  return target.line === outputPosition.line && missing > 0 && missing <= maxPadding
    ? " ".repeat(missing)
    : "";
}
