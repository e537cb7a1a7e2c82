// The one build: compiles every package, or those that are named with what they need, then makes the
// bundles that programs and users load.
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { bundlePackages } from "./bundle.mjs";

// Not the one in node_modules/.bin, which is a shell script.
const tsc = fileURLToPath(new URL("../node_modules/typescript/bin/tsc", import.meta.url));
const packages = fileURLToPath(new URL("../packages", import.meta.url));

const words = [tsc, "-b", ...process.argv.slice(2)];
const { status, signal, error } = spawnSync(process.execPath, words, { stdio: "inherit" });
if (status === null) throw new Error(`tsc failed: ${error?.message ?? signal}`, { cause: error });
if (status === 0) {
  for (const name of readdirSync(packages)) declareForCommonJs(join(packages, name));
  await bundlePackages();
} else process.exitCode = status;

/**
 * Node's `require` loads ES modules, but TypeScript's `node16` does not know it: CommonJS projects get
 * declarations of their own kind, which say that they are the others.
 */
function declareForCommonJs(folder) {
  const manifest = join(folder, "package.json");
  // What another branch left behind is no package.
  if (!existsSync(manifest)) return;
  for (const { require: entry, types } of Object.values(
    JSON.parse(readFileSync(manifest, "utf8")).exports,
  )) {
    if (entry === undefined || !existsSync(join(folder, types))) continue;
    const text = `// @ts-ignore\nexport * from "./${basename(types, ".d.ts")}.js";\n`;
    writeFileSync(join(folder, entry.types), text);
  }
}
