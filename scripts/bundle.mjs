// Makes one file of the many modules of an entry point, since finding and linking modules is most of
// what a start costs: 0.5 ms each. What other packages hold stays outside, so that a package exists once
// in a process. Knows which files are programs; compiles for no tests.

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { build, version } from "esbuild";
import { joinModules } from "./join-modules.mjs";

const packages = fileURLToPath(new URL("../packages", import.meta.url));

/** Started rather than imported, each alone in its thread or process. */
const programs = {
  acme: ["src/cli.ts", "src/joined/joined-main.ts", "src/joined/joined-hooks.ts"],
  client: ["src/coordinator-main.ts"],
  jobqueue: ["src/shell/watchdog-main.ts"],
  map: ["src/detached/coordinator-main.ts"],
  mpi: ["src/team/member-main.ts", "src/team/member-thread.ts"],
  scheduler: ["src/cli.ts"],
  serialize: ["src/load/stored-hooks-main.ts"],
  worker: [
    "src/cli.ts",
    "src/exec/thread-main.ts",
    "src/exec/process-main.ts",
    "src/exec/translator-main.ts",
    "src/exec/inspection-main.ts",
  ],
};

/**
 * Programs that never load code of users, so that nobody else needs an instance of our packages in
 * their thread. Each is one CommonJS file with all of them, which node has ready 20 ms sooner.
 */
const whole = {
  scheduler: ["src/shell/scheduler-thread.ts"],
  worker: ["src/shell/worker-process.ts"],
};

/**
 * What programs carry in themselves, since of many files most of the time goes into finding them:
 * two hundred workers that start at once all look on one shared file system.
 */
const carried = { worker: ["commander", "pino", "@acme/credentials"] };

/**
 * Libraries that are ES modules, and that a package loads late with `require`, which Node 22 allows only from
 * 22.12 on. Each becomes one CommonJS file beside the bundles, which also loads in half the time.
 */
const converted = { "@exodus/bytes/encoding-lite.js": "encodings", unbash: "shell-parser" };

/** The programs that start with Node's compile cache, by the name of their bundle. */
const cached = ["cli", "process-main", "scheduler-thread", "thread-main", "worker-process"];

/**
 * Node has this cache from 22.8 on. Each thread enables it by itself, because the variable
 * NODE_COMPILE_CACHE would also reach the programs of users. Node's default folder has a parent that
 * belongs to whichever user came first, who could replace the code in it.
 */
const enableCompileCache = `const { enableCompileCache } = process.getBuiltinModule?.("node:module") ?? {};
if (enableCompileCache && !process.env.NODE_DISABLE_COMPILE_CACHE) {
  try {
    const { existsSync, lstatSync, mkdirSync } = process.getBuiltinModule("node:fs");
    const user = process.getuid();
    const folder = process.getBuiltinModule("node:os").tmpdir() + "/acme-compile-cache-" + user;
    if (!existsSync(folder)) mkdirSync(folder, 0o700);
    const stats = lstatSync(folder);
    if (stats.isDirectory() && stats.uid === user && (stats.mode & 0o077) === 0) enableCompileCache(folder);
  } catch {
    // The program also runs without a cache.
  }
}
`;

/** The cache applies only to files that load after it is enabled, so a launcher takes the program's name. */
function addLaunchers(files) {
  for (const [file, contents] of [...files]) {
    const [, name, suffix] = /^(.*)\.(c?js)$/.exec(file) ?? [];
    if (!cached.includes(name)) continue;
    const program = `${name}.program.${suffix}`;
    const load =
      suffix === "cjs"
        ? `require("./${program}")`
        : `await (await import("./${program}")).finished`;
    files.set(program, contents);
    files.set(file, `${enableCompileCache}${load};\n`);
  }
}

