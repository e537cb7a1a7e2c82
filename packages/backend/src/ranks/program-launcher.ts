// Detects whether this process is one of several ranks that run a program together. A launcher's variables
// are not enough: the shell of `srun --pty bash` has them too, and some launchers set the rank but not the
// size.

import { type Launcher, readLauncher } from "@acme/mpi";
import { rankWithoutSize } from "@acme/mpi/launch";
import { processStat } from "@acme/runtime";
import { runningTask } from "@acme/runtime/task";
import { UnknownLauncherError } from "../errors.js";

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Returns the launcher that started this program, or null if the program runs on its own.
 *
 * @throws UnknownLauncherError if the number of ranks is unknown. Rank 0 only warns, since it may be alone.
 */
export function detectLauncher(env: Environment): Launcher | null {
  // A task inherits the variables of whatever started its worker.
  if (runningTask() !== undefined) return null;
  const rankOnly = rankWithoutSize(env);
  if (rankOnly !== undefined) {
    const error = new UnknownLauncherError(rankOnly.variable);
    if (rankOnly.rank > 0) throw error;
    process.emitWarning(error.message, "AcmeWarning");
    return null;
  }
  const launcher = readLauncher(env);
  if (launcher === null || !isLaunchedBySrun(launcher, env)) return launcher;
  return launcher.size === 1 || (launcher.rank === 0 && isInteractive(env)) ? null : launcher;
}

/**
 * Returns whether `srun` is the launcher. `srun --mpi=pmi2` sets the same variables as MPICH's launcher,
 * except for `MPI_LOCALRANKID`.
 */
const isLaunchedBySrun = ({ kind, size }: Launcher, env: Environment): boolean =>
  kind !== "openmpi" && env.MPI_LOCALRANKID === undefined && env.SLURM_STEP_NUM_TASKS === `${size}`;

/**
 * Returns whether the program was started directly from the shell of `srun --pty`. Job steps started from
 * that shell also inherit `SLURM_PTY_PORT`, but have no terminal. A program started by a shell has its own
 * process group, unlike the program of `srun --pty node …`.
 */
function isInteractive({ SLURM_PTY_PORT: port, SLURM_TASK_PID: pid }: Environment): boolean {
  if (port === undefined) return false;
  const task = pid === undefined ? undefined : processStat(pid);
  return task === undefined || (task.hasTerminal && task.group !== processStat("self")?.group);
}
