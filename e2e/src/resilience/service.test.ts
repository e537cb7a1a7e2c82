// Half a minute of the service soak: traffic while workers are killed and the scheduler is restarted.
import { expect, it } from "vitest";
import { Findings } from "../soak/findings.js";
import { service } from "../soak/service.js";

it("a service survives a scheduler restart and the loss of workers", async () => {
  const findings = new Findings();
  await service(findings, { minutes: 0.5 });
  expect(findings.failures).toEqual([]);
  expect(findings.figures.restarts).toBe(1);
}, 240_000);
