// Inference programs on the nodes of a real SLURM: ranks find each other across machines, with any
// launcher.
import { chownSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { expect, it } from "vitest";
import { contract, program } from "../backend/fixtures/contract.js";
import { slurmFarm } from "./farm.js";

const nobody = 65_534;

it.for([
  ["srun", ["srun", "-N3", "-n3"]],
  ["srun with PMI", ["srun", "--mpi=pmi2", "-N3", "-n3"]],
  ["mpirun in an allocation", ["salloc", "--quiet", "-N3", "-n3", "mpirun.openmpi"]],
] as const)("the backend contract holds under %s", async ([, [launcher, ...args]], context) => {
  const farm = await slurmFarm(context);
  const folder = mkdtempSync(join(farm.shared, "backend-"));
  try {
    // OpenMPI refuses root.
    chownSync(folder, nobody, nobody);
    const env = { ...farm.env, HOME: folder, ACME_HOME: join(folder, ".acme") };
    const user = { uid: nobody, gid: nobody, cwd: folder, env };
    const { stdout } = await execa(launcher, [...args, "node", program], user);
    expect(JSON.parse(stdout)).toEqual({ ...contract, size: 2 });
    expect(readdirSync(folder)).toEqual([".acme"]);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});

it.for([
  ["-n1 --pty bash", "node $WHERE; exit", "by itself"],
  ["-n2 --pty bash", "node $WHERE; exit", "by itself"],
  ["-n2 --mpi=pmi2 --pty bash", "node $WHERE; exit", "by itself"],
  ["-n2 --pty bash", "srun --overlap -n2 node $WHERE; exit", "on ranks"],
  ["-n2 --pty node $WHERE", "", "on ranks"],
] as const)("after srun %s, %j computes %s", async ([words, typed, where], context) => {
  const farm = await slurmFarm(context);
  const cwd = mkdtempSync(join(farm.shared, "backend-"));
  context.onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const WHERE = fileURLToPath(new URL("../backend/fixtures/where.mjs", import.meta.url));
  const env = { ...farm.env, WHERE, HOME: cwd, ACME_HOME: join(cwd, ".acme") };
  // script gives srun the terminal that it asks for.
  const terminal = execa("script", ["-qec", `srun ${words}`, "/dev/null"], { cwd, env });
  terminal.stdin.write(`${typed}\n`);
  expect((await terminal).stdout).toContain(`2 ${where}`);
});
