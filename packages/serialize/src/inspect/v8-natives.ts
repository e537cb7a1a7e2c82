// Locates a function and reads its script through V8's intrinsics, which need no debugger.

import type v8 from "node:v8";
import { builtinModule } from "../modules/native-import.js";
import { isNativeText } from "./builtins.js";

/**
 * V8 intrinsics that locate a function. Comparing source text is not enough, because the same text
 * elsewhere has different surrounding variables and a different location in stack traces.
 */
interface Natives {
  locationKey(fn: object): string;
  source(fn: object): unknown;
}

let natives: Natives | undefined;
/** Whether the intrinsics are unavailable, because they are forbidden or the engine is not V8. */
let areNativesUnavailable = false;

/**
 * Returns a key for a function's script and position, shared only by closures created at the same place.
 * This takes 0.1 µs, compared with 0.1 ms through the inspector.
 *
 * @param fn - must not be a class
 * @returns undefined for native, bound and proxied functions, or if the intrinsics are unavailable
 */
export function codeLocationKey(fn: object): string | undefined {
  return queryV8(fn, (v8) => v8.locationKey(fn));
}

/**
 * Returns the source of a function's script, without making the inspector list all scripts.
 *
 * @returns undefined in the same cases as {@link codeLocationKey}
 */
export function scriptText(fn: object): string | undefined {
  const text = queryV8(fn, (v8) => v8.source(fn));
  return typeof text === "string" ? text : undefined;
}

function queryV8<T>(fn: object, query: (v8: Natives) => T): T | undefined {
  // V8 aborts the process if these intrinsics receive a function that has no script.
  if (isNativeText(Function.prototype.toString.call(fn))) return undefined;
  if (areNativesUnavailable) return undefined;
  natives ??= compileNatives();
  try {
    return natives && query(natives);
  } catch {
    // V8 discards unused bytecode, and cannot recompile it without the natives syntax flag.
    natives = compileNatives();
    return natives && query(natives);
  }
}

function compileNatives(): Natives | undefined {
  try {
    const compiled = withNativesSyntax(() => {
      const location =
        "return %FunctionGetScriptId(fn) + ':' + %FunctionGetScriptSourcePosition(fn)";
      const intrinsics = {
        locationKey: new Function("fn", location),
        source: new Function("fn", "return %FunctionGetScriptSource(fn)"),
      } as unknown as Natives;
      // Call both now, because V8 compiles lazily, and check them against a known function.
      const hasSource = String(intrinsics.source(compileNatives)).includes("compileNatives");
      return hasSource && /^\d+:\d+$/.test(intrinsics.locationKey(compileNatives))
        ? intrinsics
        : undefined;
    });
    if (compiled !== undefined) return compiled;
  } catch {
    // The engine is not V8, or generating code from strings is forbidden.
  }
  areNativesUnavailable = true;
  return undefined;
}

/** Runs `compile` with natives syntax. Flags cannot be queried, so the flag is toggled only if a first try fails. */
function withNativesSyntax<T>(compile: () => T): T {
  try {
    return compile();
  } catch (error) {
    if ((error as Error).name !== "SyntaxError") throw error;
  }
  const { setFlagsFromString } = builtinModule("node:v8") as typeof v8;
  setFlagsFromString("--allow-natives-syntax");
  try {
    return compile();
  } finally {
    setFlagsFromString("--no-allow-natives-syntax");
  }
}
