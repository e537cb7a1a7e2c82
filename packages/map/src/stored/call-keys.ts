// A rerun recognizes its earlier calls by their arguments. `callKeys` computes a fingerprint of each call's
// arguments, called its key (unrelated to the key of a task). Equal arguments give equal keys, regardless of the
// call's position and of whether a value is shared or listed per call.
import { createHash } from "node:crypto";
import { refOf } from "@acme/runs";
import { formatFloat, isPlainObject, isWholeFloat } from "@acme/runtime/values";
import { codeHash, encodeValue } from "@acme/serialize";
import { callArguments, type Inputs } from "../inputs/inputs.js";

/** A longer key is replaced by its hash, which has this length. */
const keyChars = 44;

const hashIfLong = (text: string): string =>
  text.length < keyChars ? text : createHash("sha256").update(text).digest("base64");

/** Returns the key of a call whose inputs are lazy, from its own arguments. */
export async function lazyCallKey(args: readonly unknown[], { saved }: Inputs): Promise<string> {
  const valueKey: KeyFunction = async (value) =>
    plainKey(value) ?? codeHash((await encodeValue(value, { refOf, saved })).frames);
  const hash = createHash("sha256");
  for (const value of args)
    hash.update(`${await (isPlainObject(value) ? fieldsKey(value, valueKey) : valueKey(value))},`);
  return hash.digest("base64").slice(0, keyChars / 2);
}

/** Returns the key of a number or a short text, which need not be encoded. */
function plainKey(value: unknown, identifying = (text: string) => text): string | undefined {
  if (typeof value === "number") return Object.is(value, -0) ? "-0" : String(value);
  if (isWholeFloat(value)) return formatFloat(value);
  const isShort = typeof value === "string" && value.length < keyChars;
  return isShort ? JSON.stringify(identifying(value)) : undefined;
}

/**
 * @param usedPart - reduces an argument, given with its position, to what is to count
 * @throws FunctionShipError for arguments that cannot leave the process
 */
export async function callKeys(
  inputs: Inputs,
  usedPart?: (argument: unknown, at: number) => unknown,
): Promise<string[]> {
  const { saved, count } = inputs;
  // Cache the keys of shared values, so that each is encoded only once.
  const keyCache = new Map<unknown, string>();
  // The suffix of a Python reference says only where the value is stored.
  const identifying = (text: string) =>
    inputs.layout.isLabelled ? text.replace(/^(#\w+)\/.*/, "$1") : text;
  const valueKey = async (value: unknown): Promise<string> => {
    const plain = plainKey(value, identifying);
    if (plain !== undefined) return plain;
    const key =
      keyCache.get(value) ?? codeHash((await encodeValue(value, { refOf, saved })).frames);
    keyCache.set(value, key);
    return key;
  };
  const sharedKeys = new Map<unknown, string>();
  const argumentKey = (value: unknown) =>
    sharedKeys.get(value) ?? (isPlainObject(value) ? fieldsKey(value, valueKey) : valueKey(value));
  for (const value of inputs.shared) sharedKeys.set(value, await argumentKey(value));
  const keys: string[] = [];
  for (let index = 0; index < count; index++) {
    let text = "";
    const all = callArguments(inputs, index);
    const args = usedPart ? all.map(usedPart) : all;
    // For Python inputs, use only the references (the last argument), since labels do not identify values.
    for (const argument of inputs.layout.isLabelled ? args.slice(-1) : args)
      text += `${await argumentKey(argument)},`;
    keys.push(hashIfLong(text));
  }
  return keys;
}

type KeyFunction = (value: unknown) => Promise<string>;

/** Builds an object's key field by field, since some fields may be per-call and others shared. */
async function fieldsKey(
  fields: Readonly<Record<string, unknown>>,
  valueKey: KeyFunction,
): Promise<string> {
  let text = "{";
  for (const name of Object.keys(fields).sort()) {
    text += `${JSON.stringify(name)}:${await valueKey(fields[name])},`;
  }
  return hashIfLong(text);
}
