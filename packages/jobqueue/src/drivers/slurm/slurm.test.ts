// What SLURM is asked by which commands, and where: nothing of the user's own may hide a job.
import { expect, it } from "vitest";
import { slurm } from "./slurm.js";

it("queries all our jobs in any partition and state", () => {
  expect(slurm.poll([])).toEqual({
    argv: ["squeue", "--me", "--all", "--states=all", "--noheader", "--json"],
    unset: ["SQUEUE_*"],
  });
});

it("finds and ends jobs on the cluster that took them", () => {
  const refs = slurm.parseSubmit("a site's greeting\n12;gpu\n", 2);
  expect(refs).toEqual([0, 1].map((index) => ({ jobId: "12", index, cluster: "gpu" })));
  expect(slurm.poll(refs).argv).toContain("--clusters=gpu");
  const here = slurm.parseSubmit("7\n", 1);
  expect(slurm.cancel([...refs, ...here]).map(({ argv }) => argv)).toEqual([
    ["scancel", "--clusters=gpu", "12_[0-1]"],
    ["scancel", "7_[0]"],
  ]);
});

it("does not wait for submitted jobs to end", () => {
  expect(slurm.submit("", 1, {} as never).unset).toContain("SBATCH_WAIT");
});

it("waits for one element of an array, or for a plain job", () => {
  expect(slurm.after?.({ jobId: "12", index: 3 })).toBe("--dependency=afterany:12_3");
  expect(slurm.after?.({ jobId: "12", index: null })).toBe("--dependency=afterany:12");
});
