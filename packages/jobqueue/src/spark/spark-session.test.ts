// What happens to requests when the Spark driver exits, tested with a scripted driver.
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { spark } from "./spark-driver.js";
import { SparkSession } from "./spark-session.js";

const folder = mkdtempSync(join(tmpdir(), "acme-session-"));
const server = createServer();

beforeEach(async () => {
  server.listen(join(folder, "control"));
  await once(server, "listening");
});

afterEach(() => {
  server.close();
  rmSync(folder, { recursive: true, force: true });
});

it("reports all tasks as ended when the driver exits, and rejects new ones", async () => {
  const connected = once(server, "connection");
  const session = await SparkSession.connect(join(folder, "control"));
  const [driver] = await connected;
  driver.write('{"given": {"spark.master": "yarn"}}\n');
  expect((await session.hello).given).toEqual({ "spark.master": "yarn" });
  const [submitted, refused] = ["1", "2"].map((count) => session.run({ argv: ["submit", count] }));
  driver.write('{"id": 1, "error": "no"}\n{"id": 0, "stdout": "spark-1"}\n');
  expect(await submitted).toBe("spark-1");
  await expect(refused).rejects.toThrow("Spark failed: no");

  const refs = [{ jobId: "spark-1", index: null }];
  const polled = session.run(spark.poll(refs));
  const late = session.run({ argv: ["submit", "1"] });
  driver.destroy();
  await expect(late).rejects.toThrow("its driver has ended");
  const ended = { ref: refs[0], state: "ended", outcome: "node-failed" };
  for (const answer of [await polled, await session.run(spark.poll(refs))]) {
    expect(spark.parsePoll(answer)).toMatchObject([ended]);
  }
  await session.ended;
  await expect(session.run({ argv: ["submit", "1"] })).rejects.toThrow("its driver has ended");
  expect(await session.run({ argv: ["cancel", "spark-1"] })).toBe("");
});
