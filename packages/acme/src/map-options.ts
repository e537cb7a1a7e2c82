// The words of `acme map`, `acme resume` and `acme results`: which there are and what people read
// about them. What they do is told from outside.
import type { TableFormat } from "@acme/client";
import { type ValueType, valueTypes } from "@acme/config";
import { type Command, InvalidArgumentError, Option } from "commander";
import type { GivenInput } from "./map-inputs.js";

/** What all three can be told of where a map runs. */
export interface ClusterFlags {
  workers?: number;
  partition?: string;
  mem?: string;
  cpusPerCall?: number;
  memPerCall?: string;
  gpusPerCall?: number;
  batchSystem?: string;
  walltime?: string;
  maxMem?: string;
  maxWalltime?: string;
  detach?: boolean;
  then?: string;
  coordinator?: "job" | "here";
  coordinatorOption?: readonly string[];
  account?: string;
  prologue?: readonly string[];
  jobOption?: readonly string[];
  local?: boolean;
  python?: string;
  container?: "auto" | "linked";
  cluster?: string;
  scheduler?: string;
  onError: "throw" | "continue" | "fail-fast";
  retries?: number;
  timeLimit?: number;
  gracePeriod?: number;
  setupTimeout?: number;
  /** False: nobody is asked anything. */
  interactive: boolean;
  acceptNewCode?: boolean;
  update?: boolean;
  dryRun?: boolean;
  redo?: readonly number[];
  paths?: boolean;
  quiet?: boolean;
}

export interface MapFlags extends ClusterFlags {
  command?: string;
  inputs: readonly GivenInput[];
  type?: Readonly<Record<string, ValueType>>;
  seed?: number;
  needs?: readonly string[];
  makes?: readonly string[];
  times?: number;
  grid?: boolean;
  output: "files" | "single" | "serialized" | "memory" | "none";
  outputDir?: string;
  resultShape?: string;
  resultDtype?: string;
  resultDims?: readonly string[];
  units?: string;
  cleanupPayload?: boolean;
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
}

/** What the commands do. */
export interface MapActions {
  map(target: string | undefined, flags: MapFlags): Promise<void>;
  resume(folder: string, flags: ResumeFlags): Promise<void>;
  results(folder: string, flags: ResultsFlags): Promise<void>;
  cancel(folder: string, flags: { name?: string }): Promise<void>;
}

const mapHelp = `
Inputs, in the order of the function's parameters:
  --input 0:21            numbers from 0 up to 21, which is left out; 0:21:3 in steps of 3,
                          0:1:0.25 in steps of a quarter
  --input 1,2,3           values; a function gets numbers and true, false as such, a program
                          always the text
  --files 'data/*.nii'    the names of files and folders, sorted; quoted or expanded by the shell
  --input values.json     the entries of a list; so does '[[1,2],[3,4]]'
  --input @subjects.txt   the lines of a file; @- those of standard input
  --input people.tsv      the rows of a table (.tsv, .csv, .xlsx) whose first line names the
                          columns: a function gets objects, a program has {column}
  --share 0.5             one value for all calls; JSON and files too
  --input subject=@s.txt  a field of an object, which is the last argument
  --type subject=text     the type of an input (by name, or 0, 1, … by position) or of a column

Examples:
  acme map ./analysis.ts#computeConnectome --input 0:21 --workers 4 --result-shape 28,28,_
  acme map --command "recon-all -s {subject} -all" --reads none --input subject=@subjects.txt \\
    --log logs/{subject}.log --partition 16GBL --mem-per-call 16GB --walltime 20:00:00
  acme map --command "Rscript fit.R {participant_id} {age}" --input participants.tsv
  acme map --command "Rscript fit.R {0}" --reads numbers --input 1:100 --result-shape _,3

No shell reads the line of --command: for > | && * $HOME ~ write sh -c '…' around it.

Standard output gets the path of the results alone (with --output memory: one JSON value per line).
Exit code: 0 all is done, 1 calls failed, 2 the words make no sense, 130 Ctrl-C.`;

export function addMapCommands(acme: Command, actions: MapActions): void {
  addMap(acme, actions);
  addResume(acme, actions);
  addResults(acme, actions);
  acme
    .command("cancel")
    .description("end a detached run and all its jobs; finished results stay")
    .argument("<folder>", "of the run")
    .option("--name <function>", "where the folder holds runs of several")
    .action((folder: string, options) => actions.cancel(folder, options));
}

