// collect-scheduler.mjs FOLDER: bundles the scheduler and copies it, with the packages that it needs, into
// a node_modules folder for the Python wheel. Optional packages are native code, and are left out so
// that one wheel fits all platforms.
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, readFileSync, realpathSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("..", import.meta.url));
const target = resolve(process.argv[2]);
const unused = /(?:^|\/)(?:node_modules|tests?|docs|examples|benchmarks?|browser|\.[^/]+)$/;
const notLoaded = /\.(?:map|[cm]?ts|pyc)$/;
/** Folder of each package that was copied, by name. */
const copied = new Map();

const [major, minor] = process.versions.node.split(".").map(Number);
if (major < 20 || (major === 20 && minor < 19)) {
  console.error(`Building acme's scheduler needs Node 20.19 or newer, not ${process.version}.`);
  process.exit(1);
}
if (!isInstalled()) {
  execFileSync("npx", ["-y", "pnpm@10", "install", "--frozen-lockfile"], {
    cwd: root,
    stdio: "inherit",
  });
}
// Only now: it imports esbuild.
const { bundlePackages } = await import("./bundle.mjs");
await bundlePackages();
copyPackage(join(root, "packages/scheduler"));
cpSync(join(root, "LICENSE"), join(target, "@acme/scheduler/LICENSE"));

/** pnpm keeps a copy of the lock file that it has installed. */
function isInstalled() {
  const installed = join(root, "node_modules/.pnpm/lock.yaml");
  const wanted = readFileSync(join(root, "pnpm-lock.yaml"));
  return existsSync(installed) && readFileSync(installed).equals(wanted);
}

function copyPackage(folder, parent) {
  const { name, files, dependencies = {} } = JSON.parse(readFileSync(join(folder, "package.json")));
  if (copied.get(name) === folder) return;
  // A second version of a package goes below the one that needs it.
  const destination = join(copied.has(name) ? join(parent, "node_modules") : target, name);
  if (!copied.has(name)) copied.set(name, folder);
  // Patterns in `files` of our packages name only declarations.
  const parts = name.startsWith("@acme/")
    ? ["package.json", ...files.filter((part) => !part.includes("*"))]
    : ["."];
  const filter = (path) => !unused.test(relative(folder, path)) && !notLoaded.test(path);
  for (const part of parts) {
    cpSync(join(folder, part), join(destination, part), { recursive: true, filter });
  }
  for (const each of Object.keys(dependencies)) copyPackage(findPackage(each, folder), destination);
}

/** As Node looks for it; `require.resolve` refuses packages that do not export their manifest. */
function findPackage(name, from) {
  const folder = join(from, "node_modules", name);
  if (existsSync(folder)) return realpathSync(folder);
  if (dirname(from) === from) throw new Error(`${name} is not installed: run pnpm install`);
  return findPackage(name, dirname(from));
}
