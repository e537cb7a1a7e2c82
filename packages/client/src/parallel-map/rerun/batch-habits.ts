// Searches a map's code for batch-script habits, and warns about them: reading the array index, naming
// files after the job, and `#SBATCH` lines. These give wrong results in a map, where one job runs many
// calls.

import type { Template } from "@acme/calls";
import { type Frontend, spellingFor } from "@acme/runtime/text";
import { commandSpec } from "../../command/command.js";
import { pickledOf, pythonInfoOf } from "../../python/python-function.js";
import type { MapDefinition } from "../options/compute-options.js";
import { displayPath } from "./call-files.js";
import { type CodeFiles, codeFiles } from "./code-files.js";
import { textOf } from "./follow-scripts.js";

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
const fallback = /\$\{\d:?-[^}]*/g;

interface CodeText {
  /** The name used in messages. */
  readonly name: string;
  readonly text: string;
}

/** @param known - the files of the code, if a plan has found them already */
export function batchIdiomWarnings(definition: MapDefinition, known?: CodeFiles): string[] {
  const { fn, inputs, options } = definition;
  // Under `acme sbatch`, all of these habits work.
  if (commandSpec(fn)?.script) return [];
  const texts = codeTexts(definition, known ?? codeFiles(fn));
  const spec = commandSpec(fn);
  const given = spec?.env.map(([name]) => name) ?? [];
  // With these options, calls inherit the index of the user's own array job.
  const inherited = options.local || options.allocation ? Object.keys(process.env) : [];
  const isProgram = spec !== undefined;
  const set = [...given, ...inherited];
  const indices = findUses(texts, indexVariables, set, fallback);
  // What a program prints is its result.
  const ofArray = findUses(texts, arrayVariables, set, isProgram ? fallback : printingLine);
  const getsTaskId = [...(spec?.args ?? []), ...(spec?.env.map(([, value]) => value) ?? [])]
    .flat()
    .some((part) => typeof part !== "string" && part.fields[0] === "taskId");
  const job =
    inputs.count > 1 && !getsTaskId
      ? findUses(texts, jobVariables, given, printingLine)[0]
      : undefined;
  return [
    ...indices.map((use) => indexWarning(use, isProgram, options.advice)),
    ...ofArray.map(
      ({ name, variable }) => `${name} reads ${variable}, which is not set for the calls of a map`,
    ),
    ...(job ? [jobWarning(job, isProgram)] : []),
    ...(isProgram ? directiveWarnings(texts, options.advice) : []),
  ];
}

function codeTexts({ fn, cwd = process.cwd() }: MapDefinition, files: CodeFiles): CodeText[] {
  const paths = new Set([...files.scripts, ...files.modules]);
  const ofFiles = [...paths].map((path) => ({ name: displayPath(path, cwd), text: textOf(path) }));
  // Skip binaries, since the variable names in them mostly come from libraries.
  return [...ofFiles.filter(({ text }) => !text.includes("\0")), functionText(fn)];
}

function functionText(fn: MapDefinition["fn"]): CodeText {
  const spec = commandSpec(fn);
  if (spec !== undefined) {
    const fixed = (word: Template) => word.filter((part) => typeof part === "string").join("");
    return { name: "the command", text: spec.args.map(fixed).join("\n") };
  }
  const target = pythonInfoOf(fn)?.target;
  const source = target?.type === "source" ? target.source.text : "";
  const ofPython =
    pickledOf(fn)
      ?.variableNames?.map((name) => `"${name}"`)
      .join("\n") ?? source;
  return { name: "the function", text: target === undefined ? String(fn) : ofPython };
}

interface Use {
  readonly name: string;
  readonly variable: string;
}

/**
 * Finds those of `variables` that the code reads, but that are set neither by the code nor by the user.
 *
 * @param harmless - matches the parts of a line that do not count
 */
function findUses(
  texts: readonly CodeText[],
  variables: readonly string[],
  given: readonly string[],
  harmless: RegExp,
): Use[] {
  return variables.flatMap((variable) => {
    const mentioning = texts.filter(({ text }) => text.includes(variable));
    const assignment = new RegExp(`(?:^|[\\s;(])${variable}=(?!=|["']?\\$\\{?${variable})`, "m");
    if (given.includes(variable) || mentioning.some(({ text }) => assignment.test(text))) return [];
    // The shell's arithmetic and printenv need no dollar sign.
    const before = String.raw`\$\{?|["'{]|\benv\.|[{,] *|\(\(.*\b|\$\{\w+\[|\bprintenv +`;
    const reading = new RegExp(`(?:${before})${variable}\\b`);
    const reads = (line: string) =>
      line.includes(variable) &&
      !commentLine.test(line) &&
      reading.test(line.replace(harmless, ""));
    const found = mentioning.find(({ text }) => text.split("\n").some(reads));
    return found === undefined ? [] : { name: found.name, variable };
  });
}

function indexWarning({ name, variable }: Use, isProgram: boolean, frontend: Frontend): string {
  const option = spellingFor(frontend)(`env: { ${variable}: "{0}" }`, `--env ${variable}={0}`);
  const remedy = isProgram
    ? `set it from an input with ${option}`
    : "pass the index as an argument";
  return (
    `${name} reads ${variable}, which does not number the calls of a map, so all of them may ` +
    `compute the same case: ${remedy}`
  );
}

function jobWarning({ name, variable }: Use, isProgram: boolean): string {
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
  const word = directive.exec(script.text)?.[0];
  return [
    `the ${word} lines of ${script.name} are not read: ask for resources with ${options.join(", ")}` +
      (word === "#SBATCH" ? `, or run it unchanged with acme sbatch ${script.name}` : ""),
  ];
}
