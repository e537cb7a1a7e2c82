// What a program sets up before a map reaches the calls, or the map stops and says what stays behind.
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { firstInCi, itInSoak } from "../soak-mode.js";
import { linkAcme, runProgram, writeProgram, writeProject } from "./fixtures/beside-loop.js";

const folder = realpathSync(mkdtempSync(join(tmpdir(), "acme-set-up-")));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const timeout = 120_000;

linkAcme(folder);
writeProject(folder, {
  "node_modules/markup/package.json": '{ "name": "markup", "version": "1.0.0" }',
  "node_modules/markup/index.js": `const settings = { tag: "p", marks: "" };
    exports.use = (more) => { Object.assign(settings, more); };
    exports.addMark = (mark) => { settings.marks += mark; };
    exports.outputTag = (tag) => { settings.tag = tag; };
    exports.quoting = (mark) => { settings.quote = mark; };
    exports.parse = (text) => settings.tag + settings.marks + (settings.quote ?? "") + exports.log.prefix + text;
    exports.writeOut = () => { require("fs").appendFileSync("written.txt", "x"); };
    exports.log = { level: 1, prefix: "", info() {}, warn() {}, error() {}, setLevel(to) { this.level = to; } };`,
  "setup.cjs": 'require("markup").use({ tag: "h1" }); globalThis.unit = "mm";',
  "study.mjs": `import { ParallelMap } from "@acme/acme"; import markup from "markup";
    markup.addMark("+");
    export const settings = { gain: 1 }, log = [];
    export function amplify(x) { log.push(x); return markup.parse(x * settings.gain); }
    export const study = async (inputs) =>
      process.argv[2] ? inputs.map(amplify) :
        await new ParallelMap(amplify, inputs).compute({ output: "memory", local: true });`,
  "lazy.mjs": `export class Config {
      static #one; gain = 1; bias = 0;
      static get() { return (Config.#one ??= new Config()); }
      setBias(to) { this.bias = to; }
    }
    let model;
    export function getModel(scale = 1) { if (!model) model = { scale, last: 0 }; return model; }
    export const registry = new Map([["m", (x) => x]]);
    export function predict(x) {
      getModel().last = x;
      return registry.get("m")(x) * Config.get().gain * getModel().scale + Config.get().bias;
    }`,
  "plugin-2.mjs": 'import { registry } from "./lazy.mjs"; registry.set("m", (x) => 2 * x);',
  "early.mjs": `import { join } from "node:path";
    const GAIN = Number(process.env.GAIN ?? 1), { UNIT = "m" } = process.env;
    const data = join(process.cwd(), "data");
    export const options = { level: process.env.LEVEL ?? "low", cache: new Map() };
    export const gained = (x) => x * GAIN, withUnit = (x) => x + UNIT, located = (x) => data + x;`,
  "variables.mjs": 'process.env.GAIN = "2";',
  "helper.cjs": 'const markup = require("markup"); markup.addMark("!"); exports.help = 1;',
  "model.cjs": `const fs = require("fs");
    const markup = require("markup");
    const config = { rate: 1, deep: { bands: [1] } };
    const stopWords = new Set();
    const cache = new Map();
    let scale = 1;
    let ids = 0;
    const atLoad = markup.parse("");
    function setScale(to) { scale = to; }
    function setUp(tag) { markup.use({ tag }); }
    function pickScale() { scale = Math.random(); }
    function prepare() { scale = 3; fs.writeFileSync("prepared.txt", ""); }
    function fit(x) {
      if (!cache.has(x)) cache.set(x, x);
      return [cache.get(x) * scale * config.rate, config.deep.bands, [...stopWords], atLoad, markup.parse("")];
    }
    const nextId = () => ++ids;
    module.exports = { config, stopWords, setScale, setUp, pickScale, prepare, fit, nextId };`,
});

const names = "{ config, stopWords, setScale, setUp, pickScale, prepare, fit, nextId }";
const imports = `import markup from "markup"; import ${names} from "./model.cjs";`;
const print = (call: string) => `console.log(JSON.stringify(await ${call}));`;
let count = 0;

function write(text: string, extension = "mjs"): string {
  const name = `main-${count++}.${extension}`;
  writeProgram(folder, name, text);
  return name;
}

const manyKinds = `
  const rate = Number("5");
  config.rate = rate;
  if (rate > 9) markup.addMark("never");
  for (const word of ["a", "the"]) { stopWords.add(word); markup.addMark(word); }
  const { deep } = config;
  deep.bands.push(Math.min(7, Date.now()));
  setScale(rate * 2);
  setUp("h2");
  markup.quoting("'");
  markup.log.setLevel(process.stdout);
  markup.log.prefix = "#";
  Array.prototype.last = function () { return this.at(-1); };
  globalThis.offset = 3;
  ((handler) => handler(2))((band) => { config.deep.bands.push(band); });
  const f = (x) => [fit(x), [x].last() + offset, unit];
  f(1);
  markup.parse("used");`;
