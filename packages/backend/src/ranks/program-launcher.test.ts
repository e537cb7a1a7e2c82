// A program is distributed over ranks only if a launcher has started it, and never runs in each of
// them.
import { spawn } from "node:child_process";
import { expect, it, onTestFinished, vi } from "vitest";
import { detectLauncher } from "./program-launcher.js";

const step = (tasks: number, rank = 0) => ({
  SLURM_PROCID: `${rank}`,
  SLURM_STEP_NUM_TASKS: `${tasks}`,
});
const pty = { SLURM_PTY_PORT: "40123" };
const pmi = { PMI_RANK: "0", PMI_SIZE: "4" };

it.each([
  ["srun --pty bash", { ...step(1), ...pty }, undefined],
  ["srun -n 1", step(1), undefined],
  ["srun -n 4 --pty bash", { ...step(4), ...pty }, undefined],
  ["the same with pmi2", { ...step(4), ...pty, ...pmi }, undefined],
  ["the same with pmix", { ...step(4), ...pty, PMIX_RANK: "0" }, undefined],
  ["mpiexec in that shell", { ...step(4), ...pty, ...pmi, MPI_LOCALRANKID: "0" }, 4],
  ["another rank of srun in that shell", { ...step(4, 2), ...pty }, 4],
  ["srun -n 4", step(4), 4],
  ["PALS with a size", { PALS_RANKID: "2", ACME_WORLD_SIZE: "8" }, 8],
  ["Hydra with a port and a size in a job", { ...step(2), PMI_ID: "2", ACME_WORLD_SIZE: "8" }, 8],
])("detects whether a launcher started the program: %s", (_how, env, size) => {
  expect(detectLauncher(env)?.size).toBe(size);
});

it("treats a step without a terminal as a launcher", () => {
  // As SLURM starts a task: in a session of its own.
  const task = spawn("sleep", ["60"], { detached: true, stdio: "ignore" });
  onTestFinished(() => void task.kill());
  expect(detectLauncher({ ...step(4), ...pty, SLURM_TASK_PID: `${task.pid}` })?.size).toBe(4);
});

it.each(["PALS_RANKID", "PMI_ID", "PMI_RANK", "PMIX_RANK", "ALPS_APP_PE"])(
  "stops all ranks but the first where %s comes without a size",
  (variable) => {
    const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    const refusal = expect.objectContaining({ code: "UNKNOWN_LAUNCHER", variable });
    expect(() => detectLauncher({ [variable]: "1" })).toThrow(refusal);
    expect(detectLauncher({ [variable]: "0" })).toBeNull();
    expect(warn.mock.calls).toEqual([
      [expect.stringContaining("ACME_WORLD_SIZE=8"), "AcmeWarning"],
    ]);
  },
);
