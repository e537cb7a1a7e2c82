// Whole Python programs, as users of Dask write them (`programs/`), and the cluster that they run on.
// Tests compare their results on both schedulers, the benchmark their times too.
import { join } from "node:path";
import { repository } from "../harness/circumstances.js";
import type { Implementation, ProcessCluster } from "../harness/cluster.js";

const programMs = 900_000;

export const programNames = [
  "arrays",
  "dataframe",
  "bag",
  "pipeline",
  "optimise",
  "nested",
  "loops",
  "inputs",
  "uneven",
] as const;

/** Both by part of the program. */
export interface Found {
  readonly values: Readonly<Record<string, unknown>>;
  readonly seconds: Readonly<Record<string, number>>;
}

export const programPath = (name: string): string =>
  join(repository, `e2e/src/python/programs/${name}.py`);

/** A scheduler of either kind with unmodified Python workers, which may still be registering. */
export async function startPythonCluster(
  cluster: ProcessCluster,
  scheduler: Implementation,
  { workers = 2, nanny = false } = {},
): Promise<void> {
  const oneProcess = scheduler === "acme" ? ["--no-restart"] : [];
  await cluster.startScheduler(scheduler, ["--no-dashboard", ...oneProcess]);
  for (let i = 0; i < workers; i++) cluster.startWorker("dask", { nanny });
}

/** @throws Error with the program's last words if it fails */
export async function runPythonProgram(
  cluster: ProcessCluster,
  name: string,
  scale: "small" | "full",
): Promise<Found> {
  const args = [programPath(name), scale, `${cluster.workers.length}`];
  const program = cluster.startPython({ args });
  const line = await program.line("found", programMs);
  await program.end();
  return JSON.parse(line);
}