/** Whose functions ship by reference: executors import these files and nothing else of theirs. */
const shipped = {
  backend: ["src/call-model.ts"],
  calls: [
    "src/map/write-results.ts",
    "src/map/make-calls.ts",
    "src/watch/hash-file.ts",
    "src/observe/node-hooks.ts",
    "src/command/run-command.ts",
    "src/python/run-python.ts",
  ],
};

/** Brings `dist/bundle` of every package up to date with its sources. */
export async function bundlePackages() {
  const areNew = await Promise.all(packageNames().map(bundlePackage));
  if (areNew.includes(true)) writeOutsiders();
  await writeJoined();
}

/** The script from which `acme serve` starts: the command, and the functions that its in-process worker loads. */
async function writeJoined() {
  const target = join(packages, "acme/dist/bundle");
  const stamp = `// ${stampOf(allRoots())}\n`;
  const file = join(target, "joined.js");
  if (existsSync(file) && readFileSync(file, "utf8").startsWith(stamp)) return;
  const ofCalls = named(shipped.calls).map(([name]) => `calls/${name}.js`);
  // The command does not use `client`, but a user's `require` of its file would load second copies of its imports.
  const entries = ["acme/cli.program.js", ...ofCalls, "client/index.js"];
  const { script, inputs } = await joinModules(packages, entries);
  replace(join(target, "joined.third-party.txt"), noticesOf(packages, inputs));
  replace(file, stamp + withClassNames(script));
}

/** What another branch left behind is no package. */
const packageNames = () =>
  readdirSync(packages).filter((name) => existsSync(join(packages, name, "src")));

/**
 * What bundlers and `require` find in place of a package that starts programs of its own by their path,
 * and sends functions by that of their module: it stays where it is installed, whole, and node loads it.
 */
function writeOutsiders() {
  const outsiders = packageNames()
    .map((name) => ({ root: join(packages, name), ...manifestOf(join(packages, name)) }))
    .filter(({ exports }) => exports["."]?.module !== undefined);
  const entries = outsiders.map(({ root }) => pathToFileURL(join(root, "dist/bundle/index.js")));
  const list = `Promise.all(${JSON.stringify(entries)}.map(async (url) => Object.keys(await import(url))))
    .then((names) => console.log(JSON.stringify(names)))`;
  const names = JSON.parse(execFileSync(process.execPath, ["-e", list], { encoding: "utf8" }));
  for (const [at, { root, name }] of outsiders.entries()) {
    const target = join(root, "dist/bundle");
    replace(join(target, "outside.js"), outsideOfBundles(name, names[at]));
    replace(join(target, "outside.cjs"), outsideOfSandboxes);
  }
}

// A bundler must not see what is loaded here. Which of these names the bundle depends on its format.
const outsideOfBundles = (name, exported) => `const name = ${JSON.stringify(name)};
const { createRequire } = process.getBuiltinModule("node:module");
const places = [() => __filename, () => import.meta.url, () => process.argv[1], () => process.cwd() + "/"];
const requires = places.flatMap((place) => {
  try {
    const require = createRequire(place());
    require.resolve(name);
    return [require];
  } catch {
    return [];
  }
});
if (requires.length === 0) {
  const message =
    name + " is not installed beside " + process.argv[1] + ", and no bundle can hold it: it starts " +
    "processes from files of its own\\n" +
    "  what to do: npm install " + name + " in the folder of the bundle, or in one above it";
  throw Object.assign(new Error(message), { code: "NOT_INSTALLED" });
}
const outside = requires[0](name);
${exported.map((each) => `export const ${each} = outside.${each};`).join("\n")}
`;

// Test runners have a `require` of their own, which knows no ES modules, and modules of node that give it.
const outsideOfSandboxes = `const { process } = require("node:vm").runInThisContext("globalThis");
const { createRequire } = process.getBuiltinModule("node:module");
module.exports = createRequire(__filename)("./index.js");
`;

const manifestOf = (root) => JSON.parse(readFileSync(join(root, "package.json"), "utf8"));

/** vitest's: threads and processes that tests start run bundles. */
export const setup = bundlePackages;

