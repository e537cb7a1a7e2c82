// Searches a map's code for batch-script habits: reading the array index, naming files after the job, and `#SBATCH`
// lines. These give wrong results in a map, where one job runs many calls. The entry point is `findBatchHabits`.

import type { Template } from "@acme/calls";
import { displayPath, readScriptText } from "@acme/changes";
import { getPickled, getPythonInfo } from "@acme/futures";
import { type Frontend, spellingFor } from "@acme/runtime/text";
import { isPlainObject } from "@acme/runtime/values";
import { commandSpec } from "../command/command.js";
import { type CodeFiles, codeFiles } from "../dependencies/code-files.js";
import { expectedGap } from "../dependencies/observation.js";
import { callArguments } from "../inputs/inputs.js";
import { type MapDefinition, writesFiles } from "../options/compute-options.js";

const indexVariables = [
  ...["SLURM_ARRAY_TASK_ID", "PBS_ARRAY_INDEX", "PBS_ARRAYID", "SGE_TASK_ID", "LSB_JOBINDEX"],
  ...["MOAB_JOBARRAYINDEX", "OAR_ARRAY_INDEX", "OAR_ARRAYINDEX"],
];
const sizeVariables = [
  ...["COUNT", "MAX", "MIN", "STEP"].map((name) => `SLURM_ARRAY_TASK_${name}`),
  ...["SGE_TASK_FIRST", "SGE_TASK_LAST", "SGE_TASK_STEPSIZE", "LSB_JOBINDEX_END"],
  ...["LSB_JOBINDEX_STEP", "MOAB_JOBARRAYRANGE"],
];
const arrayIdVariables = ["SLURM_ARRAY_JOB_ID", "PBS_ARRAY_ID", "OAR_ARRAY_ID", "OAR_ARRAYID"];
const jobVariables = [
  ...["SLURM_JOB_ID", "SLURM_JOBID", "SLURM_TMPDIR", "PBS_JOBID", "JOB_ID", "LSB_JOBID"],
  ...["OAR_JOB_ID", "OAR_JOBID"],
];

