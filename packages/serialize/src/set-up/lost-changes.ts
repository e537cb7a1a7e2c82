// Every worker has its own copy of a function's variables, so calls cannot use one to pass values to each other or back
// to the program. `assertNoLostChanges` refuses a map that tries to, as with `total += x`. Caches, scratch space and
// counters that nobody reads are allowed, because the results equal those of a plain loop.
import { looksLikeGenerator } from "../inspect/generators.js";
import { type AnyNode, isFunction } from "../inspect/syntax.js";
import { FunctionShipError } from "../ship-error.js";
import { importOf } from "./changes.js";
import { isCollection, isObject, type LiveCode, variableOf } from "./live-code.js";
import type { ProgramFrame } from "./program-statements.js";
import type { Reach, ReachedUse } from "./reach.js";
import { chainOf, isDiscarded, mutators, type Use, usesIn } from "./uses.js";

/** @param isTask - whether the function is that of a future, which may keep a state per worker in its module */
export function assertNoLostChanges(
  fn: object,
  reach: Reach,
  frames: readonly ProgramFrame[],
  isTask: boolean,
) {
  for (const uses of reach.uses.values()) {
    for (const write of uses.filter(isWrite)) {
      const { level } = write.variable;
      if (reach.hasSharedMemory && writesSharedMemory(fn, reach, write))
        throw lostError(write, "which is on a SharedArrayBuffer that workers get a copy of");
      if (level === "parameter" || level === "global") continue;
      // Skip random generators. Whether they repeat their numbers is checked while the calls run.
      const { node, text } = write.code;
      if (isFunction(node) && node.params.length === 0 && looksLikeGenerator(text)) continue;
      const related = uses.filter((use) => overlaps(use, write));
      const isWorkerState = isTask && level === "module" && reach.files.has(write.code.url);
      if (level !== "this" && !isWorkerState && isCarriedOver(write, related))
        throw lostError(write, "and later calls use its value");
      if (!isCache(write, related) && isReadAfterMap(write, reach, frames))
        throw lostError(write, "which the program reads after the map");
    }
  }
}

const lostError = ({ root, code: { location } }: ReachedUse, reason: string) =>
  new FunctionShipError("CHANGES_VARIABLE", {
    what: `the function at ${location} changes '${root}', ${reason}; but every worker changes its own copy`,
    hint:
      "return what a call computes and combine the results afterwards; " +
      "to number the calls, use getTaskContext().taskId",
  });

const collectionMethodOf = (use: ReachedUse): string | undefined =>
  use.kind === "call" && !use.cut && isCollection(use.values.at(-2)) ? use.path.at(-1) : undefined;

export const isWrite = (use: ReachedUse): boolean =>
  use.kind === "write" || mutators.test(collectionMethodOf(use) ?? "");

/** The path of the value that a write changes. For `a.list.push(x)` it is `list`. */
const targetOf = (use: ReachedUse) => (collectionMethodOf(use) ? use.path.slice(0, -1) : use.path);

/** Whether a use touches what a write changes, because one path is a prefix of the other. */
const overlaps = (use: Use, write: ReachedUse): boolean =>
  targetOf(write).every((key, at) => (use.path[at] ?? key) === key);

const isPrinted = ({ ancestors }: Use): boolean =>
  ancestors.some(
    (node) =>
      node.type === "CallExpression" &&
      /^(?:console|process|log(?:ger)?)$/.test(chainOf(node.callee)?.root ?? ""),
  );

/** Returns the uses that read the value, except those that only print it or accumulate into the same variable. */
const readsOf = (related: readonly ReachedUse[]): ReachedUse[] =>
  related.filter((use) => {
    if (isPrinted(use) || guardsPrint(use)) return false;
    if (isWrite(use))
      return !isDiscarded(use) || use.ancestors.at(-1)?.type === "ArrowFunctionExpression";
    return !related.some(
      (one) => isWrite(one) && accumulates(one) && use.ancestors.includes(one.node),
    );
  });

/** As in `if (count % 100 === 0) console.log(count)`. */
function guardsPrint({ ancestors, node }: Use): boolean {
  const guard = ancestors.findLast(({ type }) => type === "IfStatement");
  if (guard?.type !== "IfStatement" || guard.alternate || node.end > guard.test.end) return false;
  const body =
    guard.consequent.type === "BlockStatement" ? guard.consequent.body : [guard.consequent];
  return body.every(
    (one) =>
      one.type === "ExpressionStatement" &&
      /^(?:console|process|log(?:ger)?)$/.test(chainOf(one.expression)?.root ?? ""),
  );
}

