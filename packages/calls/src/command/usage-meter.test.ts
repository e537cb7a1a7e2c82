// The CPU time of a program that Node has started, whose exit therefore reports none.
import { expect, it } from "vitest";
import { spawnWithNode } from "./start-program.js";
import { UsageMeter } from "./usage-meter.js";

it("samples the CPU time of a program and its children", async () => {
  const work = "while (process.cpuUsage().user < 300_000); setTimeout(() => {}, 700)";
  const program = await spawnWithNode({
    program: "sh",
    args: ["-c", '"$0" -e "$1"; true', process.execPath, work],
    folder: ".",
    env: process.env,
    stdin: undefined,
    onOutput: () => {},
    onError: () => {},
  });
  const meter = new UsageMeter(program.pid, program.hasNoUsage).start();
  const { cpuMs } = meter.stop((await program.ended).usage);
  // Only Linux has /proc to sample.
  if (process.platform === "linux") expect(cpuMs).toBeGreaterThanOrEqual(280);
  else expect(cpuMs).toBeUndefined();
});
