// Modules that were edited or deleted after their texts were stored, in each module system.
// One real process packs a call, and another one makes it.
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";

const serialize = new URL("../../dist/bundle/index.js", import.meta.url);
const tsx = dirname(createRequire(import.meta.url).resolve("tsx/package.json"));

const programs = (entry: string) => ({
  "pack.mjs": `import { hash } from "node:crypto"; import fs from "node:fs";
    import { encodeTemplate, importModule, moduleFilesOf, packFunction } from "${serialize}";
    const module = await importModule(new URL("./${entry}", import.meta.url).href);
    const fn = module.fit ?? module.default.fit;
    const modules = moduleFilesOf((await packFunction(fn)).frames).map((path) => {
      const sha256 = hash("sha256", fs.readFileSync(path));
      fs.copyFileSync(path, sha256);
      return [path, sha256];
    });
    const { frames } = await encodeTemplate({ fn, args: [], stored: { folder: process.cwd(), modules } });
    fs.writeFileSync("call", JSON.stringify(frames.map((one) => Buffer.from(one).toString("base64"))));`,
  "call.mjs": `import fs from "node:fs"; import { decodeCall, encodeItems } from "${serialize}";
    const frames = JSON.parse(fs.readFileSync("call")).map((one) => Buffer.from(one, "base64"));
    const { fn } = await decodeCall(frames, (await encodeItems([[]]))[0].frames);
    console.log(JSON.stringify(await fn()));`,
});

const typed = {
  "fit.ts": `import { K } from "./lib/k.js"; export const fit = (): unknown[] => [K.k, "@"];`,
  "lib/k.ts": "export enum K { k = @ }",
};

const cases: [name: string, files: Record<string, string>, options?: string[]][] = [
  [
    "ES modules, behind a link too",
    {
      "fit.mjs": `export const fit = async () => [(await import("./link/k.mjs")).k, "@"];`,
      "lib/k.mjs": "export const k = @;",
    },
  ],
  [
    "CommonJS",
    {
      "fit.js": `const { k } = require("./lib/k"); exports.fit = () => [k, require("./late.json")];`,
      "lib/k.js": "exports.k = @;",
      "late.json": '"@"',
    },
  ],
  ["TypeScript as ES modules", { ...typed, "package.json": '{"type":"module"}' }, ["--import=tsx"]],
  ["TypeScript as CommonJS", typed, ["--import=tsx"]],
];

it.each(cases)("runs the stored texts of %s", { timeout: 60_000 }, (_, files, options = []) => {
  const cwd = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "acme-stored-")));
  onTestFinished(() => fs.rmSync(cwd, { recursive: true }));
  for (const name of ["lib", "node_modules"]) fs.mkdirSync(join(cwd, name));
  fs.symlinkSync("lib", join(cwd, "link"));
  fs.symlinkSync(tsx, join(cwd, "node_modules/tsx"));
  const write = (texts: Record<string, string>, k: string) => {
    for (const [name, text] of Object.entries(texts))
      fs.writeFileSync(join(cwd, name), text.replace(/@(?=[" ;])/g, k));
  };
  const run = (...words: string[]) => execFileSync("node", words, { cwd, encoding: "utf8" });
  const [entry = ""] = Object.keys(files);
  write({ ...files, ...programs(entry) }, "2");
  run(...options, "pack.mjs");
  write(files, "3");
  expect(JSON.parse(run("call.mjs"))).toEqual([2, "2"]);
  for (const name of Object.keys(files)) if (name !== "package.json") fs.rmSync(join(cwd, name));
  expect(JSON.parse(run(...options, "call.mjs"))).toEqual([2, "2"]);
});
