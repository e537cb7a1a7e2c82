// `acme map --pack` with real workers: kills, an update, programs that fail, and a detached run.
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inspectFile, readDataset } from "@acme/hdf5";
import { afterEach, beforeEach, expect, it } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { itInSoak } from "../soak-mode.js";
import { killTwiceAndUpdate } from "./packed-kills.js";

let acme: AcmeCommand;
const put = (name: string, text = "") => writeFileSync(join(acme.cwd, name), text);

beforeEach(() => {
  const cwd = mkdtempSync(join(tmpdir(), "acme-packed-"));
  acme = new AcmeCommand(cwd, { ACME_HOME: join(cwd, "home") });
});
afterEach(async () => {
  await acme.run("cancel", "out");
  rmSync(acme.cwd, { recursive: true, force: true });
});

itInSoak(
  "has few files and the right values after two kills and an update",
  {
    timeout: 180_000,
  },
  async () => {
    expect(await killTwiceAndUpdate(acme, 400)).toBeLessThan(50);
  },
);

it("keeps results, failures and logs of programs when its coordinator changes", async () => {
  const script =
    'echo "began $1" >&2; while [ -e "holds.$1" ]; do sleep 0.1; done; [ $1 != 2 ] && echo $(($1 * $1))';
  put("call.sh", script);
  put("holds.3");
  const map = ["map", "-c", "sh call.sh {0}", "--reads", "json", "-i", "0:4", "-o", "out"];
  await acme.run(...map, "--local", "--pack", "--detach");
  await expect
    .poll(() => acme.describe("out"), { timeout: 30_000 })
    .toMatchObject({ done: 2, failed: 1 });
  process.kill(JSON.parse(acme.lines("out/.acme/detached-state.json")[0] ?? "{}").pid, "SIGKILL");
  rmSync(join(acme.cwd, "holds.3"));
  const summary = await acme.run("results", "out", "--wait");
  expect(summary.exitCode).toBe(1);
  expect(summary.stderr).toMatch(/^call +argument_1 +result_0 .*^ +3 +3 +9\s/ms);
  expect(summary.stderr).toContain("\n    began 2\n");
  expect((await acme.table("out")).map((row) => row.result_0)).toEqual([0, 1, null, 9]);
  expect((await acme.run("log", "out", "2")).stdout).toMatch(/^began 2\nCommandFailedError: /);
  const files = ["sh_payload", ".acme/logs"].flatMap((folder) =>
    readdirSync(join(acme.cwd, "out", folder)),
  );
  expect(files.filter((name) => !name.endsWith(".pack"))).toEqual([]);
});

itInSoak("has every finished call in the container after Ctrl-C", async () => {
  put("f.mjs", "export const f = (x) => new Promise((done) => setTimeout(done, 20, x + 1));");
  const words = ["map", "f.mjs#f", "-i", "0:2000", "-o", "out", "--result-shape", "_"];
  const map = acme.run(...words, "--local", "--pack");
  await expect.poll(() => acme.lines("out/.acme/manifest.ndjson").length).toBeGreaterThan(20);
  map.kill("SIGINT");
  expect((await map).exitCode).toBe(130);
  const container = join(acme.cwd, "out/f.h5");
  const [completed] = (await inspectFile(container, ["completed"]))?.datasets ?? [];
  const { data } = (await readDataset(container, completed!))!;
  expect([...data].filter(Boolean)).toHaveLength((await acme.describe("out")).done);
});
