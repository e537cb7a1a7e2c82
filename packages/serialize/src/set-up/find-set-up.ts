// Before it starts a map, a program may import plugins or configure libraries, as in `dayjs.extend(utc)`. Workers do
// not run the program, so they must repeat this "set-up". `findSetUp`, the entry point of this folder, searches the
// statements that have run so far, and returns the steps for workers. For an assignment, it sends the resulting value,
// which is correct however it was computed. Only function calls are run again.
//
// `findSetUp` runs the checks that may refuse a map, and `SetUpSearch` turns the statements into steps. It relies
// on reach.ts (what the function uses), program-statements.ts (what has run), changes.ts (what a statement changes)
// and steps.ts (the code of a step).

import { isBuiltin } from "node:module";
import { isAcmeError } from "@acme/protocol";
import { isProgramGlobal, setUpGlobals } from "../functions/captures.js";
import { type AnyNode, assignmentTarget, findBinding, isFunction } from "../inspect/syntax.js";
import { specifiersIn } from "../modules/versions.js";
import { appliedSteps, receivedSetUps, type SetUpStep, stateDigest } from "./apply-set-up.js";
import { type Change, EffectSearch, importOf, isOfLogging } from "./changes.js";
import { assertNoEarlyConstants } from "./early-constants.js";
import { isLazyWrite } from "./lazy-values.js";
import {
  isObject,
  isOwnFile,
  type LiveFunction,
  urlOf,
  valuesAlong,
  variableOf,
} from "./live-code.js";
import { isLogSetting } from "./log-settings.js";
import { assertNoLostChanges } from "./lost-changes.js";
import {
  type ProgramFrame,
  programFrames,
  type Statement,
  statementsSoFar,
  topLevel,
} from "./program-statements.js";
import { Reach } from "./reach.js";
import { importSteps, importsIn } from "./repeated-imports.js";
import { chainText, copyStep, globalsStep, leftBehindError, Replay } from "./steps.js";
import { keyOf, mutators, runsAtOnce, type Use, usesIn } from "./uses.js";

/**
 * Returns the steps that give a worker the program's set-up. Call it while the program starts the map.
 *
 * @param args - the arguments that all calls share, and a sample of the others
 * @returns undefined if the program's code cannot be read, as at a prompt
 * @throws FunctionShipError if calls would not give the values of a loop
 * @example
 * ```ts
 * saved.setUp = saved.take(findSetUp(fn, args));
 * ```
 */
export function findSetUp(
  fn: object,
  args: readonly unknown[],
  { isTask = false } = {},
): readonly SetUpStep[] | undefined {
  const received = receivedSetUps.get(fn);
  if (received !== undefined) return received;
  try {
    const frames = process.versions.bun ? [] : programFrames();
    if (frames.length === 0) return appliedSteps().length > 0 ? appliedSteps() : undefined;
    const reach = new Reach([fn, ...args], new Set(frames.map(({ url }) => url)));
    assertNoLostChanges(fn, reach, frames, isTask);
    assertNoEarlyConstants(reach);
    const site = JSON.stringify([
      frames.map(({ url, offset }) => url + offset),
      [...reach.words],
      [...reach.files],
      [...reach.packages],
    ]);
    const search = new SetUpSearch(reach, frames);
    const steps =
      sitesWithoutSetUp.has(site) || frames.every(isSelfContained) ? [] : search.steps();
    const mayGetSetUp = search.hasLaterCalls || frames.some(hasComputedImport);
    if (steps.length === 0 && !mayGetSetUp) sitesWithoutSetUp.add(site);
    return [...appliedSteps(), ...steps];
  } catch (error) {
    if (isAcmeError(error, "NO_INSPECTOR")) return undefined;
    throw error;
  }
}

