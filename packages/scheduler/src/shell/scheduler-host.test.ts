// A scheduler in its own thread, as the embedding program sees it.
import { inspect } from "node:util";
import { expect, it, onTestFinished, vi } from "vitest";
import { hostScheduler } from "./scheduler-host.js";
import { startScheduler } from "./scheduler-server.js";

it.each([
  ["hosted", hostScheduler],
  ["in this thread", startScheduler],
])("shows no token when it is printed: %s", async (_, start) => {
  const scheduler = await start({ logLevel: "silent" });
  expect(scheduler.httpToken).toMatch(/^[\w-]{43}$/);
  expect(inspect({ scheduler })).toBe(`{ scheduler: Scheduler <${scheduler.address}> }`);
  await scheduler.close();
});

it("applies Dask's configuration to a hosted scheduler", async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("DASK_DISTRIBUTED__SCHEDULER__IDLE_TIMEOUT", "50ms");
  vi.stubEnv("DASK_DISTRIBUTED__SCHEDULER__PRELOAD", "setup.py");
  const lines: object[] = [];
  const scheduler = await hostScheduler({ logLevel: "warn" }, (line) => lines.push(line));
  expect((await scheduler.ended).reason).toBe("idle for 0.05 s");
  expect(lines).toMatchObject([
    { level: "warn", message: expect.stringContaining("distributed.scheduler.preload") },
  ]);
});
