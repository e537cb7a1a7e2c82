// Credentials are read wherever Dask's commands would find them, and a private key that others can
// read causes one warning. Uses files of every mode.
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { readSecurity } from "./security-files.js";

const keyText = "-----BEGIN PRIVATE KEY-----";
let folder: string;
let warnings: string[];
const warn = (text: string) => void warnings.push(text);

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "security-files-"));
  warnings = [];
});
afterEach(() => rmSync(folder, { recursive: true }));

function write(name: string, text: string, mode: number): string {
  const file = join(folder, name);
  writeFileSync(file, text);
  chmodSync(file, mode);
  return file;
}

const publicFiles = () => ({
  tlsCaFile: write("ca.pem", "ca", 0o604),
  tlsCert: write("cert.pem", "cert", 0o604),
});

it.each(["604", "640", "602"])("warns of a key of mode %s, once", (mode) => {
  const tlsKey = write("it's a key.pem", keyText, Number.parseInt(mode, 8));
  const files = { ...publicFiles(), tlsKey };
  for (let times = 0; times < 2; times++) {
    expect(readSecurity(files, warn)).toEqual({ ca: "ca", cert: "cert", key: keyText });
  }
  expect(warnings).toHaveLength(1);
  expect(warnings[0]).toContain(`${tlsKey} (mode ${mode})`);
  expect(warnings[0]).toContain(`chmod 600 '${folder}/it'\\''s a key.pem'`);
});

it("checks the certificate file if it contains the key", () => {
  const files = { tlsCaFile: write("ca.pem", "ca", 0o604) };
  readSecurity({ ...files, tlsCert: write("both.pem", keyText, 0o600) }, warn);
  expect(warnings).toEqual([]);
  const tlsCert = write("loose.pem", keyText, 0o604);
  expect(readSecurity({ ...files, tlsCert }, warn)).toMatchObject({ key: keyText });
  expect(warnings).toEqual([expect.stringContaining(tlsCert)]);
});

it("does not warn about keys that only their owner can read", () => {
  readSecurity({ ...publicFiles(), tlsKey: write("key.pem", keyText, 0o400) }, warn);
  expect(warnings).toEqual([]);
});