/** @returns whether anything had changed */
async function bundlePackage(name) {
  const root = join(packages, name);
  if (existsSync(join(root, "src/main.tsx"))) return bundlePage(root);
  const target = join(root, "dist/bundle");
  const stamp = stampOf(name in whole ? allRoots() : [root]);
  const stampFile = join(root, "dist/.bundle-stamp");
  const isBuilt = existsSync(join(target, "index.js")) && existsSync(stampFile);
  if (isBuilt && readFileSync(stampFile, "utf8") === stamp) return false;
  const manifest = manifestOf(root);
  const entries = libraryEntries(manifest);
  const library = entries.filter((entry) => !isCore(entry));
  const alone = [...entries.filter(isCore), ...named(programs[name] ?? [])];
  const ours = named(programs[name] ?? []);
  const groups = [[...library, ...named(shipped[name] ?? [])], ...alone.map((entry) => [entry])];
  const files = new Map();
  for (const group of groups) {
    const isProgram = ours.some(([program]) => program === group[0][0]);
    const inside = isProgram ? (carried[name] ?? []) : [];
    const external = Object.keys(manifest.dependencies ?? {}).filter(
      (each) => !inside.includes(each),
    );
    const made = await bundle({ root, target, entries: group, inside, external, isProgram });
    for (const [file, contents] of made) files.set(file, contents);
  }
  for (const [entry, source] of named(whole[name] ?? [])) {
    const inside = carried[name] ?? [];
    const external = thirdParties(manifest).filter((each) => !inside.includes(each));
    const program = { root, target, entries: [[entry, source]], inside, external, isWhole: true };
    for (const [file, contents] of await bundle(program)) files.set(file, contents);
  }
  addLaunchers(files);
  mkdirSync(target, { recursive: true });
  for (const [file, contents] of files) replace(join(target, file), contents);
  for (const file of readdirSync(target)) {
    const isOld = /\.(c?js(\.map)?|txt)$/.test(file) && !files.has(file);
    if (isOld) rmSync(join(target, file), { force: true });
  }
  writeFileSync(stampFile, stamp);
  return true;
}

/** A page for browsers, with all that it needs: clusters have no way to the internet. */
async function bundlePage(root) {
  const target = join(root, "dist/page");
  const stamp = stampOf([root, join(packages, "runtime"), join(packages, "protocol")]);
  const stampFile = join(root, "dist/.bundle-stamp");
  if (existsSync(target) && existsSync(stampFile) && readFileSync(stampFile, "utf8") === stamp) {
    return false;
  }
  const { outputFiles, metafile } = await build({
    metafile: true,
    absWorkingDir: root,
    entryPoints: [
      { in: "src/main.tsx", out: "dashboard" },
      { in: "src/results/main.tsx", out: "results" },
    ],
    outdir: target,
    bundle: true,
    minify: true,
    conditions: ["@acme/source"],
    target: ["chrome109", "firefox115", "safari16"],
    write: false,
    logLevel: "warning",
  });
  mkdirSync(target, { recursive: true });
  const made = Object.fromEntries(outputFiles.map(({ path, text }) => [basename(path), text]));
  const html = readFileSync(join(root, "src/index.html"), "utf8");
  const files = {
    "index.html": html,
    "dashboard.js": made["dashboard.js"],
    "dashboard.css": made["dashboard.css"],
    "recording.html": singleFile(html, made, { entry: "dashboard", dataId: "recording" }),
    // Its charts bring style elements of their own.
    "results.html": singleFile(html, made, { entry: "results", dataId: "results", anyStyle: true }),
  };
  for (const [name, text] of Object.entries(files)) replace(join(target, name), text);
  replace(join(target, "third-party.txt"), noticesOf(root, Object.keys(metafile.inputs)));
  writeFileSync(stampFile, stamp);
  return true;
}

