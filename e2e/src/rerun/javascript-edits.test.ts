// Which edits of JavaScript and TypeScript modules cost a call.
import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";
import { test } from "vitest";
import { firstInCi } from "../soak-mode.js";
import { type CodeCase, followEdits } from "./fixtures/edited-code.js";

/** A study whose value is this expression. */
const study = (top: string, value: string) =>
  `${top}\nexport async function fit(s) { return String(${value}); }\n`;
const models = "export function fit_a() { return 1; }\nexport const fit_b = () => 2;\n";

const cases: CodeCase[] = [
  {
    name: "comments, layout, types and unused functions",
    files: {
      "study.mts": study('import { type Size, area } from "./area.mts";', "area(2)"),
      "area.mts": `export type Size = number;
        const square = (x) => x * x;
        function cube(x) { return x ** 3; }
        export function area(side: Size) { return square(side) + 'm'; }`,
    },
    harmless: [
      ["area.mts", "(x) => x * x;", "<T,>(x: any, ): number =>\n (x as number) * x! // squared\n"],
      ["area.mts", "(side: Size) {", "(side?: Size): string /* in metres */ {"],
      [
        "area.mts",
        "'m'; }",
        '"m" }\nexport interface Shape { side: Size }\nexport const half = (x) => x / 2;',
      ],
      ["area.mts", "x ** 3", "x ** 4"],
    ],
    harmful: [
      ["area.mts", "square(side)", "cube(side)"],
      ["area.mts", "x ** 4", "x ** 5"],
    ],
  },
  {
    name: "a namespace, of which the code spells out one name",
    files: {
      "study.mjs": study('import * as all from "./models.mjs";', "all.fit_a()"),
      "models.mjs": models,
    },
    harmless: [["models.mjs", "=> 2", "=> 3"]],
    harmful: [["models.mjs", "return 1", "return 4"]],
  },
  ...[
    'all["fit_" + s]()',
    "Object.values(all)[0]()",
    'eval("all.fit_" + s)()',
    '(await import("./models.mjs"))["fit_" + s]()',
    'await import("./models.mjs").then((one) => one["fit_" + s]())',
    '(await import("./mod" + "els.mjs"))["fit_" + s]()',
    'Object.values(await import("./index.mjs"))[0]()',
  ].map(
    (value): CodeCase => ({
      name: `a function that only ${value} finds`,
      files: {
        "study.mjs": study('import * as all from "./models.mjs";', value),
        "index.mjs": 'export * from "./models.mjs";',
        "models.mjs": models,
      },
      harmless: [["models.mjs", "", "// more\n"]],
      harmful: [["models.mjs", "return 1", "return 4"]],
    }),
  ),
  {
    name: "a function under another name, and a default export",
    files: {
      "study.mjs": study(
        'import first, { second as other } from "./index.mjs";',
        "[first(), other()]",
      ),
      "index.mjs": 'export { fit_a as default, fit_b as second } from "./models.mjs";',
      "models.mjs": models,
    },
    harmful: [
      ["models.mjs", "return 1", "return 4"],
      ["models.mjs", "=> 2", "=> 3"],
    ],
  },
  {
    name: "default exports behind an index, and variables with their names",
    files: {
      "study.mjs": study(
        'import { total } from "./index.mjs"; import half from "./half.mjs";',
        "half(total(4))",
      ),
      "index.mjs": ["sum", "total"]
        .map((name) => `export { default as ${name} } from "./${name}.mjs";`)
        .join(""),
      "sum.mjs": "function sum(a, b) { return a + b; }\nexport default sum;",
      "total.mjs": "export default function total(x) { const half = x; return half + 2; }",
      "half.mjs": "export default (x) => x / 2;",
    },
    harmless: [
      ["sum.mjs", "a + b", "b + a"],
      ["total.mjs", "", "// A note."],
    ],
    harmful: [
      ["total.mjs", "+ 2", "+ 4"],
      ["half.mjs", "/ 2", "/ 4"],
    ],
  },
  {
    name: "a default export that a namespace or a folder's name gives",
    files: {
      "study.mjs": study(
        'import * as one from "./one.mjs"; import two from "./lib/index.mjs";',
        "[one.default(), two()]",
      ),
      "one.mjs": "export default function first() { return 1; }",
      "lib/index.mjs": 'export { default } from "./two.mjs";',
      "lib/two.mjs": "const second = () => 2;\nexport default second;",
    },
    harmful: [
      ["one.mjs", "return 1", "return 3"],
      ["lib/two.mjs", "=> 2", "=> 4"],
    ],
  },
  {
    name: "modules that an import or require did not find",
    files: {
      "study.mjs": study(
        `import { createRequire } from "node:module";
        const require = createRequire(import.meta.url);
        let [a, b] = [0, 0];
        try { a = (await import("./local.mjs")).a; } catch {}
        try { b = require("./site"); } catch {}`,
        "[a, b]",
      ),
    },
    harmful: [
      ["local.mjs", "", "export const a = 1;"],
      ["site.json", "", "2"],
    ],
  },
  {
    name: "source that the code reads",
    files: { "study.mjs": study("function helper() { /* one */ }", "helper.toString()") },
    harmful: [["study.mjs", "one", "two"]],
  },
  {
    name: "a module that is read as data too",
    files: {
      "study.mjs": study(
        'import fs from "node:fs"; import "./models.mjs";',
        'fs.readFileSync("models.mjs").length',
      ),
      "models.mjs": models,
    },
    harmful: [["models.mjs", "", "// more\n"]],
  },
  {
    name: "a module that a library loads",
    files: {
      "study.mjs": study(
        'import { run } from "tool";',
        'await run(process.cwd() + "/plug" + "in.mjs")',
      ),
      "node_modules/tool/package.json":
        '{ "main": "index.js", "name": "tool", "version": "1.0.0", "type": "module" }',
      "node_modules/tool/index.js":
        "export const run = async (path) => (await import(path)).fit_a();",
      "plugin.mjs": models,
    },
    harmless: [["plugin.mjs", "", "// more\n"]],
    harmful: [["plugin.mjs", "return 1", "return 4"]],
  },
  {
    name: "a module that another program imports too",
    files: {
      "study.mjs": study(
        'import { execFileSync } from "node:child_process"; import "./models.mjs";',
        'execFileSync(process.execPath, ["other.mjs"])',
      ),
      "other.mjs": 'import { fit_b } from "./models.mjs"; console.log(fit_b());',
      "models.mjs": models,
    },
    harmful: [["models.mjs", "=> 2", "=> 3"]],
  },
  {
    name: "CommonJS, and literals that look alike",
    files: {
      "study.mjs": study('import old from "./old.cjs";', "old.values()"),
      "old.cjs":
        "function plot() {}\nexports.values = () => [typeof 1n, /a/.source, 1e999, String.raw`\\x41`];",
    },
    harmless: [["old.cjs", "plot() {}", "plot() { return 1; }"]],
    harmful: [
      ["old.cjs", "1n", "'1'"],
      ["old.cjs", "/a/", "/b/"],
      ["old.cjs", "1e999", "null"],
      ["old.cjs", "\\x41", "A"],
    ],
  },
  {
    name: "TypeScript that is more than types",
    files: {
      "study.mts": study(
        "enum Rate { low = 1 }\nclass Model { constructor(k: number) {} }",
        "[Rate.low, Object.keys(new Model(1))]",
      ),
    },
    harmful: [
      ["study.mts", "low = 1", "low = 2"],
      ["study.mts", "(k: number)", "(private k: number)"],
    ],
  },
];

const tsx = pathToFileURL(createRequire(import.meta.url).resolve("tsx")).href;

test.each(firstInCi(2, cases))("$name", (code) => {
  const file = "study.mts" in code.files ? "./study.mts" : "./study.mjs";
  const loop = `import { fit } from "${file}"; console.log(await fit("a"));`;
  const loader = file.endsWith("ts") ? ["--import", tsx] : [];
  return followEdits(code, {
    words: [`${file}#fit`],
    loop: [process.execPath, ...loader, "--input-type=module", "-e", loop],
  });
});
