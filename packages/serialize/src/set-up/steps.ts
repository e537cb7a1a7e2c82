// Generates the steps by which workers repeat a program's set-up (see find-set-up.ts). Each step is a function that is
// sent as source, with the imports and variables that it uses. `importStep` imports modules, `copyStep` assigns a
// value, `Replay` runs a statement again, and `globalsStep` checks that globals exist.

import { assignedAnywhere } from "../functions/captures.js";
import { describeAs } from "../functions/describe.js";
import { importRecord, moduleCall } from "../functions/imports.js";
import { sourceCode } from "../functions/source-code.js";
import { locationText, offsetToPosition } from "../inspect/located-function.js";
import { type AnyNode, childrenOf, findBinding } from "../inspect/syntax.js";
import { FunctionShipError } from "../ship-error.js";
import type { ImportRecord } from "../values/document.js";
import { moveAdvice, type SetUpStep } from "./apply-set-up.js";
import { actionName, type Change } from "./changes.js";
import { isObject, variableOf } from "./live-code.js";
import type { Statement } from "./program-statements.js";
import type { Reach } from "./reach.js";
import { type Chain, chainOf, keyOf, type Use, usesIn } from "./uses.js";

type Place = Pick<Statement, "frame" | "around" | "node">;

/**
 * Returns a placeholder function that is serialized as `body`, as if that were written at the given place in the
 * program. In `body`, `acme$` is the `stepTools` of apply-set-up.ts, and `variables` are captured values.
 */
function makeStep(
  { frame: { script, url }, around, node }: Place,
  body: string,
  variables: Record<string, unknown> = {},
  imports: readonly ImportRecord[] = [],
): SetUpStep {
  const place = offsetToPosition(script.source, node.start);
  const location = locationText(script, place);
  // Without its source map, the text is not padded to lines that it does not have.
  const located = {
    ...{ script: { ...script, sourceMapUrl: "" }, url, start: node.start, place, location, around },
    text: `async (acme$) => {${body}\n}`,
    scopes: [{ kind: "Closure", variables }],
    strict: script.isModule,
  };
  const { record, captures } = sourceCode(
    { located, path: [`the set-up at ${location}`] },
    "set-up",
  );
  const step = Object.defineProperty(async () => {}, "name", { value: "set-up" });
  const withImports = { ...record, imports: [...imports, ...record.imports] };
  describeAs(step, { kind: "source", record: withImports, located, captures, warnings: [] });
  return step;
}

/** A step that only imports modules. */
export function importStep(place: Place, modules: readonly Omit<ImportRecord, "local">[]) {
  const imports = modules.map((one, at) => ({ ...one, path: [], local: `acme$${at}` }));
  return makeStep(place, "", {}, imports);
}

export const globalsStep = (place: Place, names: readonly string[]): SetUpStep =>
  makeStep(place, `acme$.expectGlobals(${JSON.stringify(names)})`);

