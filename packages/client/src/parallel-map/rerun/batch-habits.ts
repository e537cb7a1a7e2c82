// Searches a map's code for batch-script habits, and warns about them: reading the array index, naming files after
// the job, and `#SBATCH` lines. These give wrong results in a map, where one job runs many calls. The entry point is
// `batchIdiomWarnings`.

import type { Template } from "@acme/calls";
import { type Frontend, spellingFor } from "@acme/runtime/text";
import { commandSpec } from "../../command/command.js";
import { getPickled, getPythonInfo } from "../../python/python-function.js";
import type { MapDefinition } from "../options/compute-options.js";
import { displayPath } from "./call-files.js";
import { type CodeFiles, codeFiles } from "./code-files.js";
import { readScriptText } from "./follow-scripts.js";

const indexVariables = [
  ...["SLURM_ARRAY_TASK_ID", "PBS_ARRAY_INDEX", "PBS_ARRAYID", "SGE_TASK_ID", "LSB_JOBINDEX"],
  ...["MOAB_JOBARRAYINDEX", "OAR_ARRAY_INDEX", "OAR_ARRAYINDEX"],
];
const arrayVariables = [
  ...["TASK_COUNT", "TASK_MAX", "TASK_MIN", "TASK_STEP", "JOB_ID"].map(
    (name) => `SLURM_ARRAY_${name}`,
  ),
  ...["SGE_TASK_FIRST", "SGE_TASK_LAST", "SGE_TASK_STEPSIZE", "LSB_JOBINDEX_END"],
  ...["LSB_JOBINDEX_STEP", "PBS_ARRAY_ID", "MOAB_JOBARRAYRANGE", "OAR_ARRAY_ID", "OAR_ARRAYID"],
];
const jobVariables = [
  ...["SLURM_JOB_ID", "SLURM_JOBID", "SLURM_TMPDIR", "PBS_JOBID", "JOB_ID", "LSB_JOBID"],
  ...["OAR_JOB_ID", "OAR_JOBID"],
];

