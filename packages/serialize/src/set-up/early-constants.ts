// A module may compute a constant from the environment or working directory when it is imported. If the program changes
// those afterwards, workers would compute another value. `assertNoEarlyConstants` refuses such a map.
//
// It evaluates the constant's expression again in an empty context, where it can have no effect. Comparing on the
// workers instead would also refuse variables that a batch job sets, and would store digests of secrets.
import assert from "node:assert";
import { readFileSync } from "node:fs";
import path from "node:path";
import { runInNewContext } from "node:vm";
import { getOrInsert, orElse } from "@acme/runtime/values";
import { assignedAnywhere } from "../functions/captures.js";
import { importRecord } from "../functions/imports.js";
import { scriptAt } from "../inspect/call-frames.js";
import { type AnyNode, findBinding, type Program, parseScript } from "../inspect/syntax.js";
import { serializeLimits } from "../limits.js";
import { filePath } from "../modules/specifiers.js";
import { FunctionShipError } from "../ship-error.js";
import { importOf } from "./changes.js";
import { isObject, member } from "./live-code.js";
import { topLevel } from "./program-statements.js";
import type { Reach } from "./reach.js";
import { varying } from "./steps.js";
import { chainOf, mutators, usesIn } from "./uses.js";

interface Module {
  readonly url: string;
  readonly source: string;
  readonly program: Program;
}

type Variables = Readonly<Record<string, string | undefined>>;

