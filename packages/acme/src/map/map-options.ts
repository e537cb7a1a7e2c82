// Defines the arguments, flags and help texts of `acme map`, `resume`, `results` and `cancel`. The caller
// supplies the implementations as `MapActions`.

import { type ValueType, valueTypes } from "@acme/config/names";
import type { TableFormat } from "@acme/runs";
import { mapFlagGroups as groups, type MapOption } from "@acme/runtime/text";
import { type Command, InvalidArgumentError, Option } from "commander";
import type { InputFlag } from "./map-inputs.js";
import { addFlags, parseCount, parseCountList } from "./option-flags.js";

/**
 * The flags common to `acme map` and `acme resume` that the commands read directly. All other flags are
 * converted to map options by option-flags.ts.
 */
export interface ClusterFlags {
  [other: string]: unknown;
  detach?: boolean;
  python?: string;
  cluster?: string;
  scheduler?: string;
  interactive: boolean;
  acceptNewCode?: boolean;
  update?: boolean;
  dryRun?: boolean;
  json?: boolean;
  paths?: boolean;
  quiet?: boolean;
}

export interface MapFlags extends ClusterFlags {
  command?: string;
  shell?: boolean;
  ranks?: number;
  inputs: readonly InputFlag[];
  type?: Readonly<Record<string, ValueType>>;
  needs?: readonly string[];
  makes?: readonly string[];
  times?: number;
  grid?: boolean;
  output: "files" | "packed" | "single" | "serialized" | "memory" | "none";
  pack?: boolean;
  outputDir?: string;
  resultShape?: string;
  reads?: "text" | "lines" | "json" | "numbers" | "none";
  exitCodes?: readonly number[];
  env: Readonly<Record<string, string>>;
  cwd?: string;
  stdin?: string;
  log?: string;
}

export interface ResumeFlags extends ClusterFlags {
  name?: string;
  function?: string;
  trust?: boolean;
}

export interface ResultsFlags {
  name?: string;
  wait?: boolean;
  json?: boolean;
  paths?: boolean;
  verify?: boolean;
  consolidate?: boolean;
  tidy?: boolean;
  table?: TableFormat;
  frame?: string;
  sort?: string;
  head?: number;
  /** The path of the HTML report, or true for the default path. */
  report?: string | true;
}

/** The implementations of the commands. */
export interface MapActions {
  map(target: string | undefined, flags: MapFlags): Promise<void>;
  resume(folder: string, flags: ResumeFlags): Promise<void>;
  results(folder: string, flags: ResultsFlags): Promise<void>;
  cancel(folder: string, flags: { name?: string }): Promise<void>;
}

const mapSummary = "run a function or program once per input, locally or on a cluster";

const firstExamples = `

Examples:
  acme map analysis.py#fit --input subjects.csv -o fits
  acme map --command "Rscript fit.R {0}" --files 'data/*.nii' --mem-per-call 8GB
  acme map ./model.mjs#train --grid --input rate=0.1,0.01 --input seed=0:10`;

const mapHelp = `
Input syntax (inputs are passed in the order of the function's parameters):
  --input 0:21            a range: 0 up to but excluding 21; with a step: 0:21:3, 0:1:0.25
  --input 1,2,3           a list; a function receives numbers and booleans, a program text
  --files 'data/*.nii'    file and folder names, sorted; quoted or expanded by the shell
  --input values.json     the entries of a JSON array; also inline, as '[[1,2],[3,4]]'
  --input @subjects.txt   the lines of a file; @- reads standard input
  --input people.tsv      the rows of a table (.tsv, .csv, .xlsx) with a header line:
                          a function receives objects, a program uses {column}
  --input book.xlsx#Name  the rows of that sheet; t.jsonl#rows gives those of JSON Lines
  --share 0.5             one value for all calls; also accepts JSON and files
  --input subject=@s.txt  a named input: a field of an object passed as the last argument
  --type subject=text     the type of a column or an input (by name, or by position from 0)

More examples:
  acme map ./analysis.ts#computeConnectome --input 0:21 --workers 4 --result-shape 28,28,_
  acme map --command "recon-all -s {subject} -all" --reads none --input subject=@subjects.txt \\
    --log logs/{subject}.log --partition 16GBL --mem-per-call 16GB --walltime 20:00:00
  acme map --command "Rscript fit.R {participant_id} {age}" --input participants.tsv
  acme map --command "Rscript fit.R {0}" --reads numbers --input 1:100 --result-shape _,3

--command is not run by a shell: to use > | && * $HOME or ~, add --shell.
{0.name}, {0.stem} and {0.parent} are the parts of a path. For a script with #SBATCH lines, see acme sbatch.

Only the path of the results is printed to stdout (with --output memory: one JSON value per line).
Exit codes: 0 success, 1 some calls failed, 2 invalid usage, 130 interrupted by Ctrl-C.`;

