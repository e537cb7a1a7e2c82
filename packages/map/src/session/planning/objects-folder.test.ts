// What becomes of the temporary folders of other maps.
import { mkdirSync, mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { makeObjectsFolder } from "./objects-folder.js";

it("removes the temporary folders of maps that have died, and no others", async () => {
  const project = mkdtempSync(join(tmpdir(), "objects-"));
  const cwd = vi.spyOn(process, "cwd").mockReturnValue(project);
  onTestFinished(() => {
    cwd.mockRestore();
    rmSync(project, { recursive: true });
  });
  const leave = (name: string, days: number, token?: object) => {
    const folder = join(project, `.acme-objects-${name}`);
    const path = join(folder, token ? "owner-1.json" : "data.zip");
    mkdirSync(folder);
    writeFileSync(join(folder, "data.bin"), "data");
    writeFileSync(path, JSON.stringify({ host: hostname(), birth: "", released: false, ...token }));
    const time = new Date(Date.now() - days * 86_400_000);
    for (const one of [path, folder]) utimesSync(one, time, time);
  };
  const unusedPid = 2 ** 30;
  leave("dead", 0, { pid: unusedPid });
  leave("suspended", 30, { pid: process.pid });
  leave("elsewhere", 3, { pid: unusedPid, host: "other" });
  leave("silent", 30, { pid: unusedPid, host: "other" });
  leave("unknown", 30);
  await (await makeObjectsFolder({ function: "f", isTemporary: true })).release();
  const left = readdirSync(project).map((name) => name.replace(".acme-objects-", ""));
  expect(left.sort()).toEqual(["elsewhere", "suspended", "unknown"]);
});
