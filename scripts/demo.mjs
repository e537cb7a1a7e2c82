// The demo from an empty clone: makes nothing but what it runs, and says at once what it is doing.
import { spawn } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";

const example = join(import.meta.dirname, "../examples/connectome");
const started = performance.now();

console.log("Building acme, for some seconds ...");
const [{ build }, { bundlePackages }] = await Promise.all([
  import("esbuild"),
  import("./bundle.mjs"),
]);
await Promise.all([bundlePackages(), compile()]);
console.log(`... done in ${((performance.now() - started) / 1000).toFixed(1)} s`);

const program = [join(example, "dist/main.js"), ...process.argv.slice(2)];
spawn(process.execPath, program, { stdio: "inherit" }).on("exit", (code) => {
  process.exitCode = code ?? 1;
});
// Ctrl-C is for the program, which says what it keeps.
process.on("SIGINT", () => {});

/** Types are checked by the build; this takes a tenth of its time. */
function compile() {
  const sources = readdirSync(join(example, "src")).filter((name) => /(?<!\.test)\.ts$/.test(name));
  return build({
    entryPoints: sources.map((name) => join(example, "src", name)),
    outdir: join(example, "dist"),
    format: "esm",
    platform: "node",
    target: "node20.19",
    sourcemap: "linked",
  });
}