/** A page with its script and styles inside, which may load nothing. `fillPageTemplate` adds its title and data. */
function singleFile(html, made, { entry, dataId, anyStyle = false }) {
  // The bundler leaves neither of these outside of strings.
  const script = made[`${entry}.js`]
    .replace(/<\/(?=script)/gi, "<\\/")
    .replaceAll("<!--", "\\x3c!--");
  const style = made[`${entry}.css`].replace(/<\/(?=style)/gi, "<\\/");
  const hashOf = (text) => `sha256-${createHash("sha256").update(text).digest("base64")}`;
  const policy =
    `default-src 'none'; script-src '${hashOf(script)}'; ` +
    `style-src '${anyStyle ? "unsafe-inline" : hashOf(style)}'; ` +
    "img-src data:; base-uri 'none'; form-action 'none'";
  const head = [
    `<meta name="generator" content="acme ${dataId}">`,
    `<meta http-equiv="content-security-policy" content="${policy}">`,
  ];
  const [before, after] = html
    .replace(/<meta charset[^>]*>/, (charset) => [charset, ...head].join("\n    "))
    .replace(/<title>[^<]*/, "<title>")
    .replace(/<link rel="stylesheet"[^>]*>/, () => `<style>${style}</style>`)
    .split(/<script[^>]*><\/script>/);
  const data = `<script type="application/json" id="${dataId}"></script>`;
  return `${before}${data}\n    <script type="module">${script}</script>${after}`;
}

/** Entries that others import, as [name of the bundle, source]. */
function libraryEntries({ exports }) {
  return Object.values(exports).flatMap(({ "@acme/source": source, default: built }) =>
    source === undefined ? [] : [[basename(built, ".js"), source]],
  );
}

/** A core by itself is for simulators; that a library has a copy too breaks nothing in plain data. */
const isCore = ([name]) => name.endsWith("core");

const named = (sources) => sources.map((source) => [basename(source, ".ts"), source]);

const thirdParties = ({ dependencies }) =>
  Object.keys(dependencies ?? {}).filter((each) => !each.startsWith("@acme/"));

async function bundle({
  root,
  target,
  entries,
  inside,
  external,
  isWhole = false,
  isProgram = isWhole,
}) {
  const libraries = new Map();
  const { outputFiles, metafile } = await build({
    metafile: true,
    absWorkingDir: root,
    entryPoints: Object.fromEntries(entries),
    outdir: target,
    bundle: true,
    // A package exists once per process: everything of others stays outside, but for what nobody
    // else in the process uses.
    ...(inside.length === 0 && !isWhole
      ? { packages: "external" }
      : { external: external.flatMap((each) => [each, `${each}/*`]) }),
    plugins: [redirected(libraries), ...(inside.length === 0 ? [] : [required(inside)])],
    ...(isWhole ? asCommonJs : { splitting: true, chunkNames: "part-[hash]", format: "esm" }),
    ...(inside.length === 0 || isWhole ? {} : { banner: { js: requireBanner } }),
    ...(isProgram ? compact : {}),
    // The bundles of our packages that go inside may not have been made yet.
    conditions: ["@acme/source"],
    platform: "node",
    target: "node20.19",
    sourcemap: "linked",
    sourcesContent: false,
    write: false,
    logLevel: "warning",
  });
  const files = outputFiles.map(({ path, text }) => [basename(path), withClassNames(text)]);
  const notices = noticesOf(root, Object.keys(metafile.inputs));
  if (notices !== "") files.push([`${entries[0][0]}.third-party.txt`, notices]);
  for (const [library, owner] of libraries) {
    const program = {
      root: owner,
      target,
      entries: [[converted[library], library]],
      isWhole: true,
    };
    files.push(...(await bundle({ ...program, inside: [], external: [] })));
  }
  return files;
}