const folderHelp = "run folder (the --output-dir of acme map)";
const runHelp = `${folderHelp}, or the script of acme sbatch`;
const nameHelp = "select a run by function name, if the folder holds several";

export function addMapCommands(acme: Command, actions: MapActions): void {
  addMap(acme, actions);
  addResume(acme, actions);
  addResults(acme, actions);
  acme
    .command("cancel")
    .description("cancel a detached run and its jobs; finished results are kept")
    .argument("<folder>", runHelp)
    .option("--name <function>", nameHelp)
    .action((folder: string, options) => actions.cancel(folder, options));
}

function addMap(acme: Command, actions: MapActions): void {
  const inputs: InputFlag[] = [];
  const inputCollector = (isShared: boolean) => (text: string) => {
    inputs.push({ text, isShared });
    return inputs;
  };
  // Commander passes the values of a variadic option one by one, without marking where each `--files`
  // begins, so count the values on the command line.
  let patterns: string[] = [];
  let remainingCount = 0;
  const collectFiles = (text: string) => {
    if (remainingCount-- > 0) return patterns.push(text);
    const filesFlagIndex = inputs.filter(({ morePatterns }) => morePatterns !== undefined).length;
    remainingCount = (countFilesValues(acme.args)[filesFlagIndex] ?? 1) - 1;
    patterns = [];
    return inputs.push({ text, isShared: false, morePatterns: patterns });
  };
  const collectInput = inputCollector(false);
  const types = valueTypes.join(", ");
  const map = acme
    .command("map")
    .summary(mapSummary)
    .description(mapSummary + firstExamples)
    .argument(
      "[function]",
      "function to run, as a.ts#compute, a.py#compute, package.module:compute or a.ts (default export)",
    )
    .optionsGroup("Inputs:")
    .option("-i, --input <values>", "values to map over, one per call; repeatable", collectInput)
    .option(
      "--files <patterns...>",
      "file names to map over, one per call; repeatable",
      collectFiles,
    )
    .option("-s, --share <value>", "value passed to every call; repeatable", inputCollector(true))
    .option("--grid", "run every combination of the inputs (parameter sweep)")
    .option("--times <n>", "number of calls, if no input determines it", parseCount)
    .option("--type <name=type>", `type of an input or column: ${types}`, parseTypeFlag);
  addFlags(map, Object.values(groups.inputs));
  addFlags(map.optionsGroup("Results:"), Object.values(groups.results));
  addProgramFlags(map);
  addSharedFlags(map);
  map.addHelpText("after", mapHelp).action((target: string | undefined, options) => {
    const inputFlags = [...inputs];
    inputs.length = 0;
    return actions.map(target, { env: {}, ...options, inputs: inputFlags });
  });
}

/** Returns the number of values of each `--files` on a command line. */
function countFilesValues(words: readonly string[]): number[] {
  return words.flatMap((word, at) => {
    if (word !== "--files") return word.startsWith("--files=") ? 1 : [];
    const end = words.findIndex((next, i) => i > at + 1 && /^-./.test(next));
    return (end < 0 ? words.length : end) - at - 1;
  });
}

function parseTypeFlag(text: string, previous: Readonly<Record<string, ValueType>> = {}) {
  const at = text.lastIndexOf("=");
  const type = valueTypes.find((one) => one === text.slice(at + 1));
  if (at > 0 && type !== undefined) return { ...previous, [text.slice(0, at)]: type };
  throw new InvalidArgumentError(`Give NAME=${valueTypes.join("|")}; the first input is called 0.`);
}

