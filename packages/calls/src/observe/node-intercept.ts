// `intercept` wraps a function of Node, such as `fs.readFile`, so that acme can record how a call uses it. All
// hooks that node-hooks.ts installs are built on it.
import type { FindCaller } from "./node-callers.js";
import type { Recording } from "./node-recording.js";

/** What every hook needs. */
export interface HookContext {
  readonly recording: Recording;
  readonly findCaller: FindCaller;
}

export type AnyFunction = (...args: unknown[]) => unknown;

/**
 * Runs in place of the original. `trap` is the running wrapper, which `findCaller` needs to skip its frames.
 *
 * @param proceed - calls the original with `args`, whose items the hook may replace first
 */
export type Interceptor = (
  args: unknown[],
  proceed: () => unknown,
  trap: AnyFunction,
  self?: unknown,
) => unknown;

/**
 * Does nothing if this version of Node lacks the function. A proxy keeps the original's name, length,
 * prototype and properties, such as those for `util.promisify`.
 */
export function intercept(holder: object, name: string, interceptor: Interceptor): void {
  const original: unknown = Reflect.get(holder, name);
  if (typeof original !== "function") return;
  const apply = (target: AnyFunction, self: unknown, args: unknown[]): unknown =>
    interceptor(args, () => Reflect.apply(target, self, args), apply as AnyFunction, self);
  const construct = (target: AnyFunction, args: unknown[], newTarget: unknown): object => {
    const proceed = () => Reflect.construct(target, args, newTarget as AnyFunction);
    return interceptor(args, proceed, construct as AnyFunction) as object;
  };
  Reflect.set(holder, name, new Proxy(original as AnyFunction, { apply, construct }));
}
