// Fills dist/node_modules, of which an installation from this repository's URL consists: our packages
// as they would be published, with all that they need. npm and pnpm run it in their own clone when they
// pack that (`prepare`, `prepack`); an installation of the workspace itself is none of its business.
import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

const root = dirname(import.meta.dirname);
const dist = join(root, "dist");
const tarballs = join(dist, "tarballs");

const { npm_lifecycle_event: event, npm_package_resolved: packedFolder } = process.env;
if (event !== "prepare" || packedFolder !== undefined) makePackage();

function makePackage() {
  rmSync(dist, { recursive: true, force: true });
  mkdirSync(tarballs, { recursive: true });
  const pnpm = ["npx", "-y", "pnpm@10"];
  run([...pnpm, "install", "--frozen-lockfile"], root);
  // An installation needs the declarations, but has no use for a check of the types.
  run([process.execPath, "scripts/build.mjs", "packages/acme", "--noCheck"], root);
  run([...pnpm, "-r", "pack", "--pack-destination", tarballs], root);
  writeFileSync(join(dist, "package.json"), '{ "private": true }\n');
  const packages = readdirSync(tarballs).map((name) => join(tarballs, name));
  const quiet = ["--omit=dev", "--ignore-scripts", "--no-audit", "--no-fund"];
  run(["npm", "install", ...quiet, ...packages], dist);
  rmSync(tarballs, { recursive: true });
  // `exports` may not lead into a node_modules.
  const all = (name) => `export * from "./node_modules/@acme/acme/dist/${name}";\n`;
  writeFileSync(join(dist, "index.js"), all("bundle/index.js"));
  writeFileSync(join(dist, "index.outside.js"), all("bundle/outside.js"));
  const outside = 'require("./node_modules/@acme/acme/dist/bundle/outside.cjs")';
  writeFileSync(join(dist, "index.cjs"), `module.exports = ${outside};\n`);
  writeFileSync(join(dist, "index.d.ts"), all("index.js"));
  writeFileSync(join(dist, "index.d.cts"), `// @ts-ignore\n${all("index.js")}`);
}

/** What the installation around this was asked for (`--force`, `--global`, …) is not meant for ours. */
function run([command, ...words], cwd) {
  const kept = /^npm_config_(?:.*registry|cache|userconfig|.*proxy|ca|cafile|strict_ssl)$/i;
  const env = Object.entries(process.env).filter(
    ([name]) => !/^npm_/i.test(name) || kept.test(name),
  );
  const options = { cwd, env: Object.fromEntries(env), stdio: "inherit" };
  // On Windows npm and npx are .cmd files, which only a shell starts. Paths there contain no quotes.
  const needsShell = process.platform === "win32" && command !== process.execPath;
  const line = [command, ...words.map((word) => `"${word}"`)].join(" ");
  const { status, signal, error } = needsShell
    ? spawnSync(line, { ...options, shell: true })
    : spawnSync(command, words, options);
  if (status === 0) return;
  const why = error?.message ?? signal ?? `exit code ${status}`;
  throw new Error(`${line} failed in ${cwd}: ${why}`, { cause: error });
}
