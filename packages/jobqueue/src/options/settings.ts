// Validates and converts individual values from options or the configuration, with errors that name the
// setting.
import { parseBytes, parseDurationMs } from "@acme/config";
import { JobOptionError } from "../errors.js";

/** A value and the name of its option or setting. The value is null if it was not given. */
export interface Setting {
  readonly name: string;
  readonly value: unknown;
}

export function optionalText({ name, value }: Setting): string | null {
  if (value === null) return null;
  if (typeof value === "number") return String(value);
  if (typeof value !== "string" || value === "") throw optionError(name, value, "a text");
  if (/[\n\r\0]/.test(value)) throw new JobOptionError(name, "it must be a single line");
  return value;
}

export function readInteger({ name, value }: Setting, min: number): number | null {
  if (value === null) return null;
  const number = typeof value === "string" && value !== "" ? Number(value) : value;
  if (typeof number === "number" && Number.isSafeInteger(number) && number >= min) return number;
  throw optionError(name, value, `a whole number of at least ${min}`);
}

export function readFlag({ name, value }: Setting): boolean | null {
  if (value === null || typeof value === "boolean") return value;
  throw optionError(name, value, "true or false");
}

/** Reads a list of lines. A single string counts as a list with one element. */
export function readLines({ name, value }: Setting): string[] {
  if (value === null) return [];
  const list = typeof value === "string" ? [value] : value;
  if (!Array.isArray(list)) throw optionError(name, value, "a list of lines");
  return list.map((line: unknown) => {
    if (typeof line !== "string") throw optionError(name, line, "a list of lines");
    return line;
  });
}

/** Reads directives. A mapping, as sites use for HTCondor, becomes `name = value` lines. */
export function readDirectives(setting: Setting): string[] {
  const { value } = setting;
  if (value === null || typeof value !== "object" || Array.isArray(value))
    return readLines(setting);
  const read = (each: unknown) =>
    ["string", "number", "boolean"].includes(typeof each) ? String(each) : null;
  return Object.entries(readMapping(setting, read, "text")).map(
    ([name, text]) => `${name} = ${text}`,
  );
}

/** A bare number below this is rejected: the user has forgotten the unit, and no worker could start. */
const minBytes = 1024 ** 2;

/** Reads a size in bytes. Returns null if it is unset or false. */
export function readBytes({ name, value }: Setting): number | null {
  if (value === null || value === false) return null;
  if (typeof value !== "number" || value >= minBytes || value < 0) {
    return parseOption(name, () => parseBytes(value as string | number));
  }
  const advice = 'write a unit, as in "4 GB", or false to ask for none';
  throw new JobOptionError(name, `${value} bytes are too few for a worker; ${advice}`);
}

export function readDurationMs({ name, value }: Setting): number | null {
  if (value === null) return null;
  return parseOption(name, () => parseDurationMs(value as string | number));
}

/** Reads environment variables, converting numbers to strings. */
export function readVariables(setting: Setting): Record<string, string> {
  const read = (value: unknown) =>
    typeof value === "string" || typeof value === "number" ? String(value) : null;
  const variables = readMapping(setting, read, "text");
  const invalidName = Object.keys(variables).find((name) => !/^[A-Za-z_]\w*$/.test(name));
  if (invalidName === undefined) return variables;
  throw new JobOptionError(
    setting.name,
    `${JSON.stringify(invalidName)} is not a valid variable name`,
  );
}

export function readNumbers(setting: Setting): Record<string, number> {
  const read = (value: unknown) => (typeof value === "number" && value >= 0 ? value : null);
  return readMapping(setting, read, "number");
}

function readMapping<T>(
  { name, value }: Setting,
  read: (value: unknown) => T | null,
  typeName: string,
): Record<string, T> {
  if (value === null) return {};
  if (typeof value !== "object" || Array.isArray(value))
    throw optionError(name, value, `named ${typeName}s`);
  const entries = Object.entries(value).map(([key, each]) => {
    const parsed = read(each);
    if (parsed === null) throw optionError(`${name}.${key}`, each, `a ${typeName}`);
    return [key, parsed] as const;
  });
  return Object.fromEntries(entries);
}

/** @throws JobOptionError that names the option, if its value cannot be read */
export function parseOption<T>(name: string, parse: () => T): T {
  try {
    return parse();
  } catch (cause) {
    throw new JobOptionError(name, (cause as Error).message, cause);
  }
}

export const optionError = (name: string, value: unknown, expected: string): JobOptionError =>
  new JobOptionError(name, `${JSON.stringify(value)} is not ${expected}`);
