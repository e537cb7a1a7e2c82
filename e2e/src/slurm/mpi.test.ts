// Teams of MPI processes on the nodes of a real SLURM, started by its own srun and by mpirun.
import { chownSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { expect, it } from "vitest";
import { families, needLauncher } from "../mpi/launchers.js";
import { slurmFarm } from "./farm.js";

const program = fileURLToPath(new URL("./fixtures/teams.mjs", import.meta.url));
const nobody = 65_534;
const [openMpi, mpich] = families;

it.for([
  ["srun, with MPICH", mpich, ["srun", "--mpi=pmi2"], 2],
  ["mpirun of OpenMPI", openMpi, [openMpi.launcher], 1],
] as const)(
  "runs teams inside of an allocation by %s",
  async ([, family, words, nodes], context) => {
    needLauncher(context, family);
    const farm = await slurmFarm(context);
    const args = ["--quiet", "-N2", "--ntasks-per-node=2", "node", program, ...words];
    const folder = mkdtempSync(join(farm.shared, "mpi-"));
    try {
      // OpenMPI refuses root.
      chownSync(folder, nobody, nobody);
      const env = { ...farm.env, HOME: folder, ACME_HOME: join(folder, ".acme") };
      const user = { uid: nobody, gid: nobody, cwd: folder, env };
      const { stdout } = await execa("salloc", args, user);
      const { sums, hosts } = JSON.parse(stdout.split("\n").at(-1) as string);
      expect(sums).toEqual([2, 4, 6, 8]);
      expect(hosts.length).toBeGreaterThanOrEqual(nodes);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  },
);
