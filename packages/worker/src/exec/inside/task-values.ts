// What goes into a task and what comes out of it: inputs, results and errors, each in the codec of
// whoever made it or will read it. The package that knows Python is loaded when the first task or
// value of Python's comes. Knows neither executors nor how values travel.

import { pathToFileURL } from "node:url";
import { type InspectOptions, inspect } from "node:util";
import { AcmeError, type Pickled, type TaskKey } from "@acme/protocol";
import { collectGenerator } from "@acme/runtime/task";
import { shortenEnd } from "@acme/runtime/text";
import { orElse, ownedBytes } from "@acme/runtime/values";
import {
  decodeValue,
  encodeError,
  encodePrimitive,
  encodeValue,
  loadExport,
  type MaybePromise,
} from "@acme/serialize";
import { argumentLimits } from "../../limits.js";
import {
  type FormedValue,
  formed,
  type InputCommand,
  noTemplate,
  payloadOf,
  type RunCommand,
  valueForms,
} from "../messages.js";

export interface Input {
  readonly command: InputCommand;
  /** Kept when sharing it between tasks cannot be seen. */
  primitive?: { readonly value: unknown };
}

/** A result as the client that described the task reads it. */
export function encodeResult({ template }: RunCommand, value: unknown): MaybePromise<FormedValue> {
  const frames = template === noTemplate ? undefined : encodePrimitive(value)?.frames;
  return frames === undefined ? encodeAny(template, value) : { form: valueForms.acme, frames };
}

async function encodeAny(template: number, value: unknown): Promise<FormedValue> {
  // What has no form here is passed on as it came.
  const isPythons = loaded !== undefined && value instanceof loaded.PythonObject;
  if (template === noTemplate || isPythons) return formed((await python()).writePython(value));
  return { form: valueForms.acme, frames: (await encodeValue(value, { isResult: true })).frames };
}

/** An error likewise. */
export function errorFor({ template }: RunCommand, error: unknown): FormedValue {
  if (template === noTemplate && loaded !== undefined) return formed(loaded.jsException(error));
  return { form: valueForms.acme, frames: encodeError(error).frames };
}

export async function decodeInputs(
  inputs: readonly Input[],
): Promise<ReadonlyMap<string, unknown>> {
  const values = new Map<string, unknown>();
  for (const input of inputs) values.set(input.command.key, await decodeInput(input));
  return values;
}

async function decodeInput(input: Input): Promise<unknown> {
  if (input.primitive !== undefined) return input.primitive.value;
  const { frames, form, own } = input.command;
  if (form !== valueForms.acme) {
    const owned = frames.map(own ? ownedBytes : copied);
    return (await python()).readPython(payloadOf({ form, frames: owned }));
  }
  const decoded = own
    ? decodeValue(frames.map(ownedBytes), { copyBuffers: false })
    : decodeValue(frames, { copyBuffers: true });
  const value: unknown = await decoded;
  if (typeof value !== "object" && typeof value !== "function") input.primitive = { value };
  return value;
}

const copied = (frame: Uint8Array): Uint8Array => frame.slice();

export function inputOf(values: ReadonlyMap<string, unknown>, key: string, task: string): unknown {
  if (values.has(key)) return values.get(key);
  throw new Error(`task ${task} refers to ${key}, which is not among its inputs`);
}

/** Waits for a promise and collects a generator into an array; anything else is the value. */
export function resolved(returned: unknown, isCancelled: () => boolean): unknown {
  if (typeof returned !== "object" || returned === null) return returned;
  if (isThenable(returned)) {
    return Promise.resolve(returned).then((value) => collectGenerator(value, isCancelled));
  }
  return collectGenerator(returned, isCancelled);
}

export function isThenable(value: unknown): value is PromiseLike<unknown> {
  if (typeof value !== "object" || value === null) return false;
  return typeof (value as { then?: unknown }).then === "function";
}

