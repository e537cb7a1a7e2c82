// Lists the statements that the user's program has run before starting a map, so that find-set-up.ts can search them.
// `programFrames` finds the user's code on the call stack. `statementsSoFar` returns, in order, the statements before
// each frame's position, and the rest of any loop around the map.
import { createRequire } from "node:module";
import { orElse } from "@acme/runtime/values";
import { importRecord, mainFile } from "../functions/imports.js";
import { type CallFrame, callFrames, runningScopes, scriptAt } from "../inspect/call-frames.js";
import type { FunctionScope, LoadedScript } from "../inspect/inspector.js";
import {
  type AnyNode,
  childrenOf,
  enclosingNodes,
  findBinding,
  isFunction,
  type Program,
  parseScript,
} from "../inspect/syntax.js";
import { withInterop } from "../load/modules.js";
import { stripQuery } from "../modules/native-import.js";
import { filePath, scriptUrl } from "../modules/specifiers.js";
import { shippedNames } from "../values/document.js";
import { isOwnFile, type LiveCode, lookUp, member, moduleDepth } from "./live-code.js";
import { usesIn } from "./uses.js";

export interface ProgramFrame extends CallFrame {
  readonly script: LoadedScript;
  readonly program: Program;
  /** The nodes around the position, outermost first. */
  readonly nodes: readonly AnyNode[];
}

export interface Statement extends LiveCode {
  readonly node: AnyNode;
  readonly frame: ProgramFrame;
  readonly isTopLevel: boolean;
  /** Whether it is in a loop around the map, and whether it comes after the map there. */
  readonly isInLoop: boolean;
  readonly isLater: boolean;
  /** Whether V8 still knows the value of a variable. */
  knows(name: string): boolean;
}

/** Returns the user's frames, outermost first. There are none under a test runner that rewrites imports. */
export function programFrames(): ProgramFrame[] {
  const userFrames = callFrames().filter(({ url }) => isOwnFile(url));
  const main = scriptUrl(mainFile() ?? "");
  // A main file that has started an async function without awaiting it has run to its end.
  if (
    userFrames.length > 0 &&
    isOwnFile(main) &&
    !userFrames.some(({ url }) => stripQuery(url) === main)
  )
    userFrames.unshift({ url: main, offset: Number.POSITIVE_INFINITY, place: "", scriptHash: "" });
  const frames: ProgramFrame[] = [];
  for (const frame of userFrames.toReversed()) {
    const script = scriptAt(frame.url, frame.scriptHash);
    if (script?.source.includes("__vite_ssr_")) return [];
    const program = script && !script.source.includes(shippedNames.setter) && parseScript(script);
    if (!script || !program) continue;
    const offset = Math.min(frame.offset, program.end);
    frames.unshift({ ...frame, script, program, nodes: enclosingNodes(program, offset) });
  }
  return frames;
}

/** The statements of a module, and the nodes around them. */
export function topLevel({ program }: Pick<ProgramFrame, "program">) {
  const last = program.body.at(-1);
  const call = last?.type === "ExpressionStatement" ? last.expression : undefined;
  const callee = call?.type === "CallExpression" ? call.callee : undefined;
  const around = [program, last, call, callee] as AnyNode[];
  if (callee && isFunction(callee) && callee.body.type === "BlockStatement")
    if (moduleDepth(around) > 1)
      return { around: [...around, callee.body], body: callee.body.body };
  return { around: [program], body: program.body as readonly AnyNode[] };
}

export function statementsSoFar(frames: readonly ProgramFrame[]): Statement[] {
  let paused: ReturnType<typeof runningScopes> | undefined;
  const scopesOf = (frame: ProgramFrame): readonly FunctionScope[] => {
    paused ??= runningScopes(new Set(frames.map(({ url }) => url)));
    const inScript = paused.filter(({ url }) => url === frame.url);
    // V8 has no frame for a function that is awaiting. Fall back on the outer scopes of the running ones.
    const outer = inScript.flatMap(({ scopes }) =>
      scopes.filter(({ kind }) => /module|closure/.test(kind)),
    );
    return inScript.find(({ place }) => place === frame.place)?.scopes ?? outer;
  };
  const seen = new Set<AnyNode>();
  const isInLoop = (frame: ProgramFrame) => frame.nodes.some(isLoop);
  return frames.flatMap((frame, at) =>
    placesBefore(frame, frames.slice(0, at).some(isInLoop))
      .filter(({ node }) => !seen.has(node) && seen.add(node))
      .map((place) => toStatement(frame, place, () => scopesOf(frame))),
  );
}