/** Licenses of what is carried inside, as each of them demands. */
function noticesOf(root, inputs) {
  const folders = inputs.flatMap(
    (file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)?.[0] ?? [],
  );
  const texts = [...new Set(folders)].sort().map((folder) => {
    const license = readdirSync(join(root, folder)).find((file) => /^licen[cs]e/i.test(file));
    if (license === undefined) throw new Error(`${folder} has no license that could go with it`);
    const name = folder.slice(folder.lastIndexOf("node_modules/") + "node_modules/".length);
    return `${name}\n\n${readFileSync(join(root, folder, license), "utf8").trim()}\n`;
  });
  return texts.join(`\n${"-".repeat(80)}\n\n`);
}

/**
 * Every character is read at each start and stays in memory, comments too. Names stay, for stack traces.
 * Not for libraries: node shows users the line that threw.
 */
const compact = { minifyWhitespace: true, lineLimit: 100 };

const asCommonJs = {
  format: "cjs",
  outExtension: { ".js": ".cjs" },
  define: { "import.meta.url": "moduleUrl" },
  banner: { js: 'const moduleUrl = require("node:url").pathToFileURL(__filename).href;' },
};

/** CommonJS inside an ES module still asks for node's own modules. */
const requireBanner =
  'import { createRequire as requireOf } from "node:module"; const require = requireOf(import.meta.url);';

/** Modules that load something late by a `require` of their own: esbuild has to see it. */
function required(inside) {
  const late = new RegExp(`\\brequire\\("(${inside.join("|")})"\\)`);
  return {
    name: "required",
    setup({ onLoad }) {
      onLoad({ filter: /[\\/]src[\\/].*\.ts$/ }, ({ path }) => {
        const text = readFileSync(path, "utf8");
        if (!late.test(text)) return undefined;
        const contents = text.replace("const require = createRequire(import.meta.url);", "");
        return { contents, loader: "ts" };
      });
    },
  };
}

/** Makes modules require the converted libraries, and notes each in `libraries` with the package that has it. */
function redirected(libraries) {
  return {
    name: "redirected",
    setup({ onLoad }) {
      onLoad({ filter: /[\\/]src[\\/].*\.ts$/ }, ({ path }) => {
        const text = readFileSync(path, "utf8");
        const library = Object.keys(converted).find((each) => text.includes(`require("${each}")`));
        if (library === undefined) return undefined;
        libraries.set(library, path.slice(0, path.lastIndexOf("/src/")));
        const contents = text.replace(
          `require("${library}")`,
          `require("./${converted[library]}.cjs")`,
        );
        return { contents, loader: "ts" };
      });
    },
  };
}

/** `class X` has become `var X = class _X`, whose name users would read in errors and inspection. */
function withClassNames(text) {
  const renamed = [...text.matchAll(/= ?class _(\w+)/g)].map(([, name]) => name);
  return renamed.reduce(
    (all, name) => all.replaceAll(new RegExp(`\\b_${name}\\b`, "g"), name),
    text,
  );
}

/** Never half a file under its name: programs may be starting. */
function replace(file, contents) {
  if (existsSync(file) && readFileSync(file, "utf8") === contents) return;
  const part = `${file}.${process.pid}`;
  writeFileSync(part, contents);
  renameSync(part, file);
}

const allRoots = () => packageNames().map((name) => join(packages, name));

/** What a bundle is made of: another stamp, another bundle. */
function stampOf(roots) {
  const sources = roots.flatMap((root) =>
    readdirSync(join(root, "src"), { recursive: true, encoding: "utf8" })
      .filter(
        (file) =>
          /\.(?:tsx?|css|html)$/.test(file) && !/\.test\.ts$|(?:^|[\\/])fixtures[\\/]/.test(file),
      )
      .map((file) => join(root, "src", file)),
  );
  const manifests = roots.map((root) => join(root, "package.json"));
  const scripts = ["bundle.mjs", "join-modules.mjs"].map((name) => join(import.meta.dirname, name));
  const hash = createHash("sha256").update(version);
  for (const file of [...scripts, ...manifests, ...sources.sort()]) {
    const { mtimeMs, size } = statSync(file);
    hash.update(`${file} ${mtimeMs} ${size}\n`);
  }
  return hash.digest("hex");
}
