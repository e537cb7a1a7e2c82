// `checkProgramCalls` checks a program's calls before any of them starts. It rejects placeholders that no input
// fills, log files shared by several calls (whose output would be interleaved or lost), and a batch script whose
// variables have changed. `findSharedOutput` guesses whether all calls write the same output file.

import {
  type BuiltinValues,
  CommandInputError,
  type CommandSpec,
  fillText,
  fillWords,
  type Template,
  templateText,
} from "@acme/calls";
import { mayBeCredential, variableState } from "@acme/changes";
import type { MapCalls } from "@acme/futures";
import { ArgumentError } from "@acme/protocol";
import { isList, isPlainObject } from "@acme/runtime/values";

export const allTemplates = ({ program, args, env, cwd, stdin, log }: CommandSpec): Template[] => [
  program,
  ...args,
  ...env.map(([, value]) => value),
  ...[cwd, stdin, log].filter((template) => template !== null),
];

/** @throws ArgumentError */
export function checkProgramCalls(spec: CommandSpec, calls: MapCalls): void {
  const { count, argumentsOf } = calls;
  if (count === 0) return;
  rejectChangedVariables(spec);
  if (argumentsOf !== undefined) rejectUnfilledPlaceholders(spec, count, argumentsOf);
  if (!calls.areNumbered && count > 1) rejectTaskIdMisuse(spec, argumentsOf?.(0) ?? []);
  const { log, cwd } = spec;
  if (log !== null && count > 1) rejectSharedLog(log, cwd ?? [], calls);
}

/** Rejects `{taskId}` for calls that have no numbers, unless an input may have a field of that name. */
function rejectTaskIdMisuse(spec: CommandSpec, inputs: readonly unknown[]): void {
  if (!inputs.every(isPlainData) || inputs.some((one) => isPlainObject(one) && "taskId" in one))
    return;
  const parts = allTemplates(spec).flat();
  if (!parts.some((part) => typeof part !== "string" && part.text === "{taskId}")) return;
  throw new ArgumentError(
    "{taskId} would be 0 in all calls, since with pure or a list of keys they have no numbers: " +
      "leave that option out, or give the numbers as an input",
  );
}

/**
 * Rejects placeholders that neither the first nor the last call can fill. Two calls are checked so that a
 * single bad row does not stop the whole map.
 */
function rejectUnfilledPlaceholders(
  spec: CommandSpec,
  count: number,
  argumentsOf: (index: number) => readonly unknown[],
): void {
  const problems = [0, count - 1].map((index) => {
    const inputs = argumentsOf(index);
    if (!inputs.every(isPlainData)) return undefined;
    try {
      for (const template of allTemplates(spec))
        fillWords(template, inputs, dummyBuiltinValues(index));
      return undefined;
    } catch (error) {
      if (error instanceof CommandInputError) return error;
      throw error;
    }
  });
  const [problem] = problems;
  if (problems.includes(undefined)) return;
  throw new ArgumentError((problem as Error).message, { cause: problem });
}

/** Whether a value is plain data. A future's value, for example, is known only on the worker. */
function isPlainData(value: unknown): boolean {
  if (Array.isArray(value)) return value.every(isPlainData);
  if (typeof value !== "object" || value === null || isList(value)) return true;
  if (isPlainObject(value)) return Object.values(value).every(isPlainData);
  return value instanceof Date || value instanceof URL || value instanceof Map;
}

/** Returns stand-in values for the built-in placeholders, for checks before the call runs. */
const dummyBuiltinValues = (taskId: number): BuiltinValues => ({
  taskId,
  seed: taskId,
  seed31: taskId,
  attempt: 1,
  outputDir: "",
});

