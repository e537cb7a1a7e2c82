// Templates for command arguments, with placeholders such as `-s {subject}`, `{0}`, `{2.path}` and
// `{files...}`. They are parsed once, when the command is created, and filled in on the worker. Values are
// inserted as literal text.

import { basename, dirname, parse } from "node:path";
import { ArgumentError } from "@acme/protocol";
import { isList, isPlainObject } from "@acme/runtime/values";
import { CommandInputError } from "./command-errors.js";
import { describeType, textOf } from "./value-text.js";

/** A placeholder for an input. */
interface Placeholder {
  /** The placeholder's source text. */
  readonly text: string;
  /** The index of the input. Null if the input is found by its field name instead. */
  readonly at: number | null;
  /** The path of fields to follow from the input. */
  readonly fields: readonly string[];
  /** True for `...`, which expands a list into one argument per entry. */
  readonly isSpread: boolean;
}

/** One argument, as literal texts and placeholders. This is plain data, so that it can be sent to workers. */
export type Template = readonly (string | Placeholder)[];

const placeholderPattern =
  /^(?:(\d+)|([\p{L}_$][\p{L}\p{M}\p{N}_$]*))((?:\.[\p{L}\p{M}\p{N}_$]+)*)(\.\.\.)?$/u;

/**
 * Parses one argument.
 *
 * @throws ArgumentError if a brace is neither doubled nor part of a placeholder
 */
export function readTemplate(word: string): Template {
  if (word.includes("\0"))
    throw new ArgumentError(`a command argument must not contain a NUL character: ${word}`);
  const parts: (string | Placeholder)[] = [];
  let text = "";
  for (let at = 0; at < word.length; at++) {
    const char = word[at] as string;
    if (char !== "{" && char !== "}") text += char;
    else if (word[at + 1] === char) {
      text += char;
      at += 1;
    } else {
      const end = char === "{" ? word.indexOf("}", at) : -1;
      const placeholder = end < 0 ? undefined : parsePlaceholder(word.slice(at + 1, end));
      if (placeholder === undefined) throw braceError(word);
      if (text !== "") parts.push(text);
      text = "";
      parts.push(placeholder);
      at = end;
    }
  }
  if (text !== "") parts.push(text);
  if (parts.length > 1 && parts.some((part) => typeof part !== "string" && part.isSpread)) {
    throw new ArgumentError(
      `${word}: a placeholder with ... expands to several arguments, so it must stand alone`,
    );
  }
  return parts;
}

/** Converts a template back to its source text. */
export const templateText = (template: Template): string =>
  template
    .map((part) => (typeof part === "string" ? part.replaceAll(/[{}]/g, "$&$&") : part.text))
    .join("");

function parsePlaceholder(text: string): Placeholder | undefined {
  const match = placeholderPattern.exec(text);
  if (match === null) return undefined;
  const [, position, name, rest = "", dots] = match;
  const fields = rest.split(".").filter((field) => field !== "");
  if (name !== undefined) fields.unshift(name);
  const at = position === undefined ? null : Number(position);
  return { text: `{${text}}`, at, fields, isSpread: dots !== undefined };
}

function braceError(word: string): ArgumentError {
  return new ArgumentError(
    `${JSON.stringify(word)}: a placeholder is an input position, as {0}, or a ` +
      "field name, as {subject}; for a literal brace write {{ or }}",
  );
}

/** The values of built-in placeholders, used if no input has a field of the same name. */
export type BuiltinValues = Readonly<Record<(typeof builtinNames)[number], unknown>>;

const builtinNames = ["taskId", "seed", "seed31", "attempt", "outputDir"] as const;
const isBuiltin = (name: string | undefined): name is (typeof builtinNames)[number] =>
  builtinNames.some((builtin) => builtin === name);

/** How many inputs a call must have at least. */
export function inputsNeeded(templates: readonly Template[]): number {
  const placeholders = templates.flat().filter((part) => typeof part !== "string");
  const minInputCount = ({ at, fields }: Placeholder) =>
    at !== null ? at + 1 : isBuiltin(fields[0]) ? 0 : 1;
  return Math.max(0, ...placeholders.map(minInputCount));
}

/**
 * Expands a template into one argument, or with `...` into one argument per list entry.
 *
 * @throws CommandInputError if an input is missing or cannot be converted to text
 */
export function fillWords(
  template: Template,
  inputs: readonly unknown[],
  builtins?: BuiltinValues,
): string[] {
  const [firstPart] = template;
  if (template.length === 1 && typeof firstPart === "object" && firstPart.isSpread) {
    const list = valueAt(firstPart, inputs, builtins);
    if (isList(list)) return Array.from(list, (value) => textOf(value, firstPart.text));
    throw new CommandInputError(`${firstPart.text} is ${describeType(list)}, but ... needs a list`);
  }
  return [fillText(template, inputs, builtins)];
}

/**
 * Expands a template into a single string.
 *
 * @throws CommandInputError
 */
export function fillText(
  template: Template,
  inputs: readonly unknown[],
  builtins?: BuiltinValues,
): string {
  return template
    .map((part) =>
      typeof part === "string" ? part : textOf(valueAt(part, inputs, builtins), part.text),
    )
    .join("");
}

/** The parts of a path, as in Python's `pathlib`. */
const pathParts = new Map<string, (path: string) => string>([
  ["name", (path) => basename(path)],
  ["stem", (path) => parse(path).name],
  ["parent", dirname],
]);

function valueAt(
  placeholder: Placeholder,
  inputs: readonly unknown[],
  builtins?: BuiltinValues,
): unknown {
  const { at, fields, text } = placeholder;
  if (at !== null && at >= inputs.length) {
    throw new CommandInputError(`${text} asks for input ${at}, but there are ${inputs.length}`);
  }
  const root = at === null ? findInputWithField(fields[0] as string, inputs, builtins) : inputs[at];
  let value = root;
  for (const field of fields) {
    const getPathPart = typeof value === "string" ? pathParts.get(field) : undefined;
    if (getPathPart !== undefined) {
      value = getPathPart(value as string);
      continue;
    }
    const key = keyOf(value, field);
    if (key === undefined) {
      throw new CommandInputError(`${text}: there is no ${field} in ${describeType(root)}`);
    }
    value = (value as Record<string, unknown>)[key];
  }
  return value;
}

/** Returns the key of `value` that a name refers to. `Age_years` also matches the table column `Age (years)`. */
export function keyOf(value: unknown, name: string): string | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  if (Object.hasOwn(value, name)) return name;
  const toIdentifier = (key: string) =>
    key.replaceAll(/[^\p{L}\p{M}\p{N}_$]+/gu, "_").replaceAll(/^_|_$/g, "");
  return isList(value) ? undefined : Object.keys(value).find((key) => toIdentifier(key) === name);
}

/** Returns the last input that has this field, because options come last. Falls back to the built-in values. */
function findInputWithField(
  name: string,
  inputs: readonly unknown[],
  builtins?: BuiltinValues,
): unknown {
  const source = inputs.findLast((input) => keyOf(input, name) !== undefined);
  if (source !== undefined) return source;
  if (builtins !== undefined && isBuiltin(name) && builtins[name] !== undefined) return builtins;
  const names = inputs.flatMap((input) => (isPlainObject(input) ? Object.keys(input) : []));
  const availableText =
    names.length > 0 ? `there are ${names.join(", ")}` : "inputs without names are {0}, {1}, …";
  throw new CommandInputError(`{${name}}: no input has a field of that name; ${availableText}`);
}
