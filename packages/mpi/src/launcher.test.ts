// Goal: each launcher is known by what it sets, also one inside a job of another.
import { expect, test } from "vitest";
import { prefersOpenMpi, readLauncher, withoutLauncher } from "./launcher.js";

const hydra = { PMI_RANK: "2", PMI_SIZE: "3", MPI_LOCALRANKID: "0" };
const openMpi = {
  OMPI_COMM_WORLD_RANK: "1",
  OMPI_COMM_WORLD_SIZE: "4",
  OMPI_COMM_WORLD_LOCAL_RANK: "1",
};
const srun = { SLURM_PROCID: "5", SLURM_STEP_NUM_TASKS: "8", SLURM_LOCALID: "1" };

test.each([
  ["nobody", {}, null],
  ["OpenMPI", openMpi, { kind: "openmpi", rank: 1, size: 4, localRank: 1 }],
  ["Hydra", hydra, { kind: "pmi", rank: 2, size: 3, localRank: 0 }],
  ["srun", srun, { kind: "slurm", rank: 5, size: 8, localRank: 1 }],
  [
    "srun --mpi=pmi2",
    { ...srun, PMI_RANK: "5", PMI_SIZE: "8" },
    { kind: "pmi", rank: 5, localRank: 1 },
  ],
  ["mpirun in a job of SLURM", { ...srun, ...openMpi }, { kind: "openmpi", rank: 1, size: 4 }],
  ["the script of sbatch", { SLURM_PROCID: "0", SLURM_NTASKS: "8", SLURM_LOCALID: "0" }, null],
  ["half a launcher", { OMPI_COMM_WORLD_RANK: "1", PMI_RANK: "", PMI_SIZE: "3" }, null],
])("recognizes the launcher: %s", (_who, env, expected) => {
  const launcher = readLauncher(env);
  if (expected === null) expect(launcher).toBeNull();
  else expect(launcher).toMatchObject(expected);
});

test("srun --mpi=pmix looks for OpenMPI first", () => {
  const prefers = (env: Record<string, string>) => prefersOpenMpi(readLauncher(env)!, env);
  const all = [openMpi, { ...srun, PMIX_RANK: "5" }, srun, hydra];
  expect(all.map(prefers)).toEqual([true, true, false, false]);
});

test("programs started by a rank are not ranks", () => {
  const env = { PALS_RANKID: "2", ACME_WORLD_SIZE: "8", PALS_PING_PERIOD: "5" };
  expect(withoutLauncher(env)).toEqual({ PALS_PING_PERIOD: "5" });
});
