// Runs the tests: the quick ones, with `--long` the other set of test-sets.json, or those that
// arguments name (they go to vitest as they are).
import { spawn, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { basename, delimiter, dirname, join } from "node:path";

const root = dirname(import.meta.dirname);
const vitest = join(root, "node_modules/vitest/vitest.mjs");
const given = process.argv.slice(2);

/** Every node process would read these when it starts, for a tenth of a second; only npm needs them. */
const { NODE_EXTRA_CA_CERTS: registryCertificates, ...environment } = process.env;
if (registryCertificates) environment.ACME_REGISTRY_CA_CERTS = registryCertificates;
// Or each start of Python would compile pandas' and Dask's modules again.
delete environment.PYTHONDONTWRITEBYTECODE;

environment.PATH = withoutPythonShim(environment.PATH);

/** A shim such as pyenv's runs shell scripts for a fifth of a second before each start of Python. */
function withoutPythonShim(path = "") {
  const folders = path.split(delimiter);
  const at = folders.findIndex((folder) => existsSync(join(folder, "python3")));
  if (basename(folders[at] ?? "") !== "shims") return path;
  const program = "import os, sys; print(os.path.dirname(sys.executable), end='')";
  const { status, stdout } = spawnSync("python3", ["-c", program], { encoding: "utf8" });
  return status === 0 ? folders.toSpliced(at, 0, stdout).join(delimiter) : path;
}

/** Resolves with the exit code, and with what was printed if that is kept back. */
function run(args, { env = {}, keepsOutput = false } = {}) {
  const child = spawn(process.execPath, [vitest, "run", ...args], {
    cwd: root,
    env: { ...environment, ...env },
    stdio: keepsOutput ? ["ignore", "pipe", "pipe"] : "inherit",
  });
  const printed = [];
  child.stdout?.on("data", (chunk) => printed.push(chunk));
  child.stderr?.on("data", (chunk) => printed.push(chunk));
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (code) => resolve({ code: code ?? 1, printed: Buffer.concat(printed) }));
  });
}

const sets = JSON.parse(readFileSync(join(root, "scripts/test-sets.json"), "utf8"));

/** Above those that the farm chooses by itself, and the same for the same folder. */
function farmId() {
  const [byte] = createHash("sha256").update(root).digest();
  return 220 + (byte % 34);
}

/** @param beside - runs beside the projects, since it waits for SLURM most of the time */
async function runSet(name, { projects, beside }) {
  // Where it cannot, the tests that need them say so.
  const { error } = spawnSync(join(root, ".ci/tools"), [name], { stdio: "inherit" });
  if (error)
    console.error(`The programs that some tests need were not installed: ${error.message}`);
  const report = process.env.ACME_TEST_REPORT;
  const running = [run(projects.flatMap((project) => ["--project", project]))];
  const env = {
    ACME_FARM_ID: String(farmId()),
    ...(report && { ACME_TEST_REPORT: `${report}.${beside}` }),
  };
  if (beside) running.push(run(["--project", beside], { env, keepsOutput: true }));
  const ended = await Promise.all(running);
  for (const { printed } of ended) process.stdout.write(printed);
  return ended.find(({ code }) => code !== 0)?.code ?? 0;
}

if (!existsSync(vitest)) throw new Error(`${vitest} is missing: run npx -y pnpm@10 install`);
const [first = "--quick"] = given;
const set = Object.keys(sets).find((name) => first === `--${name}`);
process.exitCode = set === undefined ? (await run(given)).code : await runSet(set, sets[set]);
