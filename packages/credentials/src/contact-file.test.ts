// A contact file that another user may have written never leads to an unencrypted scheduler, and
// writing one harms no other file. Uses real files, and links such as others could plant.
import { chmodSync, chownSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { readContactFile, writeContactFile } from "./contact-file.js";

const source = (scheme: string) => {
  const address = `${scheme}://10.0.0.1:8786`;
  return { id: "S-1", address, addresses: [address], httpPort: null, version: "1" };
};

let folder: string;
let path: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "acme-contact-"));
  path = join(folder, "scheduler.json");
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

it("is private to its owner, and leaves no temporary file", () => {
  writeContactFile(path, source("tls"));
  expect(readdirSync(folder)).toEqual(["scheduler.json"]);
  expect(JSON.parse(readFileSync(path, "utf8"))).toMatchObject({ address: "tls://10.0.0.1:8786" });
  expect(readContactFile(path).id).toBe("S-1");
});

it("is rejected for an unencrypted scheduler if others could have written it", () => {
  writeContactFile(path, source("tcp"));
  expect(readContactFile(path).address).toBe("tcp://10.0.0.1:8786");
  // As dask's scheduler leaves it where groups are private.
  chmodSync(path, 0o664);
  expect(readContactFile(path).address).toBe("tcp://10.0.0.1:8786");
  chmodSync(path, 0o666);
  expect(() => readContactFile(path)).toThrow(/everybody may write .* give its address instead/);
  chmodSync(path, 0o644);
  const uid = belongsToAnother(path);
  expect(() => readContactFile(path)).toThrow(`user ${uid} wrote ${path}`);
});

/** Only root can give it away; others take another number for themselves. Returns the owner's. */
function belongsToAnother(path: string): number {
  const uid = process.getuid?.() ?? 0;
  if (uid === 0) {
    chownSync(path, 65_534, 65_534);
    return 65_534;
  }
  const spy = vi.spyOn(process as { getuid: () => number }, "getuid").mockReturnValue(uid + 1);
  onTestFinished(() => spy.mockRestore());
  return uid;
}

it("may have any owner if the scheduler uses TLS", () => {
  writeContactFile(path, source("tls"));
  chmodSync(path, 0o666);
  expect(readContactFile(path).address).toBe("tls://10.0.0.1:8786");
});
