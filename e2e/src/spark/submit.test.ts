// A program without cluster code, passed to spark-submit with two local executors.
import { fileURLToPath } from "node:url";
import { sparkLauncherPath } from "@acme/jobqueue";
import { execa } from "execa";
import { beforeEach, expect, it } from "vitest";
import { runsUnderSubmit } from "./contract.js";
import { localPlace, needSpark, sparkMs } from "./place.js";

// The first run on a machine installs PySpark, which can take longer than the default limit of a hook.
beforeEach(needSpark, sparkMs);

it("runs a program under spark-submit", { timeout: 2 * sparkMs }, () =>
  runsUnderSubmit(localPlace),
);

it("counts the available workers, and listens on the given host", {
  timeout: sparkMs,
}, async () => {
  const program = fileURLToPath(new URL("fixtures/asks-too-much.mjs", import.meta.url));
  // A site's setting, which Spark refuses together with ours unless that switches it off.
  const site = ["--master", "local[2]", "--conf", "spark.excludeOnFailure.enabled=true"];
  const { stdout } = await execa("spark-submit", [...site, sparkLauncherPath(), program]);
  expect(stdout).toMatch(/^\{"size":2,"address":"tls:\/\/127\.0\.0\.2:\d+"\}$/m);
});