const inMain = `async function main() { await null; ${print("mapOver(f, [1, 2])")} } main();`;

describe.concurrent("a map equals the loop", { timeout }, () => {
  const required = `const markup = require("markup"); const ${names} = require("./model.cjs");`;
  it.for(
    firstInCi<[string, string, string?]>(1, [
      [
        "with set-up of many kinds",
        `import "./setup.cjs"; ${imports} ${manyKinds} ${print("mapOver(f, [1, 2])")}`,
      ],
      [
        "in TypeScript",
        `import "./setup.cjs"; ${imports} ${manyKinds} ${print("mapOver(f, [1, 2] as number[])")}`,
        "mts",
      ],
      ["in CommonJS", `require("./setup.cjs"); ${required} ${manyKinds} ${inMain}`, "cjs"],
      [
        "in TypeScript compiled to CommonJS",
        `import "./setup.cjs"; ${imports} ${manyKinds} ${inMain}`,
        "cts",
      ],
      [
        "with a module that starts the map",
        `import { settings, study } from "./study.mjs"; settings.gain = 3; ${print("study([1])")}`,
      ],
      [
        "with set-up on a require call",
        `require("markup").use({ tag: "r" }); const f = (x) => require("markup").parse(x); ${inMain}`,
        "cjs",
      ],
      [
        "with an imported function",
        `${imports} setScale(4); config["rate"] = 2; ${print("mapOver(fit, [1])")}`,
      ],
      [
        "with lazy singletons",
        `import { Config, getModel, predict } from "./lazy.mjs";
        const config = Config.get(); config.gain = 2; Config.get().setBias(1);
        const model = getModel(5); predict(1); ${print("mapOver(predict, [1, 2])")}`,
      ],
      [
        "with a plugin of a computed name",
        `import { predict } from "./lazy.mjs";
        for (const name of [2]) await import("./plugin-" + name + ".mjs");
        ${print("mapOver(predict, [1, 2])")}`,
      ],
      [
        "with variables that are set before a module reads them",
        `import "./variables.mjs"; import { gained, options } from "./early.mjs";
        process.env.UNIT = "unused"; options.level = "high";
        ${print("mapOver((x) => gained(x) + options.level, [1, 2])")}`,
      ],
      [
        "with a named import that sets up",
        `${imports} import { help } from "./helper.cjs"; ${print("mapOver(fit, [help])")}`,
      ],
      [
        "with another set-up for each map on one cluster",
        `${imports} import { Client, LocalCluster } from "@acme/acme";
        const cluster = await LocalCluster.start({ nWorkers: 1 });
        const client = await Client.connect(cluster);
        for (const tag of ["a", "b"]) {
          config.rate++; markup.use({ tag }); markup.addMark(tag); setScale(tag === "a" ? 2 : 3);
          ${print("mapOver(fit, [1], { client, nWorkers: undefined, local: undefined })")}
        }
        await client.close(); await cluster.close();`,
      ],
      [
        "with set-up in functions of the main file",
        `${imports} function configure(rate) { config.rate = rate; console.error("set"); }
        function mark(text) { markup.addMark(text); }
        async function run(tag) { configure(7); mark("?"); markup.use({ tag }); ${print("mapOver(fit, [1])")} }
        await run("x");`,
      ],
      [
        "with caches, scratch variables and progress counters",
        `let table, done = 0, sum = 0; const seen = new Map(); const shared = new Int32Array(new SharedArrayBuffer(8));
        const f = (x) => {
          table ??= [1, 2, 3]; if (!seen.has(x)) seen.set(x, x * 2); sum = 0; for (const one of table) sum += one;
          if (++done % 100 === 0) console.error(done);
          return sum + seen.get(x) + shared[0];
        }; ${print("mapOver(f, [1, 2, 3])")}`,
      ],
    ]),
  )("%s", async ([, text, extension], { expect }) => {
    const name = write(text, extension);
    const [loop, map] = [await runProgram(folder, name, "loop"), await runProgram(folder, name)];
    expect(loop.exitCode, loop.stderr).toBe(0);
    expect(map.stdout, map.stderr).toBe(loop.stdout);
    expect(map.stderr).not.toMatch(/warning/i);
  });
});

