// The raw records of what JavaScript functions use, taken in real executors of maps with a run folder.
import fs from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { afterAll, describe, expect, it, type TestContext } from "vitest";
import { TestFolder } from "../cluster-processes/processes.js";
import { needNode } from "../functions/other-node.js";
import { firstInCi } from "../soak-mode.js";

const require = createRequire(import.meta.url);
const root = new TestFolder();
afterAll(() => root[Symbol.dispose]());

const manifest = (name: string, more = {}) => JSON.stringify({ name, version: "1.0.0", ...more });
const esm = { type: "module", main: "index.js" };
const files = {
  "package.json": manifest("study", { imports: { "#lib/*": "./src/*" } }),
  "tsconfig.json": JSON.stringify({ compilerOptions: { paths: { "@/*": ["./src/*"] } } }),
  "table.txt": "1",
  "core/package.json": manifest("core", esm),
  "core/index.js": "export const core = 1;",
  "src/named.mjs": "export const named = 1;",
  "src/aliased.ts": "export const aliased: number = 1;",
  "src/late.mjs": "export {};",
  "src/reads.cjs": 'require("node:fs").readFileSync("package.json");',
  "src/late.json": "1",
  "src/required.mjs": 'import "./deep.mjs";',
  "src/deep.mjs": "export {};",
  "node_modules/library/package.json": manifest("library", esm),
  "node_modules/library/index.js": `import "indirect"; import "./more.js";
    export const readVariable = (name) => process.env[name];`,
  "node_modules/library/more.js": "",
  "node_modules/indirect/package.json": manifest("indirect"),
  "node_modules/indirect/index.js": "",
};

let projectCount = 0;

/** Runs `main` in a new project, and returns what it prints as JSON. */
async function run(node: string, main: string, more = {}, options: string[] = []) {
  fs.mkdirSync(root.file(`${++projectCount}`));
  const cwd = fs.realpathSync(root.file(`${projectCount}`));
  const fixtures = fileURLToPath(new URL("fixtures/observed-javascript", import.meta.url));
  fs.cpSync(fixtures, cwd, { recursive: true });
  const program = `import { Client, LocalCluster, ParallelMap, readResults } from "@acme/acme";
    const cluster = await LocalCluster.start({ nWorkers: 1, threadsPerWorker: 1 });
    const client = await Client.connect(cluster, { closesCluster: true });
    const map = async (fn, inputs, options) => {
      await new ParallelMap(fn, inputs).compute({ client, outputDir: "out", ...options });
      const results = await readResults(options?.outputDir ?? "out");
      return Promise.all(inputs.map((_, at) => results.value(at)));
    };
    const print = (value) => console.log(JSON.stringify(value));
    ${main}
    await client.close();`;
  const place = (name: string) => {
    fs.mkdirSync(dirname(join(cwd, name)), { recursive: true });
    return join(cwd, name);
  };
  for (const [name, text] of Object.entries({ ...files, ...more, "main.mjs": program }))
    fs.writeFileSync(place(name), text);
  for (const name of ["@acme/acme", "graceful-fs", "tsx"])
    fs.symlinkSync(dirname(require.resolve(`${name}/package.json`)), place(`node_modules/${name}`));
  const koffi = fileURLToPath(
    new URL("../../../packages/calls/node_modules/koffi", import.meta.url),
  );
  fs.symlinkSync(koffi, place("node_modules/koffi"));
  fs.symlinkSync("../core", place("node_modules/core"));
  const env = { ONE: "1", TWO: "2" };
  const { stdout } = await execa(node, [...options, "main.mjs"], { cwd, env, timeout: 100_000 });
  return JSON.parse(stdout);
}

const body = `fs.readFileSync("table.txt"); process.env.ONE;
  const atImport = shorten(recorder()?.takeOutside() ?? "");
  const lazily = async (name) => {
    await import(\`./src/\${name}.mjs\`);
    load(\`./src/\${name}.json\`);
    load(["./src/required", "mjs"].join("."));
  };
  const fit = async (name) =>
    JSON.stringify([atImport, shorten(await recordsOf(() => lazily(name)))]);`;
const imports = `import fs from "node:fs"; import { createRequire } from "node:module";
  import "core"; import "#lib/named.mjs"; import "library"; import "./src/reads.cjs";
  import { recorder, recordsOf, shorten } from "./records.mjs";
  const load = createRequire(import.meta.url);`;