type Place = Pick<Statement, "node" | "around" | "isTopLevel" | "isInLoop" | "isLater">;

const isLoop = ({ type }: AnyNode): boolean => /^(?:For|While|DoWhile)/.test(type);

/** Lists the statements before a frame's position in each enclosing block, and in a loop also those after it. */
function placesBefore(frame: ProgramFrame, isCalledInLoop: boolean): Place[] {
  const top = topLevel(frame);
  const nodes = frame.nodes.length < top.around.length ? top.around : frame.nodes;
  return nodes.flatMap((block, at) => {
    const isTopLevel = at === top.around.length - 1;
    const isList = /^(?:Program|BlockStatement|SwitchCase)$/.test(block.type);
    if (!isList || at < top.around.length - 1) return [];
    const [around, inner] = [nodes.slice(0, at + 1), nodes[at + 1]];
    const isInLoop = !isTopLevel && (isCalledInLoop || around.some(isLoop));
    const end = isTopLevel ? topLevelEnd(frame, top.body, inner) : frame.offset;
    return childrenOf(block)
      .filter((node) => node !== inner && (node.end <= end || isInLoop))
      .map((node) => ({ node, around, isTopLevel, isInLoop, isLater: node.end > end }));
  });
}

/**
 * Returns the offset up to which the module's top level has run. If the frame is inside a declared function, that
 * is the first top-level statement that calls the function, or infinity if there is none.
 */
function topLevelEnd(frame: ProgramFrame, body: readonly AnyNode[], inner: AnyNode | undefined) {
  const declared = frame.nodes.find(
    (node) => node.type === "FunctionDeclaration" || node.type === "VariableDeclarator",
  );
  const name = declared?.id?.type === "Identifier" ? declared.id.name : undefined;
  const isInFunction =
    declared && frame.nodes.slice(frame.nodes.indexOf(declared)).some(isFunction);
  const isHeld =
    declared?.type === "FunctionDeclaration" || (declared?.init && isFunction(declared.init));
  if (!isInFunction || !isHeld) return frame.offset;
  const start = body.find(
    (node) =>
      node !== inner &&
      !isFunction(node) &&
      usesIn(node).some((use) => use.root === name && use.kind === "call"),
  );
  return start?.start ?? Number.POSITIVE_INFINITY;
}

/** Adds access to the current values of the variables that a statement sees. */
function toStatement(
  frame: ProgramFrame,
  place: Place,
  scopes: () => readonly FunctionScope[],
): Statement {
  const { url, nodes } = frame;
  // A variable of an inner block may hide the one that the statement means.
  const visible = (name: string) => {
    const holders = scopes().filter(({ variables }) => Object.hasOwn(variables, name));
    const isHidden = findBinding(nodes, name) !== findBinding(place.around, name);
    return isHidden && nodes.length > place.around.length ? holders.slice(1).slice(-1) : holders;
  };
  const read = (name: string) => {
    const holders = visible(name);
    if (holders.length > 0) return lookUp(holders, name);
    const binding = findBinding(place.around, name);
    const record = binding && importRecord(name, binding, url);
    if (record === undefined) return undefined;
    // The module is loaded, so this runs no code.
    const load = () =>
      createRequire(stripQuery(url))(filePath(record.specifier) ?? record.specifier);
    return record.path.reduce(member, withInterop(orElse(load, undefined), record.interop));
  };
  const knows = (name: string) => visible(name).length > 0;
  return { ...place, url, frame, uses: usesIn(place.node), read, knows };
}
