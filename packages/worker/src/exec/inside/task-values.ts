// The task runner's helpers for the values that enter and leave a task. They decode inputs, encode results
// and errors, and describe them for display. A task from a Python client (template `noTemplate`) uses
// Python's format, and `pythonCall`, at the end, decodes its function. `@acme/python` is loaded with the
// first Python task or value.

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
  type FramedValue,
  type InputCommand,
  noTemplate,
  type RunCommand,
  toFrames,
  toPayload,
  valueForms,
} from "../messages.js";

export interface Input {
  readonly command: InputCommand;
  /** The decoded value, cached if it is a primitive and so safe to share between tasks. */
  primitive?: { readonly value: unknown };
}

/** Encodes a result in the format of the client that submitted the task. */
export function encodeResult({ template }: RunCommand, value: unknown): MaybePromise<FramedValue> {
  const frames = template === noTemplate ? undefined : encodePrimitive(value)?.frames;
  return frames === undefined ? encodeAny(template, value) : { form: valueForms.acme, frames };
}

async function encodeAny(template: number, value: unknown): Promise<FramedValue> {
  // An opaque Python object is passed on in Python's format.
  const isPythonObject = pythonModule !== undefined && value instanceof pythonModule.PythonObject;
  if (template === noTemplate || isPythonObject)
    return toFrames((await loadPython()).writePython(value));
  return { form: valueForms.acme, frames: (await encodeValue(value, { isResult: true })).frames };
}

/** Encodes an error in the format of the client that submitted the task. */
export function encodeTaskError({ template }: RunCommand, error: unknown): FramedValue {
  if (template === noTemplate && pythonModule !== undefined)
    return toFrames(pythonModule.jsException(error));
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
    const ownedFrames = frames.map(own ? ownedBytes : copyFrame);
    return (await loadPython()).readPython(toPayload({ form, frames: ownedFrames }));
  }
  const decoded = own
    ? decodeValue(frames.map(ownedBytes), { copyBuffers: false })
    : decodeValue(frames, { copyBuffers: true });
  const value: unknown = await decoded;
  if (typeof value !== "object" && typeof value !== "function") input.primitive = { value };
  return value;
}

const copyFrame = (frame: Uint8Array): Uint8Array => frame.slice();

export function getInput(values: ReadonlyMap<string, unknown>, key: string, task: string): unknown {
  if (values.has(key)) return values.get(key);
  throw new Error(`task ${task} refers to ${key}, which is not among its inputs`);
}

/** Awaits a promise and collects a generator into an array. Other values are returned unchanged. */
export function resolveResult(result: unknown, isCancelled: () => boolean): unknown {
  if (typeof result !== "object" || result === null) return result;
  if (isThenable(result)) {
    return Promise.resolve(result).then((value) => collectGenerator(value, isCancelled));
  }
  return collectGenerator(result, isCancelled);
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
    // A getter threw. The name is only for display, so use a default.
    return "Object";
  }
}

/** Returns an error's summary line and stack trace. */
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
 * Formats the arguments of a failed call for display, without running user code.
 *
 * @param sources - the encoded sources of the arguments; the first frame of each gives its size without
 *   buffers
 */
export function formatArguments(
  args: readonly unknown[],
  sources: readonly { readonly frames: readonly Uint8Array[] }[],
): string {
  const { depth, items, stringLength, textLength, inspectedBytesMax } = argumentLimits;
  const bytes = sources.reduce((sum, { frames }) => sum + (frames[0]?.byteLength ?? 0), 0);
  const options: InspectOptions = {
    depth: bytes > inspectedBytesMax ? -1 : depth,
    maxArrayLength: items,
    maxStringLength: stringLength,
    // Keep the output on one line.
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
    // The worker's internal stack trace would not help the user.
    this.stack = "";
  }
}

let pythonModule: Python | undefined;

async function loadPython(): Promise<Python> {
  pythonModule ??= await import("@acme/python");
  return pythonModule;
}

/**
 * Decodes a Python client's run spec into a function that computes the task.
 *
 * @param onCall - receives the arguments of each function that is called
 * @throws ForeignTaskError if the task needs Python
 */
export async function pythonCall(
  { key, frames }: RunCommand,
  input: (key: TaskKey) => unknown,
  onCall: (args: readonly unknown[]) => void,
): Promise<() => Promise<unknown>> {
  const { readRunSpec, evaluateSpec, readSpecValue } = await loadPython();
  const payload = toPayload({ form: valueForms.pickled, frames }) as Pickled;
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
