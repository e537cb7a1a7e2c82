// Which parameter of a function an argument ends up in, also through `bind`.
// Reads the function's text; must not know who calls it.
import { isNativeText } from "./builtins.js";
import { inspectFunction } from "./inspector.js";
import { isFunction, parseFunctionText } from "./syntax.js";

/**
 * The name of the parameter at a position, if it is a plain name with a default value.
 *
 * @example
 * ```ts
 * defaultedParameter((x: number, sigma = 1) => x * sigma, 1); // "sigma"
 * ```
 */
export function defaultedParameter(fn: object, position: number): string | undefined {
  const text = Function.prototype.toString.call(fn);
  if (isNativeText(text)) {
    const { bound } = inspectFunction(fn);
    return bound && defaultedParameter(bound.target, position + bound.args.length);
  }
  const node = parseFunctionText(text)?.node;
  const parameter = node !== undefined && isFunction(node) ? node.params[position] : undefined;
  if (parameter?.type !== "AssignmentPattern") return undefined;
  return parameter.left.type === "Identifier" ? parameter.left.name : undefined;
}
