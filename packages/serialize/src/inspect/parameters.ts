// Reads a function's parameters from its source, because `fn.length` shows neither names nor defaults.
// `parametersOf` lists all of them, and `defaultedParameter` checks a single position, also of a bound function.
import { isNativeText } from "./builtins.js";
import { inspectFunction } from "./inspector.js";
import { type AnyNode, isFunction, parseFunctionText } from "./syntax.js";

/** One parameter of a function as it was written. */
export interface Parameter {
  /** The parameter's name, or the source of its destructuring pattern. */
  readonly name: string;
  readonly isRest: boolean;
  /** Whether the default value is a number, string or boolean. */
  readonly hasPrimitiveDefault: boolean;
}

/**
 * Returns a function's parameters. Undefined if there is no source, as for native and bound functions.
 *
 * @example
 * ```ts
 * parametersOf((x: number, sigma = 1) => x * sigma)?.map(({ name }) => name); // ["x", "sigma"]
 * ```
 */
export function parametersOf(fn: object): readonly Parameter[] | undefined {
  const text = Function.prototype.toString.call(fn);
  const parsed = isNativeText(text) ? undefined : parseFunctionText(text);
  if (parsed === undefined || !isFunction(parsed.node)) return undefined;
  return parsed.node.params.map((node) => {
    const isRest = node.type === "RestElement";
    const hasDefault = node.type === "AssignmentPattern";
    const { type, start, end } = isRest ? node.argument : hasDefault ? node.left : node;
    const hasPrimitiveDefault = hasDefault && type === "Identifier" && isPrimitive(node.right);
    return {
      name: text.slice(start - parsed.offset, end - parsed.offset),
      isRest,
      hasPrimitiveDefault,
    };
  });
}

/** A literal, or arithmetic that begins with one, such as `-1` or `2 * Math.PI`. */
function isPrimitive(node: AnyNode): boolean {
  if (node.type === "UnaryExpression")
    return node.operator !== "void" && isPrimitive(node.argument);
  if (node.type === "BinaryExpression") return isPrimitive(node.left);
  return (
    node.type === "TemplateLiteral" || (node.type === "Literal" && typeof node.value !== "object")
  );
}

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
