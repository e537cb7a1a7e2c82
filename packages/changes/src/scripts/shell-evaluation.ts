// Bash runs some values as code even if they are quoted: in `eval`, in arithmetic, and in `sh -c`. An input of a call
// that reaches such a place could run commands. `findEvaluatedInput` searches a script for these places.

import type { Command, SyntaxNode, TestExpression, Word } from "unbash";
import { childrenOf, parseInPieces } from "./shell-syntax.js";

/** A piece of text that bash evaluates, with the name of the construct for messages. */
type Evaluation = readonly [construct: string, code: string];

/**
 * @internal Returns the name of the first construct that evaluates an input. Also follows inputs through
 * assignments, as in `n=$1; echo $((n + 1))`.
 *
 * @param input - matches a reference to an input
 */
export function findEvaluatedInput(script: string, input: RegExp): string | undefined {
  const nodes = parseInPieces(script).flatMap(withDescendants);
  const inputVariables = new Set<string>();
  const hasInput = (text: string) =>
    input.test(text) || text.split(/\W+/).some((word) => inputVariables.has(word));
  for (const [name, value] of nodes.flatMap(assignmentsIn))
    if (hasInput(value)) inputVariables.add(name);
  return nodes.flatMap(evaluationsIn).find(([, code]) => hasInput(code))?.[0];
}

const withDescendants = (node: SyntaxNode): SyntaxNode[] => [
  node,
  ...childrenOf(node).flatMap(withDescendants),
];

const textOf = (words: readonly ({ readonly text: string } | undefined)[]): string =>
  words.map((word) => word?.text ?? "").join(" ");

function assignmentsIn(node: SyntaxNode): (readonly [name: string, value: string])[] {
  if (node.type === "For") return [[node.name.value, textOf(node.wordlist ?? [])]];
  if (node.type !== "Assignment" && node.type !== "Word") return [];
  // A word assigns too, as in `env n=1 fit`. What a command prints is no longer the input.
  const [, name, value = ""] = /^(\w+)(?:\[.*?\])?\+?=(?!"?\$\()(.*)/s.exec(node.text) ?? [];
  return name === undefined ? [] : [[name, value]];
}

function evaluationsIn(node: SyntaxNode): Evaluation[] {
  const arithmetic = (code: string): Evaluation[] => [["arithmetic", code]];
  switch (node.type) {
    case "ArithmeticExpansion":
      return arithmetic(node.text);
    case "ArithmeticCommand":
      return arithmetic(node.body);
    case "ArithmeticWord":
      return arithmetic(node.value);
    case "Assignment":
    case "ParameterExpansion":
      return arithmetic(textOf([node.index]));
    case "Slice":
      return arithmetic(textOf([node.offset, node.length]));
    case "ArrayValue":
      return node.elements.flatMap(({ text }) => arithmetic(/^\[.*\]\+?=/s.exec(text)?.[0] ?? ""));
    case "TestUnary":
    case "TestBinary":
      return arithmetic(textOf(numericOperands(node)));
    case "Command":
      return commandEvaluations(node);
    default:
      return [];
  }
}

function numericOperands(test: TestExpression): Word[] {
  if (test.type === "TestUnary") return test.operator === "-v" ? [test.operand] : [];
  const isNumeric = test.type === "TestBinary" && /^-(?:eq|ne|[lg][te])$/.test(test.operator);
  return isNumeric ? [test.left, test.right] : [];
}

function commandEvaluations({ name, args }: Command): Evaluation[] {
  const all = name === undefined ? [] : [name, ...args];
  const words = all.map((word) => (word.type === "Word" ? word.value : word.text));
  const [program = "", ...rest] = words.filter((word) => !/^(?:command|builtin)$/.test(word));
  if (program === "eval" || program === "trap") return [["eval", rest.join(" ")]];
  const declaresNumber =
    /^(?:declare|local|typeset)$/.test(program) && rest.some((word) => /^-\w*[ina]/.test(word));
  if (program === "let" || declaresNumber) return [["arithmetic", rest.join(" ")]];
  // Any program may start the shell, as `xargs` and `srun` do.
  const shellAt = words.findIndex((word) => /(?:^|\/)(?:ba|da|k|z)?sh$/.test(word));
  const optionAt = words.findIndex((word, at) => at > shellAt && /^-\w*c$/.test(word));
  if (shellAt < 0 || optionAt < 0) return [];
  return [["the script of another shell", words[optionAt + 1] ?? ""]];
}
