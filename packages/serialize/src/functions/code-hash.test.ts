// Which changes to a function change its code hash, and which do not.
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { codeChanges, codeHash } from "./code-changes.js";
import { packFunction } from "./pack-function.js";

// It starts some processes.
vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });

const hashOf = async (fn: (x: number) => unknown) => codeHash((await packFunction(fn)).frames);

test("the hash ignores a function's position", async () => {
  const offset = { by: 1 };
  const [here] = [(x: number) => x + offset.by];

  const [there] = [(x: number) => x + offset.by];
  const packed = [await packFunction(here as never), await packFunction(there as never)];
  expect(packed[0]?.hash).not.toBe(packed[1]?.hash);
  expect(await hashOf(here as never)).toBe(await hashOf(there as never));
});

test("the hash ignores the position of a class that the function uses", async () => {
  const classes = [
    class Scale {},

    class Scale {},
  ];
  const [here, there] = classes.map((Scale) => () => new Scale());
  expect(await hashOf(here as never)).toBe(await hashOf(there as never));
});

test("the hash covers a function's source and captured values", async () => {
  const offset = { by: 1 };
  const add = (x: number) => x + offset.by;
  const before = await hashOf(add);
  offset.by = 2;
  const after = await hashOf(add);
  const [subtract] = [(x: number) => x - offset.by];
  expect(new Set([before, after, await hashOf(subtract as never)]).size).toBe(3);
});

test("frames that are not a packed function are rejected", () => {
  expect(() => codeHash([])).toThrow("it has no frames");
});

const folder = mkdtempSync(join(tmpdir(), "acme-code-hash-"));
afterAll(() => rmSync(folder, { recursive: true }));

const files = {
  "main.mjs": `
    import { codeHash, formerCodeHash, packFunction } from "${new URL("../../dist/index.js", import.meta.url)}";
    import { gain } from "./helper.mjs";
    import { fit } from "./exported.mjs";
    const later = async (x) => (await import("./later.mjs")).one + x;
    const hashes = {};
    for (const [name, fn] of Object.entries({ closure: (x) => gain(x), fit, later, plain: (x) => x })) {
      const { frames } = await packFunction(fn);
      hashes[name] = [codeHash(frames), formerCodeHash(frames), Buffer.from(frames[0]).toString("base64")];
    }
    console.log(JSON.stringify(hashes));`,
  "exported.mjs": 'import { gain } from "./helper.mjs"; export const fit = (x) => gain(x);',
  "helper.mjs": 'import { by } from "./deep/by.cjs"; export const gain = (x) => x * by;',
  "deep/by.cjs": 'exports.by = require("./two.cjs");',
  "deep/two.cjs": 'module.exports = require("numbers").two;',
  "later.mjs": "export const one = 1;",
  "unused.mjs": "export const one = 1;",
  "node_modules/numbers/package.json": '{ "name": "numbers", "version": "1.0.0" }',
  "node_modules/numbers/index.js": "exports.two = 2;",
};
const write = (name: string, text: string) => writeFileSync(join(folder, name), text);

const hashes = (): Record<string, [now: string, former: string, document: string]> =>
  JSON.parse(execFileSync("node", [join(folder, "main.mjs")], { encoding: "utf8" }));
let before: ReturnType<typeof hashes>;

/** The functions whose hash is another one once a file has changed. */
function changedBy(name: keyof typeof files, text: string): string[] {
  write(name, text);
  const after = hashes();
  write(name, files[name]);
  for (const fn of Object.keys(before)) expect(after[fn]?.[1]).toBe(before[fn]?.[1]);
  const changed = Object.keys(before).filter((fn) => before[fn]?.[0] !== after[fn]?.[0]);
  const packed = (of: typeof before, fn: string) => [Buffer.from(of[fn]?.[2] ?? "", "base64")];
  const reported = name.endsWith("package.json") ? [] : [`${join(folder, name)} was edited`];
  for (const fn of changed)
    expect(codeChanges(packed(before, fn), packed(after, fn))).toEqual(reported);
  return changed;
}

beforeAll(() => {
  for (const part of ["deep", "node_modules/numbers"])
    mkdirSync(join(folder, part), { recursive: true });
  for (const [name, text] of Object.entries(files)) write(name, text);
  before = hashes();
});

test("the hash covers transitive imports and package versions", () => {
  const users = ["closure", "fit"];
  expect(changedBy("helper.mjs", `${files["helper.mjs"]} // edited`)).toEqual(users);
  expect(changedBy("deep/two.cjs", "module.exports = 3;")).toEqual(users);
  expect(changedBy("later.mjs", "export const one = 2;")).toEqual(["later"]);
  expect(changedBy("unused.mjs", "export const one = 2;")).toEqual([]);
  const version = '{ "name": "numbers", "version": "1.0.1" }';
  expect(changedBy("node_modules/numbers/package.json", version)).toEqual(users);
  expect(changedBy("node_modules/numbers/index.js", "exports.two = 3;")).toEqual([]);
});
