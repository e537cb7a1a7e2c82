// Clusters on Hadoop's YARN, whose containers share no files with the program: from outside, and for a
// program that runs in a container itself.
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { expect, it } from "vitest";
import { command } from "../cluster-processes/processes.js";
import { expectNothingLeft, sparkMs } from "../spark/place.js";
import { itHoldsOnSpark } from "./spark-cases.js";
import { containerOutput, startYarn } from "./spark-site.js";

const examples = fileURLToPath(new URL("../../../examples/abc/", import.meta.url));

const placeOf = itHoldsOnSpark(startYarn);

/** With the settings that the manual gives, and no others. */
async function submitToCluster(cwd: string, program: string) {
  const { options } = placeOf();
  const page = readFileSync(new URL("../../../docs/guide/spark.md", import.meta.url), "utf8");
  const [shown = ""] = /spark-submit --master yarn --deploy-mode cluster[^`]*/.exec(page) ?? [];
  const settings = [...shown.matchAll(/--conf (\S+)/g)].map(([, one]) => `--conf=${one}`);
  const files = readdirSync(cwd).filter((name) => name.endsWith(".mjs"));
  const { stdout: launcher } = await command("acme", ["spark", "launcher"]);
  return execa(
    "spark-submit",
    [
      ...["--master", "yarn", "--deploy-mode", "cluster", "--num-executors", "2"],
      ...["--archives", `${options.archive}#acme-node`, "--files", files.join(",")],
      ...[...settings, launcher, program],
    ],
    { cwd, reject: false },
  );
}

function submitText(text: string) {
  const cwd = mkdtempSync(join(tmpdir(), "acme-spark-test-"));
  writeFileSync(join(cwd, "program.mjs"), text);
  return submitToCluster(cwd, "program.mjs");
}

it("lets a program succeed that takes over 100 s and needs no map", {
  timeout: 2 * sparkMs,
}, async () => {
  const { exitCode, stderr } = await submitText(
    'setTimeout(() => console.log("data loaded"), 101_000);',
  );
  expect(exitCode, stderr).toBe(0);
  expect(containerOutput().match(/^data loaded$/gm)).toHaveLength(1);
});

it("does not rerun a program that throws", { timeout: 2 * sparkMs }, async () => {
  const { exitCode } = await submitText('console.log("about to throw"); throw new RangeError();');
  expect(exitCode).toBe(1);
  expect(containerOutput().match(/^about to throw$/gm)).toHaveLength(1);
});

it("gives the same inference for a program that runs in the cluster", {
  timeout: 2 * sparkMs,
}, async () => {
  const submitted = await submitToCluster(examples, "pmcabc-gaussian.mjs");
  const printed = containerOutput();
  expect(submitted.exitCode, `${submitted.stderr}\n${printed}`).toBe(0);
  const [application = "none"] = /application_\d+_\d+/.exec(submitted.stderr) ?? [];
  await expectNothingLeft(application);

  const cwd = mkdtempSync(join(tmpdir(), "acme-spark-test-"));
  const { stdout } = await execa("node", [join(examples, "pmcabc-gaussian.mjs")], { cwd });
  expect(stdout).toMatch(/^posterior: .*; agrees with the formula$/m);
  expect(printed).toContain(stdout);
});
