// Defines the command line of `acme sbatch`, on which sbatch's options and ours are mixed before the script.
import { mapOptions } from "@acme/runtime/text";
import { Command } from "commander";
import { addFlags } from "../map/option-flags.js";

export interface SbatchActions {
  /** @param args - everything after `acme sbatch` */
  sbatch(args: readonly string[]): Promise<void>;
}

const help = `
All other options are sbatch's, with sbatch's meaning, and override the script's #SBATCH lines.
Each index of --array is one call. The same command again computes only what is missing or has failed.

Examples:
  acme sbatch job.sh its arguments
  acme sbatch --only --array=1-3,7 --local --wait job.sh
  job=$(acme sbatch --parsable job.sh) && sbatch --dependency=afterok:$job merge.sh

acme results, log, debug and cancel take the script's name, or the run folder, which is printed to stdout.
With --parsable, the id of a job that ends with the run's outcome is printed instead; scancel of it
cancels the run.`;

/** Returns a command that has only our own options. */
export function createOptionParser(): Command {
  const { local, maxMem, maxWalltime, retries, checkpoints, onError, thenCommand } = mapOptions;
  const { update, redo, acceptNewCode, acceptChanges, needs, makes, ignore, observe } = mapOptions;
  const command = new Command("sbatch")
    .description("run an unchanged SLURM array script as a map")
    .usage("[options] <script> [arguments...]")
    .option(
      "--output-dir <folder>",
      "run folder (default: in .acme-sbatch, named after script and arguments)",
    )
    .option("--only", "compute only these indices, not earlier ones that have no result")
    .option("--wait", "wait for the run to end, and exit with 1 if an index has failed")
    .option("--dry-run", "show the translation and what would be computed, without submitting")
    .option("--job-per-call", "give each call its own job, for programs that use the job's id");
  addFlags(command, [local, maxMem, maxWalltime, retries, checkpoints, onError, thenCommand]);
  addFlags(command, [mapOptions.after]);
  addFlags(command, [update, redo, acceptNewCode, acceptChanges, needs, makes, ignore, observe]);
  return command.addHelpText("after", help).exitOverride();
}

export function addSbatchCommand(acme: Command, actions: SbatchActions): void {
  const command = createOptionParser().copyInheritedSettings(acme);
  // Only sbatch's own table says which word is the script, and all later words belong to the script.
  command.parseOptions = (args) => ({ operands: args, unknown: [] });
  const parseOptions = acme.parseOptions.bind(acme);
  acme.parseOptions = (args) =>
    args[0] === "sbatch" ? { operands: args, unknown: [] } : parseOptions(args);
  command.argument("[script...]", "the batch script and its arguments");
  acme.addCommand(command.action((args: string[]) => actions.sbatch(args)));
}
