// Joins the bundles that the `acme` command can load into one script, for packages/acme/src/joined to run. Each
// stays a module of its own, which is evaluated on demand and has its own URL. So acme finds its files as usual,
// and sends its functions by the same references.

import { readFileSync, realpathSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, join } from "node:path";
import { build } from "esbuild";

/** Libraries that most starts need, or that `require` cannot load. Others stay where they are installed. */
const carried = /^(?:commander|execa|msgpackr|picomatch)(?:\/|$)/;

const common = {
  platform: "node",
  target: "node20.19",
  metafile: true,
  write: false,
  logLevel: "warning",
};

const asFunctionBody = {
  ...common,
  format: "cjs",
  minifyWhitespace: true,
  lineLimit: 100,
  define: { "import.meta": "importMeta" },
  supported: { "dynamic-import": false },
};

/**
 * @param entries - the first modules, each as `<package>/<file in dist/bundle>`
 * @returns the script, and the files of the libraries in it, relative to `packages`
 */
export async function joinModules(packages, entries) {
  const folderOf = (key) => join(packages, dirname(key));
  const manifestOf = (name) => createRequire(import.meta.url)(join(packages, name, "package.json"));
  const first = dirname(entries[0]);
  const owners = new Map([[first, { version: manifestOf(first).version }]]);
  const [modules, libraries] = [new Map(), new Map()];
  // Depth first, so that a package is reached from the first entry before a later entry names it.
  const pending = entries.toReversed();
  while (pending.length > 0) {
    const key = pending.pop();
    if (modules.has(key)) continue;
    const owner = dirname(key);
    if (!owners.has(owner))
      owners.set(owner, { version: manifestOf(owner).version, dependent: first });
    const path = join(folderOf(key), "dist/bundle", basename(key));
    const { body, names, specifiers } = await convert(path);
    const imports = {};
    for (const specifier of specifiers) {
      if (carried.test(specifier)) libraries.set(specifier, folderOf(key));
      if (!/^(?:\.|@acme)\//.test(specifier)) continue;
      const [, name = dirname(key), rest] = /^@acme\/([^/]+)(.*)/.exec(specifier) ?? [];
      const { exports, version } = manifestOf(name);
      const file = rest === undefined ? specifier : exports[`.${rest}`].default;
      if (!owners.has(name)) owners.set(name, { version, dependent: dirname(key) });
      imports[specifier] = `${name}/${basename(file)}`;
      pending.push(imports[specifier]);
    }
    modules.set(key, { body, names, imports });
  }
  const { bodies, inputs } = await bundleLibraries(packages, libraries);
  const asFunction = (body) => `function (module, require, importMeta) {"use strict";\n${body}}`;
  const json = JSON.stringify;
  const moduleTexts = Array.from(
    modules,
    ([key, { body, names, imports }]) =>
      `${json(key)}: { imports: ${json(imports)}, names: ${json(names)}, run: ${asFunction(body)} }`,
  );
  const libraryTexts = Array.from(bodies, ([name, body]) => `${json(name)}: ${asFunction(body)}`);
  const script =
    `({ packages: ${json(Object.fromEntries(owners))},\n` +
    `modules: {\n${moduleTexts.join(",\n")}},\nlibraries: {\n${libraryTexts.join(",\n")}} })\n`;
  return { script: inAscii(script), inputs };
}

/** Escapes other characters, because a single one makes Node take five times as long to read the script. */
function inAscii(script) {
  const raw = /String\.raw`[^`]*\P{ASCII}/u.exec(script);
  if (raw !== null) throw new Error(`an escape would change this text: ${raw[0]}`);
  const escapeUnit = (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return script.replaceAll(/[\u0080-\uffff]/g, escapeUnit);
}

/** Converts a bundle to CommonJS, and lists what it imports and, separated by commas, what it exports. */
async function convert(path) {
  const source = readFileSync(path, "utf8");
  const options = { stdin: { contents: source }, bundle: true, external: ["*"] };
  const [converted, original] = await Promise.all([
    build({ ...asFunctionBody, stdin: options.stdin }),
    build({ ...common, ...options, format: "esm" }),
  ]);
  const [{ imports, exports }] = Object.values(original.metafile.outputs);
  const specifiers = new Set(imports.map(({ path }) => path));
  return { body: withoutCopies(converted.outputFiles[0].text), names: exports.join(), specifiers };
}

/**
 * esbuild copies all exports of a module, as getters, once for CommonJS and again for each namespace import. That took
 * a third of a start. An object without a prototype is a hash table in V8, to which getters are added much sooner.
 */
function withoutCopies(body) {
  return body
    .replace(/var stdin_exports=\s*\{\s*\}/, "var stdin_exports={__proto__:null}")
    .replace(
      /__toCommonJS\(\s*stdin_exports\)/,
      '__defProp(stdin_exports,"__esModule",{value:true})',
    )
    .replace(/var __toESM=\s*\(\s*mod,[^)]*\)\s*=>/, "$&mod?.__esModule?mod:");
}

/** Makes one module of each library, which exports the namespace of each specifier under that name. */
async function bundleLibraries(packages, importers) {
  const [bodies, inputs] = [new Map(), []];
  const nameOf = (specifier) => specifier.split("/")[0];
  for (const name of new Set([...importers.keys()].map(nameOf))) {
    const specifiers = [...importers.keys()].filter((one) => nameOf(one) === name);
    const contents = specifiers.map((one) => `export * as "${one}" from "${one}";`).join("\n");
    const stdin = { contents, resolveDir: realpathSync(importers.get(specifiers[0])) };
    const built = await build({ ...asFunctionBody, stdin, bundle: true, absWorkingDir: packages });
    bodies.set(name, built.outputFiles[0].text);
    inputs.push(...Object.keys(built.metafile.inputs));
  }
  return { bodies, inputs };
}
