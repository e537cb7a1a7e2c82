// Derives an id that all ranks of a run share, and that is as unique as the launcher's information allows.
// Ranks use it to find each other even if other runs use the same folder.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { hostname } from "node:os";
import type { Launcher } from "@acme/mpi";

type Environment = Readonly<Record<string, string | undefined>>;

/** Variables that are the same for all ranks of an Open MPI run. The last two contain a port and a random key. */
const openMpiVariables = [
  "PMIX_NAMESPACE",
  "OMPI_MCA_ess_base_jobid",
  "OMPI_MCA_orte_hnp_uri",
  "OMPI_MCA_orte_precondition_transports",
];
const slurmVariables = ["SLURM_JOB_ID", "SLURM_STEP_ID", "SLURM_RESTART_COUNT"];
/** Variables that identify one launch of Intel MPI, PALS, ALPS or Flux. */
const otherLauncherVariables = ["I_MPI_HYDRA_UUID", "PALS_APID", "ALPS_APP_ID", "FLUX_JOB_ID"];
/** Variables that identify a PBS, LSF or Grid Engine job. One job may launch several runs. */
const batchJobVariables = ["PBS_JOBID", "LSB_JOBID", "LSB_JOBINDEX", "JOB_ID", "SGE_TASK_ID"];

interface Ancestor {
  readonly pid: number;
  readonly command: string;
}

/** @param ancestry - this process's parents, nearest first */
export function runIdentity(
  { kind, size }: Launcher,
  env: Environment,
  ancestry: () => Iterable<Ancestor> = ancestorProcesses,
): string {
  const isSlurmStep = env.SLURM_STEP_ID !== undefined && env.PMI_FD === undefined;
  const names = kind === "openmpi" ? openMpiVariables : slurmVariables;
  const values = names.map((name) => env[name] ?? "");
  const launch = kind === "pmi" && !isSlurmStep ? pmiLaunchId(size, env, ancestry()) : "";
  const parts = [kind, String(size), ...values, launch];
  return createHash("sha256").update(parts.join("\n")).digest("hex").slice(0, 16);
}

/**
 * Identifies a PMI launch. MPICH sets no run id, but the command line of the proxy that started the rank
 * contains the port on which `mpiexec` listens.
 */
function pmiLaunchId(size: number, env: Environment, ancestors: Iterable<Ancestor>): string {
  for (const { pid, command } of ancestors) {
    const [, port] = /--control-port[ =](\S+)/.exec(command) ?? [];
    if (port !== undefined) return port;
    const proxyHasAllRanks =
      command.includes("hydra_pmi_proxy") && env.MPI_LOCALNRANKS === `${size}`;
    if (proxyHasAllRanks) return `${hostname()} ${pid}`;
  }
  const names = otherLauncherVariables.some((name) => name in env)
    ? otherLauncherVariables
    : batchJobVariables;
  return names.map((name) => env[name] ?? "").join("\n");
}

/** Yields all ancestors of this process, since a shell or profiler may sit between it and the launcher. */
function* ancestorProcesses(): Iterable<Ancestor> {
  const read = existsSync("/proc/self") ? readFromProc : readFromPs;
  try {
    for (let pid = process.ppid; pid > 1; ) {
      const { command, parent } = read(pid);
      yield { pid, command };
      pid = parent;
    }
  } catch {
    // The processes of other users may be hidden.
  }
}

function readFromProc(pid: number) {
  const command = readFileSync(`/proc/${pid}/cmdline`, "utf8").replaceAll("\0", " ");
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  return { command, parent: Number(/^PPid:\s*(\d+)/m.exec(status)?.[1]) };
}

/** Reads a process's command and parent with `ps`, for systems without /proc such as macOS. */
export function readFromPs(pid: number) {
  const psArgs = ["-ww", "-o", "ppid=", "-o", "args=", "-p", `${pid}`];
  const output = execFileSync("ps", psArgs, { encoding: "utf8" });
  const [, parent, command = ""] = /(\d+)\s+(.*)/.exec(output) ?? [];
  return { command, parent: Number(parent) };
}
