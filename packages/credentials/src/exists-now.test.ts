// Goal: a file that another machine has written is seen at the next look. NFS cannot run here, so its
// cache of missing names is put in front of a real folder, as nfs(5) describes it.
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { existsNow } from "./contact-file.js";

it("sees a file whose absence was cached", () => {
  const folder = fs.mkdtempSync(join(tmpdir(), "acme-nfs-"));
  const { existsSync, opendirSync } = fs;
  const missing = new Set<string>();
  vi.spyOn(fs, "existsSync").mockImplementation((path) => {
    if (!existsSync(path)) missing.add(`${path}`);
    return !missing.has(`${path}`);
  });
  vi.spyOn(fs, "opendirSync").mockImplementation((path) => {
    for (const name of missing) if (dirname(name) === path) missing.delete(name);
    return opendirSync(path);
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
    fs.rmSync(folder, { recursive: true });
  });
  const path = join(folder, "scheduler.json");
  expect([existsNow(path), existsNow(join(folder, "no", "folder"))]).toEqual([false, false]);
  fs.writeFileSync(path, "{}");
  expect([fs.existsSync(path), existsNow(path)]).toEqual([false, true]);
});
