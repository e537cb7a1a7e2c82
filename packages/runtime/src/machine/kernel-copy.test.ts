// Copies that are under way in other threads while garbage is collected in this one.
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, it, onTestFinished } from "vitest";
import { copyInKernel } from "./kernel-copy.js";

it("copies the right ranges although garbage is collected meanwhile", async () => {
  const folder = mkdtempSync(join(tmpdir(), "acme-copy-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc");
  setFlagsFromString("--no-expose-gc");
  const length = 2 ** 20;
  const pieces = Array.from({ length: 64 }, (_, k) => Buffer.alloc(length, k));
  writeFileSync(join(folder, "source"), Buffer.concat(pieces));
  const fd = openSync(join(folder, "source"), "r");
  const targets = pieces.map((_, k) => openSync(join(folder, `${k}`), "w"));

  const copies = targets.map((target, k) => copyInKernel({ fd, at: k * length, length }, target));
  collect();
  collect();
  const counts = await Promise.all(copies);

  for (const one of [fd, ...targets]) closeSync(one);
  expect(counts).toEqual(pieces.map(() => length));
  expect(pieces.every((piece, k) => piece.equals(readFileSync(join(folder, `${k}`))))).toBe(true);
});