/** A directive of SLURM, PBS, Grid Engine, LSF, Moab or OAR. */
const directive = /^#(?:SBATCH|PBS|\$|BSUB|MSUB|OAR)(?=[ \t]+-)/m;
const commentLine = /^\s*(?:#|\/\/|%|\*)/;
/** Nearly every job script prints its job's id, which does no harm. */
const printingLine = /^\s*(?:echo|printf?|console\.\w+|log\w*\.\w+|cat\s*\()[^>|;&]*(?:>&2\s*)?$/;
/** Matches `${1:-$SLURM_ARRAY_TASK_ID}` and `${SLURM_ARRAY_TASK_ID:-$1}`, which use the argument. */
const fallbackPattern = /\$\{\d:?-[^}]*|\$\{\w+:?[-=]"?\$\{?\d/g;
const argumentPattern = /\$\{?[1-9@*]|\b(?:argv|ARGV|ARGS|commandArgs|add_argument|getopts)\b/;
/** A word of a message, as opposed to a value that a program prints as its result. */
const messagePattern = /^\s*\S+[\s(]+f?["']?\[?\p{L}{2,}[\s:]|>&2/u;
/** What comes before and after a variable in a path, as in `mkdir $ID`, `/tmp/$ID`, `join(tmp, ID)` and `$ID.txt`. */
const beforePath =
  /\/\S*$|(?:\b(?:mkdir(?: -p)?|cd|touch) |> *)\S*$|\b(?:mkdirs?|mkdirSync|makedirs|open|join|Path|file\.path)\(.*$/;
const afterPath = /^\S*(?:\/|\.[a-z]\w{1,3}(?![\w(]))/;
/** What makes a name differ between the calls of one job. */
const uniquePattern = /task_?id|mk[ds]?temp|temp(?:orary|file|dir)|\$\$|pid\b|uuid|random/i;

interface CodeText {
  /** The name used in messages. */
  readonly name: string;
  readonly text: string;
}

interface BatchHabit {
  readonly text: string;
  /** True if the results would be wrong, and nothing else would notice. */
  readonly stops: boolean;
}

/** @param knownFiles - the files of the code, if a plan has found them already */
export function findBatchHabits(definition: MapDefinition, knownFiles?: CodeFiles): BatchHabit[] {
  const { fn, options } = definition;
  const spec = commandSpec(fn);
  // Under `acme sbatch`, all of these habits work.
  if (spec?.script) return [];
  const texts = codeTexts(definition, knownFiles ?? codeFiles(fn));
  return [
    ...arrayHabits(definition, texts),
    ...jobHabits(definition, texts),
    ...(spec ? directiveWarnings(texts, options.advice) : []).map((text) => ({
      text,
      stops: false,
    })),
  ];
}

/** A function only gets warnings, since a loop over it would read the same values. */
function arrayHabits(definition: MapDefinition, texts: readonly CodeText[]): BatchHabit[] {
  const { fn, options } = definition;
  const spec = commandSpec(fn);
  // With these options, calls inherit the index of the user's own array job.
  const inherited = options.local || options.allocation ? Object.keys(process.env) : [];
  const defined = [...(spec?.env.map(([name]) => name) ?? []), ...inherited];
  // What a program prints is its result.
  const ignored = spec ? fallbackPattern : printingLine;
  const hasInput = spec?.args.flat().some((part) => typeof part !== "string");
  // A script that takes its case from an argument may still print the index, or use it without arguments.
  const isHarmless = ({ lines, text }: VariableUse) =>
    hasInput &&
    argumentPattern.test(text) &&
    lines.every(
      (line) =>
        (printingLine.test(line) && messagePattern.test(line) && !line.includes("$(")) ||
        (argumentPattern.test(line) && /\b(?:else|or|default)\b|\?|\|\|/.test(line)),
    );
  const stops = (use: VariableUse) => spec !== undefined && !isHarmless(use);
  return [
    ...findUses(texts, indexVariables, defined, fallbackPattern).map((use) => ({
      text: indexText(use, definition),
      stops: stops(use),
    })),
    ...findUses(texts, [...sizeVariables, ...arrayIdVariables], defined, ignored).map((use) => ({
      text: unsetText(use, definition),
      stops: sizeVariables.includes(use.variable) && stops(use),
    })),
  ];
}

/** Where calls are observed, one that reads another's file fails, so a warning is enough. */
function jobHabits(definition: MapDefinition, texts: readonly CodeText[]): BatchHabit[] {
  const { fn, inputs, options, isHere } = definition;
  const spec = commandSpec(fn);
  const getsTaskId = [...(spec?.args ?? []), ...(spec?.env.map(([, value]) => value) ?? [])]
    .flat()
    .some((part) => typeof part !== "string" && part.fields[0] === "taskId");
  if (inputs.count <= 1 || getsTaskId) return [];
  const defined = spec?.env.map(([name]) => name) ?? [];
  const uses = findUses(texts, jobVariables, defined, printingLine);
  const naming = uses.find(namesSharedFile);
  const use = naming ?? uses[0];
  if (use === undefined) return [];
  const isObserved = () => writesFiles(options.output ?? "files") && !expectedGap(definition);
  const stops = naming !== undefined && !isHere && !isObserved();
  return [{ text: jobText(use, spec !== undefined), stops }];
}

/** Whether the job's id, or a variable that is set from it, is in a path that nothing makes unique. */
function namesSharedFile({ variable, lines, text }: VariableUse): boolean {
  const aliases = lines.flatMap((line) => /(\w+)\s*(?:=|<-)/.exec(line)?.[1] ?? []);
  const mention = new RegExp(
    String.raw`(.*)\b(?:${[variable, ...aliases].join("|")})\b(?!\s*=)(.*)`,
  );
  const isUnique = (line: string) =>
    uniquePattern.test(line) || /^\S*(?:\$\{?\w|\{\w|["'] *\+)/.test(mention.exec(line)?.[2] ?? "");
  const isInPath = (line: string) => {
    const [, before, after = ""] = mention.exec(line) ?? [];
    return (
      before !== undefined &&
      (variable.endsWith("DIR") || beforePath.test(before) || afterPath.test(after))
    );
  };
  if (lines.every(isUnique)) return false;
  return text
    .split("\n")
    .filter((line) => [variable, ...aliases].some((name) => line.includes(name)))
    .some(
      (line) =>
        !commentLine.test(line) && !printingLine.test(line) && isInPath(line) && !isUnique(line),
    );
}

function codeTexts({ fn, cwd = process.cwd() }: MapDefinition, files: CodeFiles): CodeText[] {
  const paths = new Set([...files.scripts, ...(files.helpers ?? []), ...files.modules]);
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

interface VariableUse extends CodeText {
  readonly variable: string;
  /** The lines that read it. */
  readonly lines: readonly string[];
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
    const uses = candidateTexts
      .map((code) => ({ ...code, variable, lines: code.text.split("\n").filter(readsVariable) }))
      .filter(({ lines }) => lines.length > 0);
    // Messages name the first file, but the lines of all decide whether the map stops.
    const [first] = uses;
    const text = uses.map((use) => use.text).join("\n");
    return first === undefined ? [] : { ...first, text, lines: uses.flatMap(({ lines }) => lines) };
  });
}

const envOption = (frontend: Frontend, variable: string, value: string): string =>
  spellingFor(frontend)(`env: { ${variable}: "${value}" }`, `--env ${variable}=${value}`);

function indexText(
  { name, variable }: VariableUse,
  { fn, inputs, options }: MapDefinition,
): string {
  const [first] = inputs.isLazy || inputs.count === 0 ? [] : callArguments(inputs, 0);
  const placeholder = isPlainObject(first) ? Object.keys(first)[0] : 0;
  const option = envOption(
    options.advice,
    variable,
    `{${first === undefined ? "taskId" : placeholder}}`,
  );
  const remedy = commandSpec(fn)
    ? `set it from an input with ${option}`
    : "pass the index as an argument";
  return (
    `${name} reads ${variable}, which does not number the calls of a map, so all of them may ` +
    `compute the same case: ${remedy}`
  );
}

function unsetText({ name, variable }: VariableUse, { fn, options }: MapDefinition): string {
  const remedy = commandSpec(fn)
    ? `: set it with ${envOption(options.advice, variable, "NUMBER")}`
    : "";
  return `${name} reads ${variable}, which is not set for the calls of a map${remedy}`;
}

function jobText({ name, variable }: VariableUse, isProgram: boolean): string {
  const hint = isProgram ? "pass {taskId} to the program and add it" : "append the call's input";
  return (
    `${name} reads ${variable}, but calls share jobs, also at the same time: if it names a file or a ` +
    `scratch folder, ${hint} to that name, or make a temporary folder`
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