function addMap(acme: Command, actions: MapActions): void {
  const inputs: GivenInput[] = [];
  const noteInput = (isShared: boolean) => (text: string) => {
    inputs.push({ text, isShared });
    return inputs;
  };
  // Commander passes the words of a variadic option one by one, and does not say where it begins.
  let patterns: string[] = [];
  let left = 0;
  const noteFiles = (text: string) => {
    if (left-- > 0) return patterns.push(text);
    const before = inputs.filter(({ morePatterns }) => morePatterns !== undefined).length;
    left = (filesCounts(acme.args)[before] ?? 1) - 1;
    patterns = [];
    return inputs.push({ text, isShared: false, morePatterns: patterns });
  };
  const map = acme
    .command("map")
    .description("call a function, or a program, once per input on a cluster")
    .argument(
      "[function]",
      "file and function, as ./analysis.ts#compute or analysis.py#compute; the default export without #",
    )
    .option("-c, --command <line>", "call this program instead: {0}, {name} are its inputs")
    .option(
      "-i, --input <values>",
      "one value per call; may be given several times",
      noteInput(false),
    )
    .option("--files <patterns...>", "one file per call, by its name; likewise", noteFiles)
    .option("-s, --share <value>", "one value for all calls; likewise", noteInput(true))
    .option("--grid", "a call for every combination of the inputs' values")
    .option("--times <n>", "so many calls, where no input says how many", count)
    .option("--type <name=type>", `of an input or column: ${valueTypes.join(", ")}`, statedType)
    .option(
      "--needs <path>",
      "a file, folder or glob that each call reads: data/{subject}.nii",
      more,
    )
    .option(
      "--makes <path>",
      "one that each call must write; both may be given several times",
      more,
    )
    .option("--seed <n>", "from which the seeds of the calls are made (default: a new one)", count);
  addOutput(map);
  addProgram(map);
  addCluster(map);
  map.addHelpText("after", mapHelp).action((target: string | undefined, options) => {
    const given = [...inputs];
    inputs.length = 0;
    return actions.map(target, { env: {}, ...options, inputs: given });
  });
}

/** How many words each `--files` of a command line has. */
function filesCounts(words: readonly string[]): number[] {
  return words.flatMap((word, at) => {
    if (word !== "--files") return word.startsWith("--files=") ? 1 : [];
    const end = words.findIndex((next, i) => i > at + 1 && /^-./.test(next));
    return (end < 0 ? words.length : end) - at - 1;
  });
}

function statedType(text: string, before: Readonly<Record<string, ValueType>> = {}) {
  const at = text.lastIndexOf("=");
  const type = valueTypes.find((one) => one === text.slice(at + 1));
  if (at > 0 && type !== undefined) return { ...before, [text.slice(0, at)]: type };
  throw new InvalidArgumentError(`Give NAME=${valueTypes.join("|")}; the first input is called 0.`);
}

function addOutput(map: Command): void {
  map
    .option("-o, --output-dir <folder>", "for the results (default: a new ./ACME_<time>)")
    .addOption(
      new Option("--output <kind>", "where results go")
        .choices(["files", "single", "serialized", "memory", "none"])
        .default("files"),
    )
    .option("--result-shape <sizes>", "of all results as one array, as 28,28,_: stacked at _")
    .option("--result-dtype <name>", "numpy's name of the element type")
    .option(
      "--result-dims <names>",
      "of the dimensions of that array, as region,time,subject",
      list,
    )
    .option("--units <text>", "of its numbers, as mV")
    .addOption(containerOption())
    .option("--cleanup-payload", "remove the files of the calls once the container holds all");
}

const containerOption = (): Option =>
  new Option(
    "--container <kind>",
    "linked: it refers to the files of the calls, instead of holding a copy",
  ).choices(["auto", "linked"]);

const more = (text: string, before: readonly string[] = []): string[] => [...before, text];

const list = (text: string): string[] => text.split(",").map((name) => name.trim());

function addProgram(map: Command): void {
  map
    .addOption(
      new Option("--reads <kind>", "what the program's output is (default: text)").choices([
        "text",
        "lines",
        "json",
        "numbers",
        "none",
      ]),
    )
    .option("--exit-codes <codes>", "of the program that mean success (default: 0)", codes)
    .option("--env <name=value>", "variable for the program; may be given several times", variable)
    .option("--cwd <folder>", "that the program runs in")
    .option("--stdin <text>", "what the program reads, as {0}")
    .option("--log <file>", "for what the program writes, as logs/{subject}.log");
}

function addResume(acme: Command, actions: MapActions): void {
  const resume = acme
    .command("resume")
    .description("go on with a run: compute what is missing or failed, and nothing else")
    .argument("<folder>", "of the run")
    .option("--name <function>", "where the folder holds runs of several")
    .option("--function <function>", "as it is now, after a change: ./analysis.ts#compute")
    .addOption(containerOption());
  addCluster(resume);
  resume.action((folder: string, options) => actions.resume(folder, options));
}

