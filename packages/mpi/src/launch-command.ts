// Builds the arguments and environment for launching a team, a group of MPI processes that run calls
// together. The MPI implementation is detected with `--version`, since each calls its launcher `mpirun`.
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
  /** Additional arguments for the launcher, placed after ours. */
  readonly launcherArgs?: readonly string[] | undefined;
  readonly ranks: number;
  /** Environment variables to add to those of this process. */
  readonly env?: Readonly<Environment>;
}

/** The launcher's arguments and environment. The program and its arguments follow `args`. */
export interface PreparedLaunch {
  readonly args: readonly string[];
  readonly env: Environment;
}

/**
 * Prepares a launch in a way that lets several launchers run at once.
 *
 * @throws MpiStartError if the launcher is not installed
 */
export async function prepareLaunch(launch: Launch): Promise<PreparedLaunch> {
  const { launcher, launcherArgs = [], ranks } = launch;
  const env = { ...launchEnvironment(launcher), ...launch.env };
  const withArgs = (...extraArgs: string[]) => ({
    args: [...extraArgs, "-n", `${ranks}`, ...launcherArgs],
    env,
  });
  // Kill the step if one rank dies, or the others would hang. `--exact` limits a team to its share of the
  // job.
  if (basename(launcher) === "srun") return withArgs("--kill-on-bad-exit=1", "--exact");
  const version = await cachedVersion(launcher);
  if (!/open.?mpi|open.?rte|prte/i.test(version)) return withArgs();
  if (/\((?:Open MPI|OpenRTE)\) [2-4]\./.test(version)) keepSessionDirectory(env);
  // Disable binding, since several teams may share a machine without knowing each other's cores.
  return withArgs("--oversubscribe", "--bind-to", "none");
}

/**
 * Works around open-mpi/ompi#8510. Before Open MPI 5, all of a user's launchers on a machine share one
 * session directory. Each removes it at startup and exit if it is empty, which breaks a launcher that has
 * just created it. Keeping a subfolder in it prevents that. A separate directory per launch would also
 * work, but Open MPI would create it on the other machines too, where nothing would remove it.
 */
function keepSessionDirectory({ TMPDIR, TEMP, TMP }: Environment): void {
  const host = isIP(hostname()) ? hostname() : hostname().split(".")[0];
  const sessionFolder = `${TMPDIR ?? TEMP ?? TMP ?? "/tmp"}/ompi.${host}.${process.geteuid?.()}`;
  try {
    mkdirSync(`${sessionFolder}/acme`, { recursive: true, mode: 0o700 });
  } catch {
    // Open MPI may be configured to use another directory. If not, it reports the problem itself.
  }
}

/** Returns the launcher for MPI programs. Inside a team, this is the launcher that started the team. */
export const currentLauncher = (): string => process.env[launcherVariable] ?? "mpirun";

/** Returns the environment for a launcher, without the variables of any launcher that started this process. */
export const launchEnvironment = (launcher: string): Environment => ({
  ...withoutLauncher(process.env),
  // In a SLURM job, mpirun creates a step on all nodes. Let steps overlap, or the next mpirun would block.
  ...(basename(launcher) === "srun" ? {} : { SLURM_OVERLAP: "1" }),
});

const versionCache = new Map<string, Promise<string>>();

function cachedVersion(launcher: string): Promise<string> {
  const pendingVersion = versionCache.get(launcher) ?? queryVersion(launcher);
  versionCache.set(launcher, pendingVersion);
  pendingVersion.catch(() => versionCache.delete(launcher));
  return pendingVersion;
}

async function queryVersion(launcher: string): Promise<string> {
  try {
    const env = launchEnvironment(launcher);
    const { stdout } = await promisify(execFile)(launcher, ["--version"], { env });
    return stdout;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    // A missing command gives EACCES if a folder on the PATH is not accessible.
    if (code !== "ENOENT" && code !== "EACCES")
      throw new MpiStartError(`${launcher} cannot be used: ${message}`, error);
    throw new MpiStartError(
      `There is no ${launcher} on the PATH, which starts processes of MPI\n` +
        "  what to do: install OpenMPI or MPICH, load its module, or name another launcher",
      error,
    );
  }
}