/**
 * Returns the operator by which a write builds on the old value, such as `+` for `n++` or `n += x`. Any formula of
 * the old value counts as `+`. Returns undefined if the write replaces the value.
 */
function accumulates(use: ReachedUse): string | undefined {
  const { node, root } = use;
  if (node.type === "UpdateExpression") return node.operator[0];
  const isSet = collectionMethodOf(use) === "set" && node.type === "CallExpression";
  if (!isSet && node.type !== "AssignmentExpression") return undefined;
  if (node.type === "AssignmentExpression" && /^(?:[-+*/%^]|\*\*)=$/.test(node.operator))
    return node.operator[0];
  const value =
    node.type === "AssignmentExpression"
      ? node.right
      : (node as { arguments: AnyNode[] }).arguments[1];
  if (value?.type !== "BinaryExpression" && chainOf(value)?.root !== "Math") return undefined;
  const textOf = (part: AnyNode) =>
    JSON.stringify(part, (key, one) =>
      /^(?:start|end)$/.test(key) || typeof one === "bigint" ? undefined : one,
    );
  const isOld = (one: Use) =>
    node.type === "AssignmentExpression"
      ? textOf(one.node) === textOf(node.left)
      : one.root === root && one.path.at(-1) === "get";
  return usesIn(value as AnyNode).some(isOld) ? "+" : undefined;
}

/** Whether a call starts from what earlier calls have added up. One that resets or undoes it does not. */
function isCarriedOver(write: ReachedUse, related: readonly ReachedUse[]): boolean {
  const direction = accumulates(write);
  const isUndone = related.some((use) => isWrite(use) && accumulates(use) !== direction);
  return direction !== undefined && !isUndone && readsOf(related).length > 0;
}

/** Whether the function looks up what it has stored. */
function isCache(write: ReachedUse, related: readonly ReachedUse[]): boolean {
  const { node, values } = write;
  if (node.type === "AssignmentExpression" && /^[?|&]{2}=$/.test(node.operator)) return true;
  const value = values[targetOf(write).length];
  const mayHoldResults = isObject(value) || value === undefined || value === null;
  return mayHoldResults && !accumulates(write) && readsOf(related).some((use) => !isWrite(use));
}

/** Whether the program's source reads the written variable after the map, outside of the functions that are sent. */
function isReadAfterMap(write: ReachedUse, reach: Reach, frames: readonly ProgramFrame[]): boolean {
  const sent = [...reach.functions.values()].flatMap((code) => code ?? []);
  return frames.some(({ url, program, offset, nodes }) => {
    const code: LiveCode = { url, around: [], uses: [], read: () => undefined };
    const declared = write.variable.binding?.node.start;
    return usesIn(program).some((use) => {
      const { start } = use.node;
      if (use.kind === "write" || start <= offset) return false;
      if (
        use.ancestors.some(
          (node) =>
            isFunction(node) && !nodes.includes(node) && node.type === "FunctionDeclaration",
        )
      )
        return false;
      if (
        sent.some(
          (one) => one.url === url && one.start <= start && start < one.start + one.text.length,
        )
      )
        return false;
      if (url !== write.code.url) {
        const record = importOf(code, use);
        const names = [...(record?.path ?? []), ...use.path];
        return (
          record?.specifier === write.code.url &&
          write.variable.level === "module" &&
          names.includes(write.root)
        );
      }
      const isSame =
        use.root === write.root && variableOf(code, use).binding?.node.start === declared;
      return declared !== undefined && isSame && overlaps(use, write);
    });
  });
}

function writesSharedMemory(fn: object, reach: Reach, write: ReachedUse): boolean {
  const { variable, code, values, node } = write;
  if (node.type === "CallExpression" && chainOf(node.callee)?.root === "Atomics") return true;
  if (variable.level === "parameter")
    return (
      (write.cut === "key" || /^\d+$/.test(write.path.at(-1) ?? "")) &&
      code === reach.functions.get(fn)
    );
  return values.some((one) => ArrayBuffer.isView(one) && one.buffer instanceof SharedArrayBuffer);
}