const readsDirectory = /\b(?:cwd|resolve)\b/;
const readsContext = /\benv\b|\b(?:cwd|resolve)\(/;

export function assertNoEarlyConstants(reach: Reach): void {
  const seen = new Set<string>();
  for (const use of [...reach.uses.values()].flat()) {
    if (use.variable.level !== "module") continue;
    const record = importOf(use.code, use);
    const url = record?.specifier ?? use.code.url;
    const module = reach.files.has(url) ? moduleAt(url) : undefined;
    const names = [...(record?.path ?? [use.root]), ...use.path];
    const id = [url, ...names].join(" ");
    if (module === undefined || seen.has(id)) continue;
    seen.add(id);
    const found = expressionFor(module, names);
    if (found === undefined) continue;
    const value = use.values.at(-1 - found.keysLeft);
    if (found.keysLeft > use.path.length || !isOutdated(module, found, value)) continue;
    throw new FunctionShipError("SET_UP_LEFT_BEHIND", {
      what:
        `${filePath(url)} has computed '${use.root}' from the environment or the working directory, ` +
        "which the program has changed since that import; workers would compute another value",
      hint:
        'make the change in a module that is imported first, as in import "./setup.js" or ' +
        'import "dotenv/config", or read the value inside the function',
    });
  }
}

const modules = new Map<string, Module | undefined>();

/** Returns undefined for a module that reads neither the environment nor the working directory. */
function moduleAt(url: string): Module | undefined {
  return getOrInsert(modules, url, () => {
    const text = orElse(() => readFileSync(filePath(url) ?? "", "utf8"), "");
    const script = readsContext.test(text) ? scriptAt(url, "") : undefined;
    const program = script && parseScript(script);
    return program && { url, source: script.source, program };
  });
}

interface Expression {
  readonly node: AnyNode;
  /** How many keys of the path lead into its value. */
  readonly keysLeft: number;
  readonly isProperty: boolean;
}

/** Follows a path from a constant or an export into object literals, whose other parts then need not run. */
function expressionFor(module: Module, names: readonly string[]): Expression | undefined {
  const [name = "", ...keys] = names;
  const { around, body } = topLevel(module);
  const declared = findBinding(around, name)?.node;
  const exported = (body as readonly AnyNode[]).find(
    (one) => one.type === "ExportDefaultDeclaration",
  )?.declaration;
  const declarator = declared?.type === "VariableDeclarator" ? declared : undefined;
  if (assignedAnywhere(module.program).has(name)) return undefined;
  // The default export of CommonJS holds the named ones.
  if (name === "default" && !exported) return expressionFor(module, keys);
  if (name === "default" && exported?.type === "Identifier")
    return expressionFor(module, [exported.name, ...keys]);
  let node: AnyNode | null | undefined = name === "default" ? exported : declarator?.init;
  // A name in a pattern stands for itself, and brings its declaration along.
  if (declarator && declarator.id.type !== "Identifier") node = nameIn(declarator.id, name);
  let depth = 0;
  for (; node?.type === "ObjectExpression" && depth < keys.length; depth++) {
    const property: AnyNode | undefined = node.properties.findLast(
      (one) => one.type !== "Property" || chainOf(one.key)?.root === keys[depth],
    );
    if (property?.type !== "Property") break;
    node = property.value;
  }
  return node ? { node, keysLeft: keys.length - depth, isProperty: depth > 0 } : undefined;
}

const nameIn = (pattern: AnyNode, name: string): AnyNode | undefined =>
  usesIn(pattern).find(({ root, node }) => root === name && node.type === "Identifier")?.node;

/** Whether evaluating the expression now gives something other than the `value` that the module computed. */
function isOutdated(module: Module, { node, isProperty }: Expression, value: unknown): boolean {
  const expression = module.source.slice(node.start, node.end);
  if (typeof value === "function") return false;
  const text = `${declarationsFor(module, node, new Set())}(${expression})`;
  if (!readsContext.test(text) || varying.test(text)) return false;
  const now = compute(text, process.env);
  const atStart = compute(text, startVariables());
  // `had` is the program's value, `has` the one computed now, and `first` the one from the initial environment.
  const differs = (had: unknown, has: unknown, first: unknown, depth: number): boolean => {
    if (isObject(had) && isObject(has))
      return (
        depth < serializeLimits.constantDepth &&
        Object.keys(has).some((key) =>
          differs(member(had, key), member(has, key), member(first, key), depth + 1),
        )
      );
    if (isObject(had) || isObject(has) || Object.is(had, has)) return false;
    if (depth === 0 && !isProperty) return true;
    // A property may have been assigned since, which workers repeat.
    return Object.is(had, first) || (readsDirectory.test(text) && isMovedPath(had, has));
  };
  return now !== undefined && differs(value, now.value, atStart?.value, 0);
}

/** Whether two paths differ only in the working directory. */
function isMovedPath(had: unknown, has: unknown): boolean {
  const cwd = process.cwd();
  if (typeof had !== "string" || typeof has !== "string" || cwd === startVariables().PWD)
    return false;
  return path.isAbsolute(had) && has.startsWith(cwd) && had.endsWith(has.slice(cwd.length));
}

/** The text of the module's constants and functions that a node needs. Any other variable stays undefined. */
function declarationsFor(module: Module, node: AnyNode, seen: Set<AnyNode>): string {
  const { around } = topLevel(module);
  let text = "";
  for (const { root, ancestors } of usesIn(node)) {
    const binding = findBinding(ancestors, root) ? undefined : findBinding(around, root);
    if (binding === undefined || assignedAnywhere(module.program).has(root)) continue;
    const record = importRecord(root, binding, module.url);
    const builtin = /^(?:node:)?(path|process)$/.exec(record?.specifier ?? "")?.[1];
    const keys = record?.path.filter((key) => key !== "default") ?? [];
    if (builtin) text += `var ${root} = ${["acme$", builtin, ...keys].join(".")};`;
    const declared = binding.node;
    const isConstant = declared.type === "VariableDeclarator" && binding.kind === "const";
    if (record || seen.has(declared) || !(isConstant || binding.kind === "function")) continue;
    seen.add(declared);
    if (isFilledLater(module, root)) continue;
    text += declarationsFor(module, declared, seen);
    text += `${isConstant ? "const " : ""}${module.source.slice(declared.start, declared.end)};`;
  }
  return text;
}

/** Whether the module changes an object after its declaration, which then does not tell its content. */
const isFilledLater = ({ program }: Module, name: string): boolean =>
  usesIn(program).some(
    ({ root, kind, path }) =>
      root === name && (kind === "write" || (kind === "call" && mutators.test(path.at(-1) ?? ""))),
  );

/** Returns undefined if the text needs more than variables and paths. */
function compute(text: string, variables: Variables): { value: unknown } | undefined {
  // A promise could reject, with nobody to handle it.
  if (/\b(?:async|Promise)\b|\bimport\s*\(/.test(text)) return undefined;
  const { argv, platform } = process;
  const fakeProcess = {
    env: { ...variables },
    cwd: () => process.cwd(),
    argv: [...argv],
    platform,
  };
  const strict = new Proxy(fakeProcess, {
    get: (target, key) => (key in target ? Reflect.get(target, key) : assert.fail()),
  });
  const context = { process: strict, acme$: { process: strict, path } };
  const options = { timeout: serializeLimits.constantTimeoutMs };
  return orElse(() => ({ value: runInNewContext(text, context, options) }), undefined);
}

/** The environment that the process was started with; empty where the system does not show it. */
function startVariables(): Variables {
  const entries = orElse(() => readFileSync("/proc/self/environ", "utf8"), "").split("\0");
  return Object.fromEntries(entries.map((entry) => entry.split(/=(.*)/s)));
}
