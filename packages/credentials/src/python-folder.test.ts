// Modules beside a program are found, and those that others can have put there are not.
import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { pythonFolderEnvironment } from "./dask-environment.js";

it("lets Python import only from the user's own folders", () => {
  const folder = mkdtempSync(join(tmpdir(), "acme-python-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  chmodSync(folder, 0o775);
  expect(pythonFolderEnvironment(folder)).toEqual({});
  chmodSync(folder, 0o777);
  expect(pythonFolderEnvironment(folder)).toEqual({ PYTHONSAFEPATH: "1" });
  chmodSync(folder, 0o755);
  const other = vi.spyOn(process, "getuid").mockReturnValue(process.getuid?.() === 7 ? 8 : 7);
  onTestFinished(() => other.mockRestore());
  expect(pythonFolderEnvironment(folder)).toEqual({ PYTHONSAFEPATH: "1" });
});
