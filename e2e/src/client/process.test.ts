// The client's effect on the user's process: which modules it loads, and that the process exits.
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { expect, test } from "vitest";
import { expectFasterInSoak, itInSoak } from "../soak-mode.js";

const fixture = (name: string): string =>
  fileURLToPath(new URL(`./fixtures/${name}`, import.meta.url));

test("a program exits after close()", async () => {
  const { stdout } = await execa("node", [fixture("run-and-close.mjs")], { timeout: 60_000 });
  const endedMs = Date.now();
  const [value, closedMs] = stdout.split("\n");
  expect(value).toBe("2");
  expectFasterInSoak(endedMs - Number(closedMs), 2_000);
});

test("a program that never calls close() exits once no result is awaited", async () => {
  const { stdout } = await execa("node", [fixture("never-closes.mjs")], { timeout: 60_000 });
  const endedMs = Date.now();
  const lines = stdout.split("\n");
  const answeredMs = Number(lines.pop());
  expect(lines).toEqual(["2", "100000", "[ 2, 3, 4 ]", "5", "6"]);
  expectFasterInSoak(endedMs - answeredMs, 2_000);
});

itInSoak("workers exit silently after their program crashes", async () => {
  // Its workers hold its standard error, so this waits for them too.
  const { stderr } = await execa("node", [fixture("crashes.mjs")], {
    reject: false,
    timeout: 60_000,
  });
  expect(stderr).toContain("Error: a mistake of the program");
  expect(stderr.split("\n").at(-1)).toBe(`Node.js ${process.version}`);
});

test("importing the client loads no code of schedulers or workers", async () => {
  const folder = mkdtempSync(join(tmpdir(), "acme-import-"));
  await execa("node", [fixture("only-import.mjs")], { env: { NODE_V8_COVERAGE: folder } });
  const loaded = readdirSync(folder).flatMap((name) => {
    const report = JSON.parse(readFileSync(join(folder, name), "utf8")) as {
      result: { url: string }[];
    };
    return report.result.map(({ url }) => url);
  });
  rmSync(folder, { recursive: true });
  expect(loaded.some((url) => url.includes("/client/dist/"))).toBe(true);
  expect(loaded.filter((url) => /\/(scheduler|worker)\/dist\//.test(url))).toEqual([]);
});