/** The name of a value's type, as shown beside its task: `number`, `Array`, `Float64Array`. */
export function typename(value: unknown): string {
  if (value === null) return "null";
  if (typeof value !== "object") return typeof value;
  try {
    const name = (value as { constructor?: { name?: unknown } }).constructor?.name;
    return typeof name === "string" && name !== "" ? name : "Object";
  } catch {
    // A getter in the way; the name is for people only.
    return "Object";
  }
}

/** An error as one line, and with its stack. */
export function errorTexts(error: unknown): { exceptionText: string; tracebackText: string } {
  try {
    if (!(error instanceof Error)) return { exceptionText: String(error), tracebackText: "" };
    const exceptionText = `${error.name}: ${error.message}`;
    return { exceptionText, tracebackText: String(error.stack ?? "") };
  } catch {
    return {
      exceptionText: "a task threw a value that cannot be converted to a string",
      tracebackText: "",
    };
  }
}

/**
 * What a function was called with, for people who want to know why it failed. No code of users is run
 * for it.
 *
 * @param from - what the arguments were made from; the first frame of each has all but its buffers
 */
export function textOfArguments(
  args: readonly unknown[],
  from: readonly { readonly frames: readonly Uint8Array[] }[],
): string {
  const { depth, items, stringLength, textLength, lookedBytes } = argumentLimits;
  const bytes = from.reduce((sum, { frames }) => sum + (frames[0]?.byteLength ?? 0), 0);
  const options: InspectOptions = {
    depth: bytes > lookedBytes ? -1 : depth,
    maxArrayLength: items,
    maxStringLength: stringLength,
    // All in one line.
    breakLength: Number.POSITIVE_INFINITY,
    compact: true,
    customInspect: false,
  };
  const texts = args
    .slice(0, items)
    .map((arg) => orElse(() => inspect(arg, options), "[an object that cannot be shown]"));
  if (args.length > items) texts.push(`${args.length - items} more`);
  const text = texts.join(", ");
  return shortenEnd(text, textLength);
}

type Python = typeof import("@acme/python");

/** Thrown for a task that only Python can run. */
export class ForeignTaskError extends AcmeError {
  readonly code = "FOREIGN_TASK";

  constructor(key: string, callable: string) {
    super(
      `task ${key} calls ${callable}, which is Python's, and came to a worker that runs JavaScript\n` +
        '  what to do: ask for Python workers, for example with resources={"LANG-py": 1}, or ' +
        "submit JavaScript functions by name",
    );
    // Where in the worker this was found out helps nobody.
    this.stack = "";
  }
}

let loaded: Python | undefined;

async function python(): Promise<Python> {
  loaded ??= await import("@acme/python");
  return loaded;
}

/**
 * What a Python client wants computed, ready to be called.
 *
 * @param onCall - told the arguments of each function that is called
 * @throws ForeignTaskError if it is not for JavaScript
 */
export async function pythonCall(
  { key, frames }: RunCommand,
  input: (key: TaskKey) => unknown,
  onCall: (args: readonly unknown[]) => void,
): Promise<() => Promise<unknown>> {
  const { readRunSpec, evaluateSpec, readSpecValue } = await python();
  const payload = payloadOf({ form: valueForms.pickled, frames }) as Pickled;
  const { spec, callsJs, callsPython } = readRunSpec(payload.pickle, payload.frames);
  if (callsPython !== undefined || !callsJs) {
    throw new ForeignTaskError(key, callsPython ?? "nothing but holds data of Python");
  }
  const baseUrl = pathToFileURL(`${process.cwd()}/`).href;
  const load = async (reference: { module: string; export: string }) => {
    const call = await loadExport(reference, baseUrl);
    return (...args: unknown[]) => {
      onCall(args);
      return call(...args);
    };
  };
  return () =>
    evaluateSpec(spec, { input, load, value: (node, at) => readSpecValue(node, at, payload) });
}