const hasComputedImport = ({ script }: Pick<ProgramFrame, "script">): boolean =>
  /\b(?:import|require)\((?!\s*(?:"[^"]*"|'[^']*')\s*[,)])/.test(script.source);

/** Whether a script has neither a module nor a global to change, which shows without the debugger. */
const isSelfContained = ({ script, program }: ProgramFrame): boolean =>
  !hasComputedImport({ script }) &&
  specifiersIn(script.source).every((name) => isBuiltin(name) || name.startsWith("@acme/")) &&
  usesIn(program).every(
    (use) => use.kind !== "write" || use.root === "process" || findBinding(use.ancestors, use.root),
  );

/** Places and functions of earlier maps, so that a loop of small maps does not enable the debugger each time. */
const sitesWithoutSetUp = new Set<string>();
/** The steps of earlier rounds of a loop that add to a library, by the statement's node. */
const earlierRounds = new WeakMap<object, { steps: SetUpStep[]; values: unknown[] }>();
const addsToLibrary = /^(?:use|extend|add|mixin|import|plugin|register|createUnit)/;
/** Statements in loops that an earlier map has seen. */
const visited = new WeakSet<object>();

const isConstructor = (node: AnyNode): boolean =>
  node.type === "MethodDefinition" && node.kind === "constructor";

/** The search for one map. Call `steps` once. It returns imports first, then changes, and then checks. */
class SetUpSearch {
  /** Whether a loop around the map goes on to a call that the next round needs. */
  hasLaterCalls = false;
  readonly #reach: Reach;
  readonly #frames: readonly ProgramFrame[];
  readonly #steps: SetUpStep[] = [];
  readonly #copies = new Map<string, SetUpStep>();
  readonly #checks: SetUpStep[] = [];
  readonly #replayed = new Set<string>();

  constructor(reach: Reach, frames: readonly ProgramFrame[]) {
    this.#reach = reach;
    this.#frames = frames;
  }

  steps(): SetUpStep[] {
    const globals = [...this.#reach.uses.values()]
      .flat()
      .flatMap(({ variable, root, path, kind }) => {
        const name = /^global(?:This)?$/.test(root) ? path[0] : root;
        const isGlobal = variable.level === "global" && name !== undefined && isProgramGlobal(name);
        return isGlobal ? { name, isWritten: kind === "write" } : [];
      });
    for (const { name } of globals) setUpGlobals.add(name);
    // Workers run the top level of the modules that they import.
    const statements = statementsSoFar(this.#frames).filter(
      ({ isTopLevel, url }) => !(isTopLevel && this.#reach.files.has(url)),
    );
    for (const statement of statements) this.#addStatement(statement);
    // A call that is run again may have changed what was copied before it.
    const copies = this.#replayed.size > 0 ? [...this.#copies.values()] : [];
    const [frame] = this.#frames as [ProgramFrame];
    const needed = globals.filter(
      ({ name }) => !globals.some((one) => one.name === name && one.isWritten),
    );
    const place = { frame, around: topLevel(frame).around, node: frame.program };
    if (needed.length > 0)
      this.#checks.push(globalsStep(place, [...new Set(needed.map(({ name }) => name))]));
    const steps = [...this.#steps, ...copies, ...this.#checks];
    return [...importSteps(statements, this.#reach, this.#frames, steps.length > 0), ...steps];
  }

  /** Adds the steps for one statement: a copy of each value that can be copied, and a replay for other changes. */
  #addStatement(statement: Statement): void {
    if (importsIn(statement.node, statement.url).length > 0) return;
    const found = statement.uses
      .filter(
        (use) => use.kind !== "read" && (runsAtOnce(use) || this.#isInHandler(statement, use)),
      )
      .map((use) => {
        const search = new EffectSearch(this.#reach, this.#isRunning);
        search.visit(statement, use);
        return { use, actions: search.actions, changes: search.changes };
      });
    const isCopied = (change: Change) => this.#canCopy(statement, change);
    const calls = found.filter(({ use, changes }) => runsAtOnce(use) && !changes.every(isCopied));
    try {
      if (calls.length > 0) this.#addReplay(statement, calls);
    } catch (error) {
      if (!calls.every(({ changes }) => changes.every(isOfLogging))) throw error;
    }
    for (const change of found.flatMap(({ changes }) => changes).filter(isCopied)) {
      const { chain, code, use, kind } = change;
      const key = `${statement.url} ${kind} ${chainText(chain)}`;
      const holder = chain.path.length === 0 ? globalThis : valuesAlong(code, use, chain).at(-2);
      if (this.#copies.has(key)) continue;
      const step = copyStep(statement, change, (chain.path.at(-1) ?? chain.root) in Object(holder));
      this.#copies.set(key, step);
      this.#steps.push(step);
    }
  }

  /** A callback, such as that of a command-line option, may have run. What it assigns can be copied either way. */
  #isInHandler({ url }: Statement, { ancestors, node }: Use): boolean {
    const outermost = ancestors.findIndex(isFunction);
    const isSent = (code: LiveFunction | undefined) =>
      code?.url === url && code.start <= node.start && node.end <= code.start + code.text.length;
    return (
      ancestors[outermost - 1]?.type === "CallExpression" &&
      ![...this.#reach.functions.values()].some(isSent)
    );
  }

  readonly #isRunning = ({ url, start, text }: LiveFunction): boolean =>
    this.#frames.some(
      (one) => one.url === url && start <= one.offset && one.offset < start + text.length,
    );

  /**
   * Whether a change can be sent as a value, which requires that the statement's module can name the changed
   * object.
   */
  #canCopy(statement: Statement, { kind, code, use }: Change): boolean {
    if (kind !== "property" && kind !== "content") return false;
    const { level } = variableOf(code, use);
    if (level === "global") return true;
    const isInScope = code === statement || (code.url === statement.url && level === "module");
    return isInScope && level !== "local" && importOf(code, use) !== undefined;
  }

  /** Adds a step that runs the statement again on workers. Throws if that would be unsafe. */
  #addReplay(
    statement: Statement,
    calls: readonly { use: Use; actions: string[]; changes: Change[] }[],
  ): void {
    const { node, isInLoop, isLater } = statement;
    const names = calls.map(({ use }) => chainText(use));
    if (isLater) {
      const isUndone = names.every((name) => this.#replayed.has(name));
      if (visited.has(node) && !isUndone)
        throw leftBehindError(statement, "it comes after the map in a loop");
      visited.add(node);
      this.hasLaterCalls = true;
      return;
    }
    const [action] = calls.flatMap(({ actions }) => actions);
    if (action !== undefined) throw leftBehindError(statement, `it also calls ${action}()`);
    const replay = new Replay(statement, this.#reach);
    const step = replay.step(calls.map(({ use }) => use));
    const isAdding =
      isInLoop && calls.some(({ use }) => addsToLibrary.test(use.path.at(-1) ?? use.root));
    const { steps: earlier = [], values } = earlierRounds.get(node) ?? {};
    // A round may start several maps.
    const isSameRound = values?.every((one, at) => Object.is(one, replay.values[at]));
    const steps = [...earlier.slice(0, isSameRound ? -1 : undefined), step];
    if (isAdding) earlierRounds.set(node, { steps, values: replay.values });
    this.#steps.push(...steps);
    for (const name of names) this.#replayed.add(name);
    for (const { use, changes } of calls) this.#addCheck(statement, replay, use, changes);
    for (const change of calls.flatMap(({ changes }) => changes))
      this.#addValue(statement, replay, change);
  }

  /**
   * Adds a step that assigns the primitive which a replayed statement has set, so that it counts as part of the
   * code.
   */
  #addValue(statement: Statement, replay: Replay, change: Change): void {
    const { code, kind, chain, use, value } = change;
    if (code !== statement || kind !== "property" || value === undefined || isObject(value)) return;
    if (this.#canCopy(statement, change) || isOfLogging(change)) return;
    this.#checks.push(replay.stepFor(`${chainText(chain)} = acme$now`, [use], { acme$now: value }));
  }

  /** A function of the user may give another result when it runs again, so its assignments are compared. */
  #addCheck(statement: Statement, replay: Replay, use: Use, changes: readonly Change[]): void {
    const expected = changes
      .filter((one) => one.code !== statement && one.kind !== "call")
      .flatMap((one) => (this.#isChangedByCalls(one) ? this.#settledParts(one) : one))
      .filter(({ chain }) => !isLogSetting(chain.path.at(-1) ?? chain.root))
      .map(({ chain, value }) => [[chain.root, ...chain.path], stateDigest(value)]);
    if (expected.length === 0 || importOf(statement, use) === undefined) return;
    const holder =
      use.path.length === 0 ? "undefined" : chainText({ ...use, path: use.path.slice(0, -1) });
    const name = JSON.stringify(`${use.path.at(-1) ?? use.root}()`);
    const text = `acme$.expectState(${chainText(use)}.bind(${holder}), ${name}, acme$now)`;
    this.#checks.push(replay.stepFor(text, [], { acme$now: expected }));
  }

  /** Returns the parts of a lazily initialized value that can be compared: the primitives that no call assigns. */
  #settledParts({ code, use, chain, value }: Change): Pick<Change, "chain" | "value">[] {
    if (!isLazyWrite(use, code.uses)) return [];
    if (!isObject(value)) return [{ chain, value }];
    // A library's object may hold what differs between processes, such as a file descriptor.
    const kind: unknown = Object.getPrototypeOf(value)?.constructor;
    if (kind !== Object && !(typeof kind === "function" && isOwnFile(urlOf(kind)))) return [];
    const assigned = [...this.#reach.functions.values()]
      .flatMap((one) => one?.uses ?? [])
      .filter(({ kind, ancestors }) => kind === "write" && !ancestors.some(isConstructor))
      .map(({ node }) => keyOf(assignmentTarget(node) ?? node));
    return Object.entries(Object.getOwnPropertyDescriptors(value))
      .filter(([key, field]) => !field.get && !isObject(field.value) && !assigned.includes(key))
      .map(([key, field]) => ({
        chain: { ...chain, path: [...chain.path, key] },
        value: field.value,
      }));
  }

  /** Whether the mapped function also changes this value, which may then stem from a trial call in the program. */
  #isChangedByCalls({ code, use, chain, value }: Change): boolean {
    const uses = this.#reach.uses.get(variableOf(code, use).id) ?? [];
    return uses.some(
      ({ kind, path, values }) =>
        (kind === "write" && path.every((key, at) => (chain.path[at] ?? key) === key)) ||
        (kind === "call" && mutators.test(path.at(-1) ?? "") && values.at(-2) === value),
    );
  }
}
