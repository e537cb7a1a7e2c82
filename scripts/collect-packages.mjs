// collect-packages.mjs FOLDER: bundles acme and copies it, with the packages that it needs, into a
// node_modules folder for the Python wheel. Native add-ons are copied for this machine's platform only.
// They are optional and fail to load elsewhere, so the wheel still runs on all platforms.
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, readFileSync, realpathSync } from "node:fs";
import { delimiter, dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("..", import.meta.url));
const target = resolve(process.argv[2]);
const unused = /(?:^|\/)(?:node_modules|tests?|docs|examples|benchmarks?|browser|\.[^/]+)$/;
const notLoaded = /\.(?:map|[cm]?ts|pyc)$/;
/** Folder of each package that was copied, by name. */
const copied = new Map();

if (!isInstalled()) install();
// Only now: it imports esbuild.
const { bundlePackages } = await import("./bundle.mjs");
await bundlePackages();
copyPackage(join(root, "packages/acme"));
cpSync(join(root, "LICENSE"), join(target, "@acme/acme/LICENSE"));

function install() {
  // This Node need not be on the PATH, where npx and pnpm look for it.
  const PATH = [dirname(process.execPath), process.env.PATH].join(delimiter);
  const options = { cwd: root, stdio: "inherit", env: { ...process.env, PATH } };
  // Prefer npm's own script. `bin/npx` is a link to it, which breaks if an installer makes it a copy.
  const script = join(dirname(process.execPath), "../lib/node_modules/npm/bin/npx-cli.js");
  const [npx, ...args] = existsSync(script) ? [process.execPath, script] : ["npx"];
  try {
    execFileSync(npx, [...args, "-y", "pnpm@10", "install", "--frozen-lockfile"], options);
  } catch (error) {
    if (error.code !== "ENOENT") throw error;
    console.error(
      `Building acme needs npm, but there is no npx next to ${process.execPath} or on the PATH. ` +
        "Use a Node that includes npm, such as conda-forge's nodejs, or install a built wheel.",
    );
    process.exit(1);
  }
}

/** pnpm keeps a copy of the lock file that it has installed. */
function isInstalled() {
  const installed = join(root, "node_modules/.pnpm/lock.yaml");
  const wanted = readFileSync(join(root, "pnpm-lock.yaml"));
  return existsSync(installed) && readFileSync(installed).equals(wanted);
}

function copyPackage(folder, parent) {
  const manifest = JSON.parse(readFileSync(join(folder, "package.json")));
  const { name, files, dependencies = {}, optionalDependencies = {} } = manifest;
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
  for (const each of Object.keys({ ...dependencies, ...optionalDependencies })) {
    const found = findPackage(each, folder);
    if (found !== undefined) copyPackage(found, destination);
    else if (!(each in optionalDependencies)) {
      throw new Error(`${each} is not installed: run pnpm install`);
    }
  }
}

/** As Node looks for it; `require.resolve` refuses packages that do not export their manifest. */
function findPackage(name, from) {
  const folder = join(from, "node_modules", name);
  if (existsSync(folder)) return realpathSync(folder);
  return dirname(from) === from ? undefined : findPackage(name, dirname(from));
}
