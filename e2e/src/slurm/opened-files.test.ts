// Two hundred workers that start at once must not overload the shared file system, so a worker in a
// real job opens few files there.
import { homedir } from "node:os";
import { join } from "node:path";
import { SLURMCluster } from "@acme/jobqueue";
import { execa } from "execa";
import { afterEach, expect, it, vi } from "vitest";
import { openedFiles, writeTracer } from "../batch-systems/opened-files.js";
import { repositoryRoot } from "../code-rules/repository.js";
import { skipWithReason } from "../skip-with-reason.js";
import { slurmFarm } from "./farm.js";

const mostFiles = 50;

let cluster: SLURMCluster | undefined;

afterEach(async () => {
  await cluster?.close();
  cluster = undefined;
  vi.unstubAllEnvs();
});

it("a starting worker opens few files on the shared file system", async (context) => {
  const farm = await slurmFarm(context);
  const { exitCode } = await execa("strace", ["true"], { reject: false });
  if (exitCode !== 0) skipWithReason(context, "strace does not work here");
  for (const [name, value] of Object.entries(farm.env)) vi.stubEnv(name, value);
  const folder = join(farm.shared, `traced-${process.pid}`);
  const tracer = join(farm.shared, `traced-${process.pid}.sh`);
  writeTracer(tracer, process.execPath, folder);
  cluster = await SLURMCluster.start({
    cores: 1,
    memory: "400 MB",
    queue: "8GBXS",
    nodePath: tracer,
    logLevel: "silent",
  });
  await cluster.scale(1);
  await cluster.waitForWorkers(1, { timeoutMs: 90_000 });
  const found = openedFiles(folder, [repositoryRoot, farm.env.ACME_HOME as string, homedir()]);
  const { shared, opens, lookups, elsewhere, programs } = found;
  console.info(
    `${shared.length} files on the shared file system, ${opens} opens, ${lookups} looks`,
  );
  console.info(`${elsewhere} of the node's own, and ${programs}`);
  expect(shared.length).toBeGreaterThan(5);
  expect(shared.length).toBeLessThanOrEqual(mostFiles);
});
