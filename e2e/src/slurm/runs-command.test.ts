// `acme runs` and `acme jobs` on a real SLURM whose nodes are all taken, and after they are free again.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { allocationPlace } from "./in-allocation.js";

it("finds runs that wait with one query, and keeps their jobs", {
  timeout: 180_000,
}, async (context) => {
  const { farm, cwd, acme, allocate, mapOf } = await allocationPlace(context);
  const blocker = await allocate("-N4", "--exclusive");
  const folders = ["one", "two", "attached"].map((name) => join(cwd, name));
  for (const name of ["one", "two"]) await acme([...mapOf("echo 1", "0:1", name), "--detach"]);
  const attached = acme(mapOf("echo 1", "0:1", "attached"));
  context.onTestFinished(() => void attached.kill("SIGKILL"));
  const json = async (command: string, env = {}): Promise<{ folder: string; state: string }[]> =>
    JSON.parse((await acme([command, "--json"], env)).stdout);
  const foldersOfJobs = async () => new Set((await json("jobs")).map(({ folder }) => folder));
  await expect.poll(foldersOfJobs, { timeout: 30_000 }).toEqual(new Set(folders));
  expect((await acme(["jobs", "clean", "--yes"])).stderr).toContain("No orphaned jobs");

  mkdirSync(join(cwd, "bin"));
  const noting = `#!/bin/sh\necho "$*" >>${cwd}/asked\nPATH=\${PATH#*:} exec squeue "$@"\n`;
  writeFileSync(join(cwd, "bin", "squeue"), noting, { mode: 0o755 });
  const waiting = await json("runs", { PATH: `${cwd}/bin:${process.env.PATH}` });
  expect(waiting).toMatchObject(
    folders.toReversed().map((folder) => ({ folder, state: "waiting" })),
  );
  const asked = readFileSync(join(cwd, "asked"), "utf8").trim().split("\n");
  expect(asked).toEqual([...new Set(asked)]);

  await farm.run("scancel", [blocker]);
  await attached;
  for (const name of ["one", "two"]) await acme(["results", name, "--wait"]);
  expect((await json("runs")).map(({ state }) => state)).toEqual(["done", "done", "done"]);
});
