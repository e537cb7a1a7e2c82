// How each launcher is told to start a program several times. Asks the launcher which one it is, since
// all of them are called `mpirun`.
import { execFile } from "node:child_process";
import { mkdirSync } from "node:fs";
import { isIP } from "node:net";
import { hostname } from "node:os";
import { basename } from "node:path";
import { promisify } from "node:util";
import { MpiStartError } from "./errors.js";
import { withoutLauncher } from "./launcher.js";
import { launcherVariable } from "./team/member-options.js";

export { rankWithoutSize, withoutLauncher } from "./launcher.js";

type Environment = Record<string, string | undefined>;

interface Launch {
  /** Name or path, such as `mpirun`, `mpirun.mpich` or `srun`. */
  readonly launcher: string;
  /** For the launcher, after our own. */
  readonly launcherArgs?: readonly string[] | undefined;
  readonly ranks: number;
  /** Variables beside those of this process. */
  readonly env?: Readonly<Environment>;
}

/** What the launcher is started with. The program and its arguments follow `args`. */
export interface PreparedLaunch {
  readonly args: readonly string[];
  readonly env: Environment;
}

/**
 * Makes it safe to start the launcher, also several times at once.
 *
 * @throws MpiStartError if there is no such launcher
 */
export async function prepareLaunch(launch: Launch): Promise<PreparedLaunch> {
  const { launcher, launcherArgs = [], ranks } = launch;
  const env = { ...launchEnvironment(launcher), ...launch.env };
  const withOwn = (...own: string[]) => ({
    args: [...own, "-n", `${ranks}`, ...launcherArgs],
    env,
  });
  // Others would wait for one that has died; and each team has only its part of the job.
  if (basename(launcher) === "srun") return withOwn("--kill-on-bad-exit=1", "--exact");
  const version = await versionOf(launcher);
  if (!/open.?mpi|open.?rte|prte/i.test(version)) return withOwn();
  if (/\((?:Open MPI|OpenRTE)\) [2-4]\./.test(version)) keepSessionDirectory(env);
  // Several may share a machine, and none knows which cores the others have.
  return withOwn("--oversubscribe", "--bind-to", "none");
}

/**
 * Before OpenMPI 5 all launchers of a user share one session directory on a machine. Each removes it if
 * it is empty, at its start and its end, and one that has just made it then fails: open-mpi/ompi#8510.
 * A folder in it prevents that. A directory for each launch would too, but OpenMPI would use its path on
 * the other machines as well, where nobody removes it.
 */
function keepSessionDirectory({ TMPDIR, TEMP, TMP }: Environment): void {
  const host = isIP(hostname()) ? hostname() : hostname().split(".")[0];
  const shared = `${TMPDIR ?? TEMP ?? TMP ?? "/tmp"}/ompi.${host}.${process.geteuid?.()}`;
  try {
    mkdirSync(`${shared}/acme`, { recursive: true, mode: 0o700 });
  } catch {
    // OpenMPI may be set up to use another place; if not, it says what is wrong with this one.
  }
}

/** What starts programs of MPI here: on a team, what has started that. */
export const launcherHere = (): string => process.env[launcherVariable] ?? "mpirun";

/** What a launcher finds in its environment, which may be that of another one's process. */
export const launchEnvironment = (launcher: string): Environment => ({
  ...withoutLauncher(process.env),
  // In a job of SLURM mpirun has a step on all machines, for which the next one would wait.
  ...(basename(launcher) === "srun" ? {} : { SLURM_OVERLAP: "1" }),
});

const known = new Map<string, Promise<string>>();

function versionOf(launcher: string): Promise<string> {
  const answer = known.get(launcher) ?? askVersion(launcher);
  known.set(launcher, answer);
  answer.catch(() => known.delete(launcher));
  return answer;
}

async function askVersion(launcher: string): Promise<string> {
  try {
    const env = launchEnvironment(launcher);
    const { stdout } = await promisify(execFile)(launcher, ["--version"], { env });
    return stdout;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    // The second is said where a folder of the PATH is closed to this user.
    if (code !== "ENOENT" && code !== "EACCES")
      throw new MpiStartError(`${launcher} cannot be used: ${message}`, error);
    throw new MpiStartError(
      `There is no ${launcher} on the PATH, which starts processes of MPI\n` +
        "  what to do: install OpenMPI or MPICH, load its module, or name another launcher",
      error,
    );
  }
}
