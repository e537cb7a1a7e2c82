// Runs the tests: those that are quick, with `--long` the others, or those that arguments name (they go
// to vitest as they are). Tests on SLURM wait for it most of the time, so they run beside the others.
import { spawn, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";

const root = dirname(import.meta.dirname);
const vitest = join(root, "node_modules/vitest/vitest.mjs");
const given = process.argv.slice(2);

/** Every node process would read these when it starts, for a tenth of a second; only npm needs them. */
const { NODE_EXTRA_CA_CERTS: registryCertificates, ...environment } = process.env;
if (registryCertificates) environment.ACME_REGISTRY_CA_CERTS = registryCertificates;
// Or each start of Python would compile pandas' and Dask's modules again.
delete environment.PYTHONDONTWRITEBYTECODE;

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

/**
 * Projects that run one after the other in one process, and that on SLURM beside them; before both, what
 * anything beside it would spoil.
 */
const sets = {
  quick: { onThisMachine: ["unit", "unit-fresh", "e2e"], onSlurm: "slurm" },
  long: {
    alone: ["measuring"],
    onThisMachine: ["unit-long", "e2e-long"],
    onSlurm: "slurm-long",
  },
};

/** Above those that the farm chooses by itself, and the same for the same folder. */
function farmId() {
  const [byte] = createHash("sha256").update(root).digest();
  return 220 + (byte % 34);
}

async function runSet({ alone = [], onThisMachine, onSlurm }) {
  // Where it cannot, the tests that need them say so.
  const { error } = spawnSync(join(root, ".ci/tools"), { stdio: "inherit" });
  if (error)
    console.error(`The programs that some tests need were not installed: ${error.message}`);
  const report = process.env.ACME_TEST_REPORT;
  const reportOf = (project) => report && { ACME_TEST_REPORT: `${report}.${project}` };
  const ended = [];
  for (const project of alone)
    ended.push(await run(["--project", project], { env: reportOf(project) }));
  const env = { ACME_FARM_ID: String(farmId()), ...reportOf(onSlurm) };
  const beside = run(["--project", onSlurm], { env, keepsOutput: true });
  const others = await run(onThisMachine.flatMap((project) => ["--project", project]));
  ended.push(await beside);
  for (const { printed } of ended) process.stdout.write(printed);
  return [others, ...ended].find(({ code }) => code !== 0)?.code ?? 0;
}

if (!existsSync(vitest)) throw new Error(`${vitest} is missing: run npx -y pnpm@10 install`);
if (given[0] === "--long") process.exitCode = await runSet(sets.long);
else process.exitCode = given.length > 0 ? (await run(given)).code : await runSet(sets.quick);