/** A directive of SLURM, PBS, Grid Engine, LSF, Moab or OAR. */
const directive = /^#(?:SBATCH|PBS|\$|BSUB|MSUB|OAR)(?=[ \t]+-)/m;
const commentLine = /^\s*(?:#|\/\/|%|\*)/;
/** Nearly every job script prints its job's id, which does no harm. */
const printingLine = /^\s*(?:echo|printf?|console\.\w+|log\w*\.\w+|cat\s*\()[^>|;&]*(?:>&2\s*)?$/;
/** Matches `${1:-$SLURM_ARRAY_TASK_ID}`, where the variable is only a fallback for an argument. */
const fallbackPattern = /\$\{\d:?-[^}]*/g;

interface CodeText {
  /** The name used in messages. */
  readonly name: string;
  readonly text: string;
}

/** @param knownFiles - the files of the code, if a plan has found them already */
export function batchIdiomWarnings(definition: MapDefinition, knownFiles?: CodeFiles): string[] {
  const { fn, inputs, options } = definition;
  // Under `acme sbatch`, all of these habits work.
  if (commandSpec(fn)?.script) return [];
  const texts = codeTexts(definition, knownFiles ?? codeFiles(fn));
  const spec = commandSpec(fn);
  const commandVariables = spec?.env.map(([name]) => name) ?? [];
  // With these options, calls inherit the index of the user's own array job.
  const inheritedVariables = options.local || options.allocation ? Object.keys(process.env) : [];
  const isProgram = spec !== undefined;
  const definedVariables = [...commandVariables, ...inheritedVariables];
  const indexUses = findUses(texts, indexVariables, definedVariables, fallbackPattern);
  // What a program prints is its result.
  const arrayVariableUses = findUses(
    texts,
    arrayVariables,
    definedVariables,
    isProgram ? fallbackPattern : printingLine,
  );
  const getsTaskId = [...(spec?.args ?? []), ...(spec?.env.map(([, value]) => value) ?? [])]
    .flat()
    .some((part) => typeof part !== "string" && part.fields[0] === "taskId");
  const jobUse =
    inputs.count > 1 && !getsTaskId
      ? findUses(texts, jobVariables, commandVariables, printingLine)[0]
      : undefined;
  return [
    ...indexUses.map((use) => indexWarning(use, isProgram, options.advice)),
    ...arrayVariableUses.map(
      ({ name, variable }) => `${name} reads ${variable}, which is not set for the calls of a map`,
    ),
    ...(jobUse ? [jobWarning(jobUse, isProgram)] : []),
    ...(isProgram ? directiveWarnings(texts, options.advice) : []),
  ];
}

function codeTexts({ fn, cwd = process.cwd() }: MapDefinition, files: CodeFiles): CodeText[] {
  const paths = new Set([...files.scripts, ...files.modules]);
  const fileTexts = [...paths].map((path) => ({
    name: displayPath(path, cwd),
    text: readScriptText(path),
  }));
  // Skip binaries, since the variable names in them mostly come from libraries.
  return [...fileTexts.filter(({ text }) => !text.includes("\0")), functionText(fn)];
}

function functionText(fn: MapDefinition["fn"]): CodeText {
  const spec = commandSpec(fn);
  if (spec !== undefined) {
    const literalText = (directivePrefix: Template) =>
      directivePrefix.filter((part) => typeof part === "string").join("");
    return { name: "the command", text: spec.args.map(literalText).join("\n") };
  }
  const target = getPythonInfo(fn)?.target;
  const source = target?.type === "source" ? target.source.text : "";
  const pythonSource =
    getPickled(fn)
      ?.variableNames?.map((name) => `"${name}"`)
      .join("\n") ?? source;
  return { name: "the function", text: target === undefined ? String(fn) : pythonSource };
}

interface VariableUse {
  readonly name: string;
  readonly variable: string;
}

/**
 * Finds those of `variables` that the code reads, but that are set neither by the code nor by the user.
 *
 * @param ignorePattern - matches the parts of a line that do not count
 */
function findUses(
  texts: readonly CodeText[],
  variables: readonly string[],
  setVariables: readonly string[],
  ignorePattern: RegExp,
): VariableUse[] {
  return variables.flatMap((variable) => {
    const candidateTexts = texts.filter(({ text }) => text.includes(variable));
    const assignment = new RegExp(`(?:^|[\\s;(])${variable}=(?!=|["']?\\$\\{?${variable})`, "m");
    if (setVariables.includes(variable) || candidateTexts.some(({ text }) => assignment.test(text)))
      return [];
    // The shell's arithmetic and printenv need no dollar sign.
    const prefixPattern = String.raw`\$\{?|["'{]|\benv\.|[{,] *|\(\(.*\b|\$\{\w+\[|\bprintenv +`;
    const readPattern = new RegExp(`(?:${prefixPattern})${variable}\\b`);
    const readsVariable = (line: string) =>
      line.includes(variable) &&
      !commentLine.test(line) &&
      readPattern.test(line.replace(ignorePattern, ""));
    const found = candidateTexts.find(({ text }) => text.split("\n").some(readsVariable));
    return found === undefined ? [] : { name: found.name, variable };
  });
}

function indexWarning(
  { name, variable }: VariableUse,
  isProgram: boolean,
  frontend: Frontend,
): string {
  const option = spellingFor(frontend)(`env: { ${variable}: "{0}" }`, `--env ${variable}={0}`);
  const remedy = isProgram
    ? `set it from an input with ${option}`
    : "pass the index as an argument";
  return (
    `${name} reads ${variable}, which does not number the calls of a map, so all of them may ` +
    `compute the same case: ${remedy}`
  );
}

function jobWarning({ name, variable }: VariableUse, isProgram: boolean): string {
  const hint = isProgram ? "pass {taskId} to the program and add it" : "add the call's input";
  return (
    `${name} reads ${variable}, but calls share jobs, also at the same time: if it names a file or a ` +
    `scratch folder, ${hint} to that name`
  );
}

function directiveWarnings(texts: readonly CodeText[], frontend: Frontend): string[] {
  const script = texts.find(({ text }) => directive.test(text));
  if (script === undefined) return [];
  const spell = spellingFor(frontend);
  const options = [
    spell("cpusPerCall"),
    spell("memPerCall"),
    spell("walltime"),
    spell("jobOptions", "--job-option"),
  ];
  const directivePrefix = directive.exec(script.text)?.[0];
  return [
    `the ${directivePrefix} lines of ${script.name} are not read: ask for resources with ${options.join(", ")}` +
      (directivePrefix === "#SBATCH"
        ? `, or run it unchanged with acme sbatch ${script.name}`
        : ""),
  ];
}
