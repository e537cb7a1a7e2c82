// The two families of MPI that tests run on, by their launchers, and what to say where one is missing.
// On Debian both can be there side by side, each under a name of its own.
import { execFileSync } from "node:child_process";
import { chownSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type SkippableContext, skipWithReason } from "../skip-with-reason.js";

export interface MpiFamily {
  readonly name: string;
  readonly launcher: string;
  readonly compiler: string;
  /** Of Debian, with the compiler. */
  readonly packages: string;
}

export const families: readonly [openMpi: MpiFamily, mpich: MpiFamily] = [
  {
    name: "OpenMPI",
    launcher: "mpirun.openmpi",
    compiler: "mpicc.openmpi",
    packages: "openmpi-bin libopenmpi-dev",
  },
  {
    name: "MPICH",
    launcher: "mpirun.mpich",
    compiler: "mpicc.mpich",
    packages: "mpich libmpich-dev",
  },
];

/** Ends the test as skipped where the family is not there. */
export function needLauncher(context: SkippableContext, { launcher, packages }: MpiFamily): void {
  try {
    execFileSync("sh", ["-c", `command -v ${launcher}`]);
  } catch (error) {
    skipWithReason(context, `${launcher} is missing: apt-get install ${packages}`, error);
  }
}

const nobody = 65_534;

/**
 * OpenMPI refuses to start anything for root: if it is root's, this process goes on as an ordinary user, for
 * good, in a folder that is gone when it ends.
 */
export function leaveRoot(): void {
  if (process.getuid?.() !== 0) return;
  const folder = mkdtempSync(join(tmpdir(), "acme-mpi-"));
  chownSync(folder, nobody, nobody);
  process.setgroups?.([nobody]);
  process.setgid?.(nobody);
  process.setuid?.(nobody);
  process.chdir(folder);
  Object.assign(process.env, { HOME: folder, TMPDIR: folder, ACME_HOME: join(folder, ".acme") });
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
}
