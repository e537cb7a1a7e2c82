// A map asks for more than Spark knows, such as a name for its jobs. The whole way through
// spark-submit is tested in e2e/src/spark/submit.test.ts.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { sparkProvider } from "./spark-provider.js";

it("passes on only the options that a cluster on Spark has", async () => {
  const home = mkdtempSync(join(tmpdir(), "acme-spark-"));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(home, { recursive: true, force: true });
  });
  vi.stubEnv("ACME_HOME", home);
  // Options are checked first, so the error about the missing driver shows that they were accepted.
  vi.stubEnv("ACME_SPARK_CONTROL", join(home, "no-driver"));
  const started = sparkProvider.start({
    jobName: "simulate",
    isOneOfSeveral: true,
    walltime: "1:00:00",
    prologue: "module load fsl",
    needs: { cpus: 2, gpus: 1 },
    isQuiet: true,
  });
  await expect(started).rejects.toMatchObject({ code: "SPARK_START" });
});
