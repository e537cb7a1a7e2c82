// What calls see of their jobs and allocations on a real SLURM, and what later jobs ask for.
import { expect, it } from "vitest";
import { allocationPlace } from "./in-allocation.js";

const slow = { timeout: 180_000 };
/** The name has two parts, because a map stops if its script is seen to read the index. */
const printsIndex = `name=SLURM_ARRAY_TASK; echo "index $(printenv \${name}_ID || echo none)"`;

it("hides the index of a worker's job from calls, and keeps the user's", slow, async (context) => {
  const { acme, inside, mapOf, results } = await allocationPlace(context);
  await acme([...mapOf(printsIndex, "5:7", "ours"), "--detach"]);
  await acme(["results", "ours", "--wait"]);
  expect(await results("ours")).toEqual(["index none", "index none"]);
  await acme([...mapOf(printsIndex, "5:7", "given"), "--env", "SLURM_ARRAY_TASK_ID={0}"]);
  expect(await results("given")).toEqual(["index 5", "index 6"]);
  const map = "acme map --command './call.sh {0}' --input 0:1";
  const script = `${map} -o local --local; ${map} -o allocation --allocation`;
  await inside(["sbatch", "--wait", "--array=9"], script);
  for (const folder of ["local", "allocation"]) expect(await results(folder)).toEqual(["index 9"]);
});

it.for(["attached", "detached"])(
  "submits later jobs without the dependency of the first, %s",
  slow,
  async (mode, context) => {
    const { farm, acme, mapOf, results } = await allocationPlace(context);
    const before = await farm.sbatch("true");
    // The first attempt is killed as if for memory, so a larger job follows.
    const script = `scontrol write batch_script $SLURM_JOB_ID - > script
      if mkdir killed; then grep -c afterok script > killed/count; kill -9 $$; fi
      echo "$(cat killed/count) then $(grep -c -e afterok -e begin= script)"`;
    const options = [`--job-option=--dependency=afterok:${before}`, "--job-option=--begin=now+2"];
    const flags = mode === "detached" ? ["--detach"] : [];
    const memory = ["--mem-per-call", "200MB", "--max-mem", "800MB"];
    await acme([...mapOf(script, "0:1"), ...options, ...memory, ...flags]);
    await acme(["results", "out", "--wait"]);
    expect(await results()).toEqual(["1 then 0"]);
  },
);

it("leaves the jobs of a run of another ACME_HOME in the queue", slow, async (context) => {
  const { cwd, acme, mapOf } = await allocationPlace(context);
  await acme([...mapOf("true", "0:1"), "--job-option=--begin=now+1hour", "--detach"]);
  const elsewhere = { ACME_HOME: `${cwd}/other` };
  expect((await acme(["jobs", "clean", "--yes"], elsewhere)).stderr).toContain("No orphaned jobs");
  const { stderr } = await acme(["jobs"], elsewhere);
  await acme(["cancel", "out"]);
  expect(stderr).toContain(`unknown: started with ACME_HOME=${cwd}/home`);
});
