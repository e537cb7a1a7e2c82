// What the processes of one run have in common and no other run has, as far as their launcher tells: they
// find each other by it, also beside other runs in the same folder.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { hostname } from "node:os";
import type { Launcher } from "@acme/mpi";

type Environment = Readonly<Record<string, string | undefined>>;

/** Variables that are the same for all ranks of a run, of which the last two are random or a port. */
const ofOpenMpi = [
  "PMIX_NAMESPACE",
  "OMPI_MCA_ess_base_jobid",
  "OMPI_MCA_orte_hnp_uri",
  "OMPI_MCA_orte_precondition_transports",
];
const ofSlurm = ["SLURM_JOB_ID", "SLURM_STEP_ID", "SLURM_RESTART_COUNT"];
/** Unique to one launch: of Intel MPI, PALS, ALPS and Flux. */
const ofOtherLaunchers = ["I_MPI_HYDRA_UUID", "PALS_APID", "ALPS_APP_ID", "FLUX_JOB_ID"];
/** Of PBS, LSF and Grid Engine; one job may launch several runs. */
const ofJobs = ["PBS_JOBID", "LSB_JOBID", "LSB_JOBINDEX", "JOB_ID", "SGE_TASK_ID"];

interface Ancestor {
  readonly pid: number;
  readonly command: string;
}

/** @param ancestry - this process's parents, nearest first */
export function runIdentity(
  { kind, size }: Launcher,
  env: Environment,
  ancestry: () => Iterable<Ancestor> = parents,
): string {
  const isOfSlurm = env.SLURM_STEP_ID !== undefined && env.PMI_FD === undefined;
  const names = kind === "openmpi" ? ofOpenMpi : ofSlurm;
  const told = names.map((name) => env[name] ?? "");
  const launch = kind === "pmi" && !isOfSlurm ? launchOf(size, env, ancestry()) : "";
  const parts = [kind, String(size), ...told, launch];
  return createHash("sha256").update(parts.join("\n")).digest("hex").slice(0, 16);
}

/** MPICH tells its ranks nothing of the run, but their parents, its proxies, know where `mpiexec` listens. */
function launchOf(size: number, env: Environment, ancestors: Iterable<Ancestor>): string {
  for (const { pid, command } of ancestors) {
    const [, port] = /--control-port[ =](\S+)/.exec(command) ?? [];
    if (port !== undefined) return port;
    const startedAll = command.includes("hydra_pmi_proxy") && env.MPI_LOCALNRANKS === `${size}`;
    if (startedAll) return `${hostname()} ${pid}`;
  }
  const names = ofOtherLaunchers.some((name) => name in env) ? ofOtherLaunchers : ofJobs;
  return names.map((name) => env[name] ?? "").join("\n");
}

/** A shell or a tool that measures may stand between a launcher and this process. */
function* parents(): Iterable<Ancestor> {
  const read = existsSync("/proc/self") ? fromProc : fromPs;
  try {
    for (let pid = process.ppid; pid > 1; ) {
      const { command, parent } = read(pid);
      yield { pid, command };
      pid = parent;
    }
  } catch {
    // The processes of others are hidden.
  }
}

function fromProc(pid: number) {
  const command = readFileSync(`/proc/${pid}/cmdline`, "utf8").replaceAll("\0", " ");
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  return { command, parent: Number(/^PPid:\s*(\d+)/m.exec(status)?.[1]) };
}

/** For macOS. */
export function fromPs(pid: number) {
  const words = ["-ww", "-o", "ppid=", "-o", "args=", "-p", `${pid}`];
  const printed = execFileSync("ps", words, { encoding: "utf8" });
  const [, parent, command = ""] = /(\d+)\s+(.*)/.exec(printed) ?? [];
  return { command, parent: Number(parent) };
}
