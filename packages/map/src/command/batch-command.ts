// Wraps a batch script as a command, whose one input is an object with the array index.
import { type BatchScript, type CommandSpec, templateText } from "@acme/calls";
import {
  type CommandFunction,
  type CommandOptions,
  command,
  commandSpec,
  createCommandFunction,
} from "./command.js";

/** @internal Used by `acme sbatch`. The name and the arguments are literal; they have no placeholders. */
export function batchCommand(
  script: BatchScript,
  [name = "", ...args]: readonly string[],
  options: Pick<CommandOptions, "cwd" | "needs" | "makes">,
): CommandFunction<unknown> {
  const escapeBraces = (word: string) => templateText([word]);
  const isArray = script.variables.always.SLURM_ARRAY_JOB_ID !== undefined;
  const baseCommand = command(escapeBraces(name), args.map(escapeBraces), {
    ...options,
    cwd: options.cwd && escapeBraces(options.cwd),
    env: isArray ? { SLURM_ARRAY_TASK_ID: "{index}" } : {},
    output: "none",
  });
  return createCommandFunction({ ...(commandSpec(baseCommand) as CommandSpec), script }, name);
}