export const chainText = ({ root, path }: Chain): string =>
  root +
  path
    .map((key) => (/^[a-z_$][\w$]*$/i.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`))
    .join("");

/** A step that gives a property or a collection the value that it has now. */
export function copyStep(place: Place, change: Change, isPresent: boolean): SetUpStep {
  const { kind, chain, code, use, value } = change;
  const isGlobal = variableOf(code, use).level === "global" && chain.root !== "globalThis";
  const target = `${isGlobal ? "globalThis." : ""}${chainText(chain)}`;
  const assignment = isPresent ? `${target} = acme$now` : `delete ${target}`;
  const body = kind === "content" ? `acme$.refill(${target}, acme$now)` : assignment;
  return makeStep(place, body, { acme$now: value });
}

export function leftBehindError({ frame, node }: Place, reason: string): FunctionShipError {
  const { script } = frame;
  const location = locationText(script, offsetToPosition(script.source, node.start));
  return new FunctionShipError("SET_UP_LEFT_BEHIND", {
    what:
      `${statementText({ frame, node })} at ${location} ` +
      `changes what the function uses, and workers cannot repeat it: ${reason}`,
    hint: moveAdvice,
  });
}

/** Quotes a statement for a message: shortened, and without the names that compilers give to imported modules. */
const statementText = ({ frame, node }: Omit<Place, "around">): string =>
  `'${frame.script.source
    .slice(node.start, node.end)
    .replace(/\bimport_\w+\./g, "")
    .replace(/\s+/g, " ")
    .replace(/(?<=^.{60}).+/, "…")}'`;

/** Matches code that gives another value each time it runs: random numbers and the current time. */
export const varying =
  /\bMath\.random\b|\b(?:Date|performance)\.now\b|\bnew Date\b(?!\([^)])|\brandom(?:UUID|Int|Bytes)\b/;

/** Builds the steps that run one statement, or code in its scope, again on workers. */
export class Replay {
  /** The values of the variables that its steps use. */
  readonly values: unknown[] = [];
  readonly #statement: Statement;
  readonly #reach: Reach;

  constructor(statement: Statement, reach: Reach) {
    this.#statement = statement;
    this.#reach = reach;
  }

  /** Returns a step that runs the statement, without the parts that these uses do not need. */
  step(needed: readonly Use[]): SetUpStep {
    const { node, frame, uses } = this.#statement;
    const isLocal = (use: Use) => variableOf(this.#statement, use).level === "local";
    const kept = [...needed, ...uses.filter((use) => use.kind !== "read" && isLocal(use))];
    const dropped: AnyNode[] = [];
    const visit = (part: AnyNode): void => {
      const isKept = kept.some((use) => use.ancestors.includes(part));
      if (part.type === "ExpressionStatement" && !isKept) dropped.unshift(part);
      else childrenOf(part).forEach(visit);
    };
    visit(node);
    let text = frame.script.source.slice(0, node.end);
    for (const { start, end } of dropped) text = `${text.slice(0, start)};${text.slice(end)}`;
    const remaining = uses.filter((use) => !dropped.some((part) => use.ancestors.includes(part)));
    const action = remaining.find(
      ({ kind, node }) =>
        kind === "call" &&
        node.type === "CallExpression" &&
        actionName.test(keyOf(node.callee) ?? chainOf(node)?.root ?? ""),
    );
    if (action) throw leftBehindError(this.#statement, `it also calls ${chainText(action)}()`);
    return this.stepFor(text.slice(node.start).replace(/^export\s+(?:default\b)?/, ""), remaining);
  }

  /** Returns a step that runs `text`. `uses` lists where that text uses the statement's variables. */
  stepFor(
    text: string,
    uses: readonly Use[],
    extraVariables: Record<string, unknown> = {},
  ): SetUpStep {
    const variables = { ...extraVariables };
    const body = `${this.#declarations(uses, variables, new Set())}{${text}\n}`;
    if (varying.test(body)) throw leftBehindError(this.#statement, "it would give another value");
    return makeStep(this.#statement, body, variables);
  }

  /** Collects the values of variables. Returns the declarations of those that workers must compute themselves. */
  #declarations(
    uses: readonly Use[],
    variables: Record<string, unknown>,
    seen: Set<string>,
  ): string {
    const statement = this.#statement;
    const { frame, around, url } = statement;
    let text = "";
    for (const use of uses) {
      const { root: name } = use;
      const binding = findBinding(use.ancestors, name) ? undefined : findBinding(around, name);
      if (binding === undefined || seen.has(name)) continue;
      seen.add(name);
      const record = importRecord(name, binding, url);
      if (record?.specifier.startsWith("@acme/")) throw leftBehindError(statement, "it uses acme");
      if (record !== undefined) continue;
      const { node } = binding;
      const value = statement.read(name);
      const init = node.type === "VariableDeclarator" ? node.init : undefined;
      const isLiteral = /^(?:Object|Array|New|\w*Function)Expression$/.test(
        init?.type ?? "ObjectExpression",
      );
      const isImported = isObject(value) && this.#reach.imported.has(value) && !isLiteral;
      const isAssigned = assignedAnywhere(frame.program).has(name);
      if (isAssigned && this.#isAssignedSince(name))
        throw leftBehindError(statement, `'${name}' has been assigned since`);
      // V8 shows a variable that it has dropped as undefined.
      const isKnown = statement.knows(name) && (value !== undefined || !init || isAssigned);
      this.values.push(value);
      if (isKnown && !isImported) variables[name] = value;
      else if ((init && !isAssigned && !moduleCall(init)) || binding.kind === "function") {
        const keyword = init ? "const " : "";
        text += this.#declarations(usesIn(init ?? node), variables, seen);
        text += `${keyword}${frame.script.source.slice(node.start, node.end)};`;
      } else throw leftBehindError(statement, `the value of '${name}' is no longer known`);
    }
    return text;
  }

  #isAssignedSince(name: string): boolean {
    const { node, frame } = this.#statement;
    return usesIn(frame.program).some(
      (use) =>
        use.kind === "write" &&
        use.root === name &&
        use.path.length === 0 &&
        use.node.start >= node.start &&
        use.node.end <= frame.offset,
    );
  }
}