function rejectSharedLog(log: Template, cwd: Template, calls: MapCalls): void {
  const { count, argumentsOf, areNumbered } = calls;
  const placeholders = [...cwd, ...log].filter((part) => typeof part !== "string");
  const variesPerCall = ({ text }: { text: string }) => /^\{(?:taskId|seed|seed31)\}$/.test(text);
  if (areNumbered && placeholders.some(variesPerCall)) return;
  const logText = templateText(log);
  const suggestedName = logText.replace(/(\.[^./{}]*)?$/, areNumbered ? ".{taskId}$1" : ".{0}$1");
  const refuse = (label: string) => {
    throw new ArgumentError(
      `${label} write the log ${logText} at once, and output would be lost: put a per-call ` +
        `placeholder in its name, as in ${suggestedName}`,
    );
  };
  if (placeholders.every(isBuiltinPlaceholder)) refuse("all calls would");
  if (argumentsOf === undefined) return;
  const callByLogPath = new Map<string, number>();
  for (let index = 0; index < count; index++) {
    const path = logPathKey([cwd, log], argumentsOf(index), areNumbered ? index : 0);
    const otherCall = path === undefined ? undefined : callByLogPath.get(path);
    if (otherCall !== undefined) refuse(`calls ${otherCall} and ${index} would both`);
    if (path !== undefined) callByLogPath.set(path, index);
  }
}

const isBuiltinPlaceholder = ({ text }: { text: string }) =>
  /^\{(?:taskId|seed|seed31|attempt|outputDir)\}$/.test(text);

/** Returns a call's log location, or undefined if its inputs are invalid or not yet available. */
function logPathKey(templates: readonly Template[], inputs: readonly unknown[], index: number) {
  try {
    return templates
      .map((template) => fillText(template, inputs, dummyBuiltinValues(index)))
      .join("\0");
  } catch (error) {
    if (error instanceof CommandInputError) return undefined;
    throw error;
  }
}

/**
 * Returns a file that all calls appear to write, as in `-o out.nii` or `sh -c "fit {0} > out.txt"`. This is
 * a guess, since only the program knows what its arguments mean.
 */
export function findSharedOutput({ program, args, cwd }: CommandSpec): string | undefined {
  const words = args.map(templateText);
  const isShell = /(?:^|\/)(?:ba|da|k|z)?sh$/.test(templateText(program));
  const outputFiles = words.flatMap((word, at) => {
    const previousWord = words[at - 1] ?? "";
    if (outputFlag.test(previousWord) && fileName.test(word)) return [word];
    const [, flag = "", value = ""] = /^(-[^=]+)=(.+)$/.exec(word) ?? [];
    if (outputFlag.test(flag) && fileName.test(value)) return [value];
    return isShell && previousWord === "-c"
      ? [...word.matchAll(redirection)].map(([, to]) => to)
      : [];
  });
  const hasPerCallCwd =
    (cwd ?? []).some((part) => typeof part !== "string") ||
    (isShell && words.some((word) => perCallFolderChange.test(word)));
  return outputFiles.find(
    (file) => file !== undefined && !(hasPerCallCwd && !file.startsWith("/")),
  );
}

const outputFlag = /^--?(?:o|out|output|outfile|out-file|output-file)$/;
const perCallFolderChange = /\b(?:cd|pushd)\s[^;&|]*[{$]/;
/** Matches a fixed name with an extension. Other names may be folders, which calls can share. */
const fileName = /^[^{}$]*\.\w+$/;
/** Matches `>` with a fixed file name, but not `>>`, which appends. */
const redirection = /(?<![>=-])>(?![>&=])\s*(?!\/dev\/)([^\s;&|<>()'"{}$]+)(?=$|[\s;&|)])/g;

/**
 * Rejects a batch script whose recorded environment variables have changed. A run resumed from another
 * shell would otherwise compute its remaining calls with different settings.
 */
function rejectChangedVariables({ script }: CommandSpec): void {
  // The plan compares possible credentials, whose states only their owner can make. A stored run may have no
  // state for an empty variable.
  const isSame = (name: string, state: string) =>
    (mayBeCredential(name, process.env[name]) && state !== "") ||
    state === variableState(name) ||
    (state === "" && !process.env[name]);
  const [name] =
    Object.entries(script?.inherited ?? {}).find(([one, state]) => !isSame(one, state)) ?? [];
  if (name === undefined) return;
  throw new ArgumentError(
    `the script reads $${name}, which had another value when it was submitted: set it as before, or use ` +
      "acme sbatch --update",
  );
}
