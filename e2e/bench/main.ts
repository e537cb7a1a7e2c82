// The command of the benchmark: main.js [workload…] [--quick] [--reps N] [--scheme tcp|tls]
// [--newest python]. Runs, prints, and leaves a record and a page, a quick run only prints.
import { execFileSync } from "node:child_process";
import { type Incumbent, install } from "./incumbent.js";
import { parseOptions } from "./options.js";
import { writePage } from "./page.js";
import { atExit } from "./process.js";
import { versionsOf, writeRecord } from "./record.js";
import { type Result, runWorkload } from "./run-workload.js";
import { makeSite } from "./site.js";
import { notesOf, plainTable, rowsOf } from "./table.js";
import type { SystemName } from "./workload.js";
import { workloads } from "./workloads/index.js";

const say = (text: string) => void process.stdout.write(`${text}\n`);

/** Some are not made for all systems. */
function tryToInstall(
  packages: readonly [string, ...string[]],
  python?: string,
): Incumbent | undefined {
  try {
    return install(packages[0], packages, python);
  } catch (error) {
    say(`${packages[0]} cannot be installed, so that nothing is compared with it: ${error}`);
    return undefined;
  }
}

async function main(): Promise<void> {
  const options = parseOptions(process.argv.slice(2), workloads);
  const { quick, repetitions, python } = options;
  const date = new Date();
  const dask = install("dask", ["dask", "distributed", "cryptography"], python);
  const esiAcme = tryToInstall(["esi-acme", "dask"], python);
  const takesPart = (name: SystemName) =>
    options.workloads.some(({ systems }) => systems?.includes(name));
  const ray = takesPart("ray") ? tryToInstall(["ray"], python) : undefined;
  const hyperqueue = takesPart("hyperqueue") ? tryToInstall(["hyperqueue"], python) : undefined;
  const [site, removeSite] = makeSite({ dask, esiAcme, ray, hyperqueue });
  atExit(removeSite);
  // Compiled once, before anything is timed.
  execFileSync(dask.python, ["-c", "import distributed"]);
  say(JSON.stringify(versionsOf(site)));
  const name = python === undefined ? "bench" : "bench-newest";
  const results: Result[] = [];
  for (const workload of options.workloads) {
    for (const scheme of options.schemes) {
      if (workload.schemes?.includes(scheme) === false) continue;
      say(`\n${workload.name}: ${workload.measures} (${scheme}://)`);
      const result = await runWorkload(workload, scheme, { site, quick, repetitions });
      results.push(result);
      say(plainTable(rowsOf(workload, result)));
      for (const note of notesOf(result)) say(`note: ${note}`);
      if (result.failures.length > 0) process.exitCode = 1;
      if (!quick) writePage(name, writeRecord(name, [result], site, date), workloads);
    }
  }
  say(`\n${results.length} results in ${Math.round((Date.now() - date.getTime()) / 1000)} s`);
}

// Node reads these whenever it starts, which can take longer than all else; Python does not.
delete process.env.NODE_EXTRA_CA_CERTS;
// Python keeps what it compiled, as it does for users, instead of compiling it at each start.
delete process.env.PYTHONDONTWRITEBYTECODE;
await main();
