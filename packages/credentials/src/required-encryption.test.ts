// Connections that Dask's `require-encryption` forbids are refused, and the error names where it
// was set. Tries the setting in variables and files.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { refuseUnlessEncrypted } from "./access.js";

const variable = "DASK_DISTRIBUTED__COMM__REQUIRE_ENCRYPTION";
const normalizeAddress = "tcp://127.0.0.1:8786";

afterEach(() => vi.unstubAllEnvs());

it.each([normalizeAddress, "ws://127.0.0.1:8786"])(
  "refuses %s and names the variable",
  async (address) => {
    vi.stubEnv(variable, "True");
    await expect(refuseUnlessEncrypted(["tls://127.0.0.1:1", address])).rejects.toMatchObject({
      code: "TLS_REQUIRED",
      address,
      message: expect.stringMatching(
        new RegExp(`^${address}: .*distributed.comm.require-encryption .*variable ${variable}\\)`),
      ),
    });
  },
);

it("names the file and the line", async () => {
  const folder = mkdtempSync(join(tmpdir(), "required-encryption-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "site.yaml");
  writeFileSync(file, "distributed:\n  comm:\n    require-encryption: true\n");
  vi.stubEnv("DASK_CONFIG", file);
  vi.stubEnv(variable, undefined);
  await expect(refuseUnlessEncrypted([normalizeAddress])).rejects.toThrow(`(${file}:3)`);
});

it("allows encrypted and in-process connections", async () => {
  vi.stubEnv(variable, "True");
  await refuseUnlessEncrypted(["tls://127.0.0.1:1", "wss://127.0.0.1:1", "inproc://here"]);
});

it.each(["False", "None", "0"])("allows every connection if it is %s", async (value) => {
  vi.stubEnv(variable, value);
  await refuseUnlessEncrypted([normalizeAddress]);
});

it("accepts 1 as true, like Dask, and rejects ambiguous values", async () => {
  vi.stubEnv(variable, "1");
  await expect(refuseUnlessEncrypted([normalizeAddress])).rejects.toMatchObject({
    code: "TLS_REQUIRED",
  });
  vi.stubEnv(variable, "maybe");
  await expect(refuseUnlessEncrypted([normalizeAddress])).rejects.toMatchObject({
    code: "CONFIG_VALUE",
  });
});
