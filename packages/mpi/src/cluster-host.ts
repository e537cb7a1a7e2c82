// Under which address the machines of teams reach this one: in a job they may be its other machines.
// Asks SLURM for them, and starts nothing.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { outwardAddress } from "@acme/comm";

/** Loopback outside of jobs, where nobody else needs to see it. */
export async function ownAddress(): Promise<string> {
  const { SLURM_JOB_ID, SLURM_JOB_NODELIST: nodes, PBS_JOBID, LSB_JOBID } = process.env;
  if ((SLURM_JOB_ID ?? PBS_JOBID ?? LSB_JOBID) === undefined) return "127.0.0.1";
  return outwardAddress(nodes === undefined ? [] : await addressesOf(nodes));
}

async function addressesOf(nodes: string): Promise<string[]> {
  const args = ["--noheader", "--Node", `--nodes=${nodes}`, "--format=%o"];
  const { stdout } = await promisify(execFile)("sinfo", args).catch(() => ({ stdout: "" }));
  return [...new Set(stdout.split("\n").map((line) => line.trim()))].filter((line) => line !== "");
}