const modules = {
  "fit.mjs": `${imports} ${body} export { fit };`,
  "fit.mts": `import "@/aliased"; ${imports} ${body} export { fit };`,
  "fit.cjs": `const fs = require("node:fs"), load = require;
    require("core"); require("#lib/named.mjs"); require("library"); require("./src/reads.cjs");
    const { recorder, recordsOf, shorten } = require("./records.mjs");
    ${body} exports.fit = fit;`,
};

let newestNode: Promise<string> | undefined;
const nodes = {
  "this Node": async () => process.execPath,
  "Node 26": (context: TestContext) => {
    newestNode ??= needNode(context, root.file("node"), 26);
    return newestNode;
  },
};

describe.for(firstInCi(1, Object.entries(nodes)))("on %s", { timeout: 240_000 }, ([, getNode]) => {
  it.for(firstInCi(1, ["thread", "process"]))(
    "records files, variables and gaps in a %s",
    async (kind, test) => {
      const main = `const { check, uses } = await import("./uses.mjs");
      print((await map(check, Object.keys(uses), { executor: "${kind}" })).filter(Boolean));`;
      expect(await run(await getNode(test), main)).toEqual([]);
    },
  );

  it.for([
    ["fit.mjs", "thread"],
    ["fit.cjs", "process"],
    ["fit.mts", "thread"],
    ["fit.mts", "process"],
  ] as const)("records the modules of %s in a %s that has run it", async ([entry, kind], test) => {
    const main = `import { fit } from "./${entry}";
      const options = { executor: "${kind}" };
      await client.submit((f) => f.name, [fit], options).result();
      print(JSON.parse((await map(fit, ["late"], options))[0]));`;
    const isTyped = entry.endsWith("ts");
    const options = isTyped ? ["--import", "tsx"] : [];
    const [atImport, inCall] = await run(await getNode(test), main, modules, options);
    const loaded = [entry, "records.mjs", "core/index.js", "src/named.mjs", "src/reads.cjs"];
    expect(atImport.sort()).toEqual(
      [
        ...[...loaded, ...(isTyped ? ["src/aliased.ts"] : [])].map((path) => `C ${path}`),
        ...["I node_modules/library/index.js", "I node_modules/indirect/index.js"],
        ...["R table.txt", "R package.json", "V ONE"],
      ].sort(),
    );
    const late = ["late.mjs", "late.json", "required.mjs", "deep.mjs"];
    expect(inCall).toEqual(late.map((name) => `C src/${name}`));
  });

  it("records packages without stored modules, and an addon that acme has loaded", async (test) => {
    const main = `import { command } from "@acme/acme";
      await map(command("echo", ["{0}"]), [1], { outputDir: "first" });
      print(await map(async (names) => {
        const recorder = globalThis[Symbol.for("acme.nodeRecorder")];
        recorder.endCall();
        recorder.beginCall();
        for (const name of names.split(" ")) await import(name);
        return recorder.endCall();
      }, ["library koffi"]));`;
    const [text] = await run(await getNode(test), main);
    for (const name of ["library", "indirect", "koffi"])
      expect(text).toMatch(new RegExp(`I\0[^\0]*/node_modules/${name}/`));
    expect(text).toMatch(/G addon\0[^\0]*koffi\.node\0/);
  });
});

it.for(["thread", "process"])("replaces a %s only when that is needed", async (kind) => {
  const main = `import fs from "node:fs";
    const options = { executor: "${kind}", retries: 0 };
    const count = (_) => (globalThis.count = (globalThis.count ?? 0) + 1);
    const counts = [];
    for (const outputDir of ["a", "b"]) counts.push(...(await map(count, [0], { ...options, outputDir })));
    counts.push(await client.submit(() => {
      if (globalThis.count) globalThis[Symbol.for("acme.nodeRecorder")].replaceExecutor("a test");
      return typeof globalThis[Symbol.for("acme.nodeRecorder")];
    }, [], options).result());
    const [stats] = await map((path) => ({ ...fs.statSync(path) }), ["table.txt"], options);
    await map((_) => process.env, [0], { ...options, outputDir: "c" });
    print([...counts.map(String), Number(stats.size), typeof globalThis[Symbol.for("acme.nodeRecorder")]]);`;
  expect(await run(process.execPath, main)).toEqual(["1", "2", "undefined", 1, "undefined"]);
});