function addProgramFlags(map: Command): void {
  const reads = new Option("--reads <kind>", "how to parse the program's stdout (default: text)");
  map
    .optionsGroup("Programs:")
    .option("-c, --command <line>", "run a program; {0} and {name} are replaced by inputs")
    .option("--shell", "run the command with bash; each input is passed as one quoted value")
    .addOption(reads.choices(["text", "lines", "json", "numbers", "none"]))
    .option("--exit-codes <codes>", "exit codes that count as success (default: 0)", parseCountList)
    .option("--env <name=value>", "environment variable for the program; repeatable", parseEnvFlag)
    .option("--cwd <folder>", "working directory of the program")
    .option("--stdin <text>", "text for the program's standard input, as {0}")
    .option("--log <file>", "file for the program's stdout and stderr, as logs/{subject}.log");
}

function addResume(acme: Command, actions: MapActions): void {
  const resume = acme
    .command("resume")
    .description("resume a run: compute only the calls that are missing or failed")
    .argument("<folder>", folderHelp)
    .option("--name <function>", nameHelp)
    .option("--function <function>", "use the current version of the function, as ./a.ts#compute")
    .option("--trust", "execute the code of another user's run without asking");
  const resultOptions: MapOption[] = Object.values(groups.results);
  addFlags(
    resume.optionsGroup("Results:"),
    resultOptions.filter(({ kept }) => kept),
  );
  addSharedFlags(resume);
  resume.action((folder: string, options) => actions.resume(folder, options));
}

const nonRowFlags = ["json", "paths", "verify", "consolidate", "tidy"];

function addResults(acme: Command, actions: MapActions): void {
  acme
    .command("results")
    .description("show the progress, results and failures of a run")
    // --report and --table have optional values, so they would take a folder that follows them.
    .showHelpAfterError("usage: acme results FOLDER [options], with the folder first")
    .argument("<folder>", runHelp)
    .option("--name <function>", nameHelp)
    .addOption(
      new Option("--table [format]", "print a table of inputs and results, one row per call")
        .choices(["csv", "tsv", "jsonl"])
        .preset("csv")
        .conflicts(nonRowFlags),
    )
    .addOption(
      new Option(
        "--frame <field>",
        "print the rows of the data frames in this field, with their inputs; result_0 is the whole result",
      ).conflicts(nonRowFlags),
    )
    .addOption(
      new Option(
        "--sort <column>",
        "print the rows sorted, as --sort loss; --sort=-accuracy descends",
      ).conflicts(nonRowFlags),
    )
    .addOption(
      new Option("--head <n>", "print only the first rows")
        .argParser(parseCount)
        .conflicts(nonRowFlags),
    )
    .addOption(
      new Option(
        "--report [file]",
        "write an HTML report with plots (default: FOLDER/report.html)",
      ).conflicts([...nonRowFlags, "table", "frame", "sort", "head"]),
    )
    .option("--wait", "wait for the run to end, and exit with the code of acme map")
    .option("--json", "print JSON to stdout")
    .option("--paths", "print the paths of result files, to stdout")
    .option("--verify", "verify the checksums of all result files; exit with 1 if any is damaged")
    .option("--consolidate", "copy all results into the HDF5 container")
    .option("--tidy", "consolidate, then delete the per-call files or shrink the packs")
    .action((folder: string, options) => actions.results(folder, options));
}

/** Adds the flags that `acme map` and `acme resume` have in common. */
function addSharedFlags(command: Command): void {
  addFlags(command.optionsGroup("Resources and jobs:"), Object.values(groups.resources))
    .option("--cluster <name>", "use a running cluster by name (see acme list)")
    .option("--scheduler <address>", "use a running cluster by scheduler address");
  addFlags(command.optionsGroup("Detaching:"), Object.values(groups.detaching));
  addFlags(command.optionsGroup("Failures:"), Object.values(groups.failures));
  addFlags(command.optionsGroup("Reruns:"), Object.values(groups.reruns));
  command
    .optionsGroup("Output:")
    .option("--paths", "print the path of each call's result instead of the container's")
    .option("--no-interactive", "never prompt, even on a terminal")
    .option("-q, --quiet", "print no progress messages, only errors and warnings of wrong values");
}

function parseEnvFlag(text: string, previous: Readonly<Record<string, string>> = {}) {
  const at = text.indexOf("=");
  if (at < 1 || /\s/.test(text.slice(0, at))) throw new InvalidArgumentError("Give NAME=value.");
  return { ...previous, [text.slice(0, at)]: text.slice(at + 1) };
}
