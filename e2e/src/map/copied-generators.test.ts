// A JavaScript map whose calls advance copies of one seeded generator fails, also when it is resumed.
import { join } from "node:path";
import { getTaskContext, ParallelMap } from "@acme/client";
import { expect, test } from "vitest";
import { mapSite, temporaryFolder } from "./fixtures/map-site.js";

const site = mapSite();

function seeded(seed: number) {
  const engine = { state: seed };
  return () => {
    engine.state = (engine.state * 48271) % 2147483647;
    return engine.state;
  };
}

test("calls that repeat numbers fail the map until each makes its own generator", async () => {
  const options = { ...site.here(), outputDir: join(temporaryFolder(), "drawn") };
  const update = { ...options, resume: { update: true } };
  const random = seeded(42);
  const draw = (x: number) => x + random();
  await new ParallelMap(draw, [0]).compute(options);
  for (const again of [update, options]) {
    await expect(new ParallelMap(draw, [0, 1]).compute(again)).rejects.toMatchObject({
      code: "REPEATED_DRAWS",
      message: expect.stringMatching(/calls 0, 1 .* 'random'.*getTaskContext\(\)\.seed/),
    });
  }
  const own = { draw: (x: number) => x + seeded(getTaskContext().seed)() };
  await new ParallelMap(own.draw, [0, 1]).compute(update);
});
