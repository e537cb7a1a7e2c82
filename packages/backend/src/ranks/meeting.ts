// How ranks find rank 0: a file in a folder that all of them see, which says of which run it is, and a
// scheduler that answers. What a killed run has left does neither.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { hostname, networkInterfaces } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { formatAddress, RpcPool, type Security } from "@acme/comm";
import { accessByFile, type Contact, existsNow, readContactFile } from "@acme/credentials";
import type { Launcher } from "@acme/mpi";
import { isAcmeError } from "@acme/protocol";
import { RanksApartError } from "../errors.js";
import { backendLimits } from "../limits.js";

/** Where the ranks of a run meet. */
export interface Meeting {
  readonly path: string;
  /** See `runIdentity`. */
  readonly run: string;
  readonly timeoutMs: number;
}

export const meetingPath = (folder: string, run: string): string =>
  join(folder, `acme-ranks-${run}.json`);

export const isMeetingFile = (name: string): boolean => /^acme-ranks-[0-9a-f]+\.json$/.test(name);

/** The scheduler as this rank reaches it. */
interface FoundScheduler {
  readonly address: string;
  readonly security: Security | undefined;
}

/** @throws RanksApartError, which says what was there instead */
export async function findRankZero({ path, run, timeoutMs }: Meeting): Promise<FoundScheduler> {
  const endMs = performance.now() + timeoutMs;
  for (;;) {
    const found = await lookAt(path, run);
    if (typeof found !== "string") return found;
    if (performance.now() >= endMs) {
      throw new RanksApartError(
        `rank 0 was not found within ${timeoutMs / 1000} s: ${found}. All ranks must see the folder of ` +
          "that file: start the program in a shared one, or give openBackend({ sharedFolder })",
      );
    }
    await sleep(backendLimits.lookMs);
  }
}

/** For rank 0. @throws RanksApartError if a run that cannot be told from this one is going on */
export async function refuseTaken({ path, run }: Meeting): Promise<void> {
  if (typeof (await lookAt(path, run)) === "string") return;
  throw new RanksApartError(
    `another run uses ${path}, and the launcher gives nothing to tell their ranks apart: start ` +
      "each run in a folder of its own, or give each its own openBackend({ sharedFolder })",
  );
}

/** A text says what is not as it has to be. */
async function lookAt(path: string, run: string): Promise<FoundScheduler | string> {
  if (!existsNow(path)) return `there is no ${path}`;
  try {
    const contact = readContactFile(path);
    if (contact.jobId !== run) return `${path} is of another run`;
    if (contact.folder !== null && !existsNow(contact.folder)) {
      return (
        `this machine does not see ${contact.folder}, which holds the certificates: set ACME_HOME to a ` +
        "folder that all machines share"
      );
    }
    const { security } = accessByFile(path);
    const address = await firstAlive(contact, security);
    return address === undefined
      ? `nobody answers at ${contact.addresses.join(", ")}, which ${path} names`
      : { address, security };
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    return error.message;
  }
}

/** Machines have several networks, of which others may see one alone. */
async function firstAlive(
  { id, addresses }: Contact,
  security: Security | undefined,
): Promise<string | undefined> {
  const timeoutMs = backendLimits.aliveMs;
  const pool = new RpcPool({ security, connectTimeoutMs: timeoutMs });
  const ask = async (address: string) => {
    const request = { op: "identity", n_workers: 0 };
    const identity = await pool.call(address, request, { timeoutMs });
    if (!(identity instanceof Map) || identity.get("id") !== id) throw new TypeError("another one");
    return address;
  };
  try {
    return await Promise.any(addresses.map(ask));
  } catch {
    return undefined;
  } finally {
    await pool.close();
  }
}

/** Addresses under which other machines may reach this port. */
export function outerAddresses(port: number): string[] {
  const own = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  return own
    .filter(({ internal, address }) => !internal && !address.startsWith("fe80:"))
    .map(({ address }) => formatAddress("tls", address, port));
}

// What the processes of one run have in common and no other run has, as far as their launcher tells: they
// find each other by it, also beside other runs in the same folder.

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
