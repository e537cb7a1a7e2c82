// One detached map with a takeover, on nodes that cache the shared folder. detach.test.ts has the rest.
import { it } from "vitest";
import { slurmFarm } from "./farm.js";
import { farmShell } from "./login-shell.js";
import { expectTakeover } from "./takeover.js";

it("finishes a detached map that loses its coordinator", { timeout: 300_000 }, async (context) => {
  const farm = await slurmFarm(context);
  context.onTestFinished(() => farm.reset());
  await expectTakeover(farmShell(farm), 2);
});