function addResults(acme: Command, actions: MapActions): void {
  acme
    .command("results")
    .description("show what is in the folder of a run, and what failed")
    .argument("<folder>", "of the run")
    .option("--name <function>", "where the folder holds runs of several")
    .addOption(
      new Option("--table [format]", "print a row per call, with inputs and results, to stdout")
        .choices(["csv", "tsv", "jsonl"])
        .preset("csv")
        .conflicts(["json", "paths", "verify", "consolidate", "tidy"]),
    )
    .option("--wait", "first wait until the run has ended; the exit code is that of acme map")
    .option("--json", "print it for programs, to stdout")
    .option("--paths", "print the paths of result files, to stdout")
    .option("--verify", "read all files and compare checksums; exit code 1 if one is not whole")
    .option("--consolidate", "copy all results into the container")
    .option("--tidy", "do so, and remove the files of the calls, which are not needed then")
    .action((folder: string, options) => actions.results(folder, options));
}

function addCluster(command: Command): void {
  command
    .option("-w, --workers <n>", "of a cluster that is started for it", count)
    .option("-p, --partition <name>", "where that cluster's jobs go")
    .option("-m, --mem <size>", 'memory of each worker, which its calls share, as "8 GB"')
    .option("--cpus-per-call <n>", "CPUs that each call needs; sets OMP_NUM_THREADS", count)
    .option("--mem-per-call <size>", "memory that each call needs, as 8GB")
    .option("--gpus-per-call <n>", "GPUs that each call needs; sets CUDA_VISIBLE_DEVICES", count)
    .option(
      "--batch-system <name>",
      "slurm (default if it answers), pbs, sge, lsf, moab, htcondor, oar",
    )
    .option("--walltime <time>", "time limit of each job, as 2:00:00")
    .option("--max-mem <size>", "calls killed for memory run again with twice as much, up to this")
    .option("--max-walltime <time>", "likewise for calls killed at the time limit of their job")
    .option("--account <name>", "that the jobs are charged to")
    .option("--prologue <line>", "run first in each job, as 'module load fsl'; repeatable", more)
    .option("--job-option <option>", "for each job, as --constraint=avx512; repeatable", more)
    .option("--detach", "submit the run and return; see acme results and acme cancel")
    .option("--then <command>", "run once when a detached run has ended; a summary is on its stdin")
    .addOption(
      new Option("--coordinator <where>", "of a detached run (default: job)").choices([
        "job",
        "here",
      ]),
    )
    .option(
      "--coordinator-option <option>",
      "for its job, in place of --job-option; repeatable",
      more,
    )
    .option("--local", "start them on this machine, also where there is a batch system")
    .option("--python <interpreter>", "for a Python function (default: of the active environment)")
    .option("--setup-timeout <seconds>", "that its first worker may take", seconds)
    .option("--no-interactive", "ask nothing, also on a terminal")
    .option("--cluster <name>", "use this one of your clusters, see acme list")
    .option("--scheduler <address>", "use the cluster at this address")
    .addOption(
      new Option("--on-error <what>", "what a failed call does to the others")
        .choices(["throw", "continue", "fail-fast"])
        .default("throw"),
    )
    .option("--retries <n>", "further attempts of a call that failed", count)
    .option("--time-limit <seconds>", "that one attempt of a call may take", seconds)
    .option("--grace-period <seconds>", "between SIGTERM and SIGKILL (default: 5)", seconds)
    .option(
      "--update",
      "compute what is new or has changed since the run in the folder, keep the rest",
    )
    .option("--dry-run", "print what --update would do, and compute nothing")
    .option("--redo <calls>", "compute these calls again, as 3,7", codes)
    .option("--accept-new-code", "keep results of an earlier version of the function")
    .option("--paths", "print the path of each call's result instead of the container's")
    .option("-q, --quiet", "tell nothing but errors");
}

function count(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  throw new InvalidArgumentError("Give a whole number.");
}

function seconds(text: string): number {
  if (Number(text) > 0) return Number(text);
  throw new InvalidArgumentError("Give seconds, above 0.");
}

function codes(text: string): number[] {
  return text.split(",").map((word) => count(word.trim()));
}

function variable(text: string, before: Readonly<Record<string, string>> = {}) {
  const at = text.indexOf("=");
  if (at < 1 || /\s/.test(text.slice(0, at))) throw new InvalidArgumentError("Give NAME=value.");
  return { ...before, [text.slice(0, at)]: text.slice(at + 1) };
}