describe.concurrent("a map stops", { timeout }, () => {
  it.for(
    firstInCi<[string, string, RegExp]>(2, [
      [
        "for set-up that writes files",
        "prepare(); await mapOver(fit, [1]);",
        /prepare\(\).*writeFileSync.*import "\.\/setup\.js"/s,
      ],
      [
        "for a running total",
        "let total = 0; await mapOver((x) => (total += x), [1]);",
        /changes 'total', and later calls/,
      ],
      [
        "for set-up that comes out differently",
        "pickScale(); await mapOver(fit, [1]);",
        /after pickScale\(\), 'scale' has another value/,
      ],
      [
        "for set-up from the clock",
        "markup.use({ tag: Date.now() }); await mapOver(fit, [1]);",
        /another value/,
      ],
      [
        "for a variable that is set after a module has read it",
        'import { gained } from "./early.mjs"; process.env.GAIN = "2"; await mapOver(gained, [1]);',
        /computed 'GAIN' from the environment/,
      ],
      [
        "for such a variable in a pattern",
        'import { withUnit } from "./early.mjs"; process.env.UNIT = "s"; await mapOver(withUnit, [1]);',
        /computed 'UNIT' from the environment/,
      ],
      [
        "for such a variable in an exported object",
        `import { options } from "./early.mjs";
        process.env.LEVEL = "high"; await mapOver((x) => x + options.level, [1]);`,
        /computed 'options' from the environment/,
      ],
      [
        "for a directory that a module has kept",
        'import { located } from "./early.mjs"; process.chdir("node_modules"); await mapOver(located, [1]);',
        /computed 'data' from the environment/,
      ],
      [
        "for a singleton that an earlier call has made",
        `import { getModel, predict } from "./lazy.mjs";
        predict(1); getModel(5); await mapOver(predict, [1]);`,
        /'model.scale' has another value/,
      ],
      [
        "for a setter that is named like an action",
        'markup.outputTag("b"); await mapOver(fit, [1]);',
        /outputTag/,
      ],
      [
        "for an option beside one of logging",
        "markup.use({ verbose: true, tag: Date.now() }); await mapOver(fit, [1]);",
        /another value/,
      ],
      ["for a counter in a module", "await mapOver((x) => x + nextId(), [1]);", /changes 'ids'/],
      [
        "for collected results",
        "const out = []; await mapOver((x) => { out.push(x); }, [1]); console.log(out);",
        /'out', which the program reads/,
      ],
      [
        "for results that a module collects",
        'import { amplify, log } from "./study.mjs"; await mapOver(amplify, [1]); console.log(log);',
        /'log', which the program reads/,
      ],
      [
        "for a best value",
        "let best = 0; await mapOver((x) => { if (x > best) best = x; }, [1]); console.log(best);",
        /'best', which the program reads/,
      ],
      [
        "for a write to shared memory",
        "const out = new Int32Array(new SharedArrayBuffer(8)); await mapOver((x) => Atomics.add(out, 0, x), [1]);",
        /SharedArrayBuffer/,
      ],
    ]),
  )("%s", async ([, text, message], { expect }) => {
    const { exitCode, stderr } = await runProgram(folder, write(`${imports} ${text}`));
    expect(stderr).toMatch(message);
    expect(exitCode).toBe(1);
  });
});

itInSoak("set-up counts as code, and a resumed run has it", { timeout: 2 * timeout }, async () => {
  const run = (setUp: string, options = "") => {
    const map = `mapOver((x) => fit(x)[0] + markup.parse(config.rate), [1, 2], { outputDir: "run", ${options} })`;
    writeProgram(folder, "edited.mjs", `${imports} ${setUp} ${print(map)}`);
    return runProgram(folder, "edited.mjs");
  };
  const setUp = 'config.rate = 2; setScale(5); markup.use({ tag: "a" });';
  expect((await run(setUp)).stdout).toBe('["10a2","20a2"]');
  const tried = await run(`\n${setUp} fit(9); markup.writeOut(); markup.log.setLevel(3);`);
  expect(tried.stdout, tried.stderr).toBe('["10a2","20a2"]');
  const edited = setUp.replace('"a"', '"b"');
  expect((await run(edited)).stderr).toMatch(/the set-up before the map/);
  expect((await run(edited, "resume: { update: true }")).stdout).toBe('["10b2","20b2"]');
  const resume = `await ParallelMap.resume("run", { resume: { redo: [0, 1] } });
    for (const call of [0, 1]) console.log(await (await readResults("run")).value(call));`;
  const resumed = await runProgram(folder, write(resume));
  expect(resumed.stdout, resumed.stderr).toBe("10b2\n20b2");
});

itInSoak(
  "a bare import of a package that the function does not use keeps results",
  { timeout },
  async () => {
    for (const head of ["", 'import "markup";']) {
      writeProgram(
        folder,
        "kept.mjs",
        `${head} ${print('mapOver((x) => x, [1], { outputDir: "kept" })')}`,
      );
      const { stderr } = await runProgram(folder, "kept.mjs");
      expect(stderr).toMatch(head === "" ? /computed 1 call/ : /already exist/);
    }
  },
);
