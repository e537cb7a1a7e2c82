// Defines the arguments and options of `acme log` and `acme debug`.
import { type Command, InvalidArgumentError } from "commander";

export interface LogFlags {
  index?: number;
  name?: string;
  follow?: boolean;
}

export interface DebugFlags {
  index?: number;
  name?: string;
  inspect?: boolean;
  python?: string;
}

/** `call` is undefined if `--index` is given. */
export interface CallActions {
  log(folder: string, call: number | undefined, flags: LogFlags): Promise<void>;
  debug(folder: string, call: number | undefined, flags: DebugFlags): Promise<void>;
}

export function addCallCommands(acme: Command, actions: CallActions): void {
  addCallCommand(acme, "log")
    .description("print what one call of a run has printed, and its error")
    .option("-f, --follow", "go on printing until the call or the run ends")
    .action((folder: string, call: number | undefined, flags) => actions.log(folder, call, flags));
  addCallCommand(acme, "debug")
    .description("run one call again here, with its inputs and seed, your edits and this terminal")
    .option("--inspect", "for a JavaScript function: wait for a debugger at Node's inspector")
    .option("--python <interpreter>", "Python interpreter (default: that of the run)")
    .action((folder: string, call: number | undefined, flags) =>
      actions.debug(folder, call, flags),
    );
}

const addCallCommand = (acme: Command, name: string): Command =>
  acme
    .command(name)
    .argument("<folder>", "run folder (the --output-dir of acme map), or the script of acme sbatch")
    .argument("[call]", "number of the call, as in the column call of the table", parseCallNumber)
    .option("--name <function>", "select a run by function name, if the folder holds several")
    .option(
      "--index <n>",
      "select the call by its index of --array, in a run of acme sbatch",
      parseArrayIndex,
    )
    .hook("preAction", (command) => {
      if ((command.args[1] === undefined) !== (command.opts().index === undefined)) return;
      command.error("error: give either the number of a call or, for acme sbatch, --index");
    });

function parseArrayIndex(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  throw new InvalidArgumentError("Give one index of --array.");
}

function parseCallNumber(text: string): number {
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new InvalidArgumentError("Give a number from the column call of acme results --table.");
}
