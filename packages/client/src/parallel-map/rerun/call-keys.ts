// Computes a key for each call from its arguments alone. Equal arguments give equal keys, regardless of the
// call's position and of whether a value is shared or listed per call.
import { createHash } from "node:crypto";
import { refOf } from "@acme/runs";
import { floatText, isPlainObject, isWholeFloat } from "@acme/runtime/values";
import { codeHash, encodeValue } from "@acme/serialize";
import { callArguments, type Inputs } from "../inputs/inputs.js";

/** A longer key is replaced by its hash, which has this length. */
const keyChars = 44;

const hashIfLong = (text: string): string =>
  text.length < keyChars ? text : createHash("sha256").update(text).digest("base64");

/** @throws FunctionShipError for arguments that cannot leave the process */
export async function callKeys(inputs: Inputs): Promise<string[]> {
  const { snapshot, count } = inputs;
  // Cache the keys of shared values, so that each is encoded only once.
  const known = new Map<unknown, string>();
  const keyOf = async (value: unknown): Promise<string> => {
    if (typeof value === "number") return Object.is(value, -0) ? "-0" : String(value);
    if (isWholeFloat(value)) return floatText(value);
    if (typeof value === "string" && value.length < keyChars) return JSON.stringify(value);
    const key =
      known.get(value) ?? codeHash((await encodeValue(value, { refOf, snapshot })).frames);
    known.set(value, key);
    return key;
  };
  const shared = new Map<unknown, string>();
  const argumentKey = (value: unknown) =>
    shared.get(value) ?? (isPlainObject(value) ? fieldsKey(value, keyOf) : keyOf(value));
  for (const value of inputs.shared) shared.set(value, await argumentKey(value));
  const keys: string[] = [];
  for (let index = 0; index < count; index++) {
    let text = "";
    const all = callArguments(inputs, index);
    // For Python inputs, use only the references (the last argument), since labels do not identify values.
    for (const argument of inputs.layout.isLabelled ? all.slice(-1) : all)
      text += `${await argumentKey(argument)},`;
    keys.push(hashIfLong(text));
  }
  return keys;
}

type KeyOf = (value: unknown) => Promise<string>;

/** Builds an object's key field by field, since some fields may be per-call and others shared. */
async function fieldsKey(fields: Readonly<Record<string, unknown>>, keyOf: KeyOf): Promise<string> {
  let text = "{";
  for (const name of Object.keys(fields).sort()) {
    text += `${JSON.stringify(name)}:${await keyOf(fields[name])},`;
  }
  return hashIfLong(text);
}
