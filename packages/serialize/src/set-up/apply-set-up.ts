// A function can arrive on a worker with a "set-up": steps that repeat what the user's program imported and configured
// before the map (see find-set-up.ts). `applySetUp` runs these steps once per process. Some steps check that the effect
// is the same as in the program.
import { hash } from "node:crypto";
import { inspect, types } from "node:util";
import { FunctionShipError } from "../ship-error.js";
import { member } from "./live-code.js";
import { Reach } from "./reach.js";

export type SetUpStep = (tools: typeof stepTools) => Promise<void>;

/** The set-up that came with each function. */
export const receivedSetUps = new WeakMap<object, readonly SetUpStep[]>();

let applied: { key: string; steps: readonly SetUpStep[]; done: Promise<void> } | undefined;

/** Returns the steps that have run in this process. If a call starts a nested map, that map needs them too. */
export const appliedSteps = (): readonly SetUpStep[] => applied?.steps ?? [];

/**
 * Runs the set-up that a function was received with, if it has one.
 *
 * @param key - identifies the set-up, which runs only once
 * @throws FunctionShipError with code SET_UP_LEFT_BEHIND if it fails
 * @example
 * ```ts
 * await applySetUp(await loadFunction(frames));
 * ```
 */
export async function applySetUp(fn: object, key = "here"): Promise<void> {
  const steps = receivedSetUps.get(fn);
  if (steps === undefined) return;
  if (applied?.key !== key || (key === "here" && applied.steps !== steps))
    applied = { key, steps, done: runSteps(steps) };
  await applied.done;
}

/** Set-up cannot be undone, so a map with another one needs a new executor. */
export function assertNoOtherSetUp(key: string | undefined): void {
  if (applied === undefined || applied.key === key) return;
  throw new FunctionShipError("MODULE_OUTDATED", {
    what: "this process has run the set-up of another map",
    hint: "start this process again",
  });
}

export const moveAdvice =
  'move the set-up into a module and import that, as in import "./setup.js", ' +
  "or pass its values to the function as arguments";

async function runSteps(steps: readonly SetUpStep[]): Promise<void> {
  try {
    for (const step of steps) await step(stepTools);
  } catch (cause) {
    throw new FunctionShipError("SET_UP_LEFT_BEHIND", {
      what: `the program's set-up cannot be repeated on a worker: ${(cause as Error)?.message}`,
      hint: moveAdvice,
      cause,
    });
  }
}

export const stateDigest = (value: unknown): string =>
  hash(
    "sha256",
    inspect(value, { depth: 6, maxArrayLength: null, maxStringLength: null, customInspect: false }),
  );

/** The helpers that generated steps call as `acme$` (see steps.ts). Stored runs depend on these names. */
const stepTools = {
  /** Replaces the content of `target` with that of `copy`, in place. */
  refill(target: object, copy: object): void {
    if (types.isTypedArray(target)) target.set(copy as never);
    else if (types.isMap(target) || types.isSet(target)) {
      target.clear();
      for (const [key, value] of (copy as Map<unknown, unknown>).entries()) {
        if (types.isMap(target)) target.set(key, value);
        else target.add(key);
      }
    } else {
      if (Array.isArray(target)) target.length = 0;
      for (const key of Object.keys(target))
        if (!Object.hasOwn(copy, key)) Reflect.deleteProperty(target, key);
      Object.assign(target, copy);
    }
  },

  /** Compares the variables that a function has assigned with those of the program. */
  expectState(fn: object, statement: string, expected: readonly [string[], string][]): void {
    const uses = [...new Reach([fn], new Set()).uses.values()].flat();
    for (const [[root, ...path], digest] of expected) {
      const digests = uses
        .filter(
          (use) => use.root === root && path.every((key, at) => (use.path[at] ?? key) === key),
        )
        .flatMap(({ values }) =>
          values.length > 0 ? stateDigest(path.reduce(member, values[0])) : [],
        );
      if (digests.length === 0 || digests.includes(digest)) continue;
      const name = [root, ...path].join(".");
      throw new Error(`after ${statement}, '${name}' has another value than in the program`);
    }
  },

  expectGlobals(names: readonly string[]): void {
    const missing = names.find((name) => !(name in globalThis));
    if (missing !== undefined) throw new Error(`it does not define the global '${missing}'`);
  },
};
