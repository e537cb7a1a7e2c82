// The log that a worker returns on request: the latest lines, in the format of Dask's workers.
import { recordLogger } from "@acme/runtime";
import { expect, it } from "vitest";
import { shellLimits } from "../limits.js";
import { RecentLogLines } from "./log.js";

it("remembers the latest lines, and writes them as before", () => {
  const written: unknown[] = [];
  const lines = new RecentLogLines();
  const logger = lines.wrap(recordLogger("warn", "w", (record) => written.push(record)));
  logger.debug("too small");
  logger.info({ port: 1 }, "hello");
  logger.warn("careful");
  expect(written).toEqual([{ level: "warn", name: "w", message: "careful" }]);
  expect(lines.latest()).toEqual([
    [
      "INFO",
      expect.stringMatching(/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3} - acme\.worker - INFO - hello$/),
    ],
    ["WARNING", expect.stringMatching(/ - acme\.worker - WARNING - careful$/)],
  ]);
  for (let i = 0; i < 3 * shellLimits.logLines; i++) logger.info(`line ${i}`);
  expect(lines.latest()).toHaveLength(shellLimits.logLines);
  expect(lines.latest(1)[0]?.[1]).toContain(`line ${3 * shellLimits.logLines - 1}`);
  expect(lines.latest(0)).toEqual([]);
});
