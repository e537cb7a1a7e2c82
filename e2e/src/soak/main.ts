// The command of the long tests: main.js [name…] [--minutes n] [--values n] [--only part] runs the
// soaks of these names, or all of them, prints what they find, and renews their sections of
// e2e/results/soaks.md. All figures go to a file beside it, which git ignores.
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { circumstances } from "../harness/circumstances.js";
import { renewSection, summaryPath } from "../harness/summary.js";
import { chaos } from "./chaos.js";
import { conformance } from "./conformance.js";
import { crossing } from "./crossing.js";
import { Findings, type Soak, type SoakOptions } from "./findings.js";
import { flood } from "./flood.js";
import { fuzz } from "./fuzz.js";
import { golden } from "./golden.js";
import { kill } from "./kill.js";
import { languages } from "./languages.js";
import { memory } from "./memory.js";
import { million } from "./million.js";
import { mixed } from "./mixed.js";
import { python } from "./python.js";
import { queues } from "./queues.js";
import { scale } from "./scale.js";
import { service } from "./service.js";
import { simulator } from "./simulator.js";
import { slurm } from "./slurm/slurm.js";
import { tests } from "./tests.js";

const soaks: ReadonlyMap<string, Soak> = new Map(
  Object.entries({
    memory,
    flood,
    kill,
    simulator,
    mixed,
    fuzz,
    scale,
    slurm,
    golden,
    languages,
    queues,
    chaos,
    million,
    python,
    crossing,
    conformance,
    service,
    tests,
  }),
);

const { positionals: names, values: given } = parseArgs({
  allowPositionals: true,
  options: { minutes: { type: "string" }, values: { type: "string" }, only: { type: "string" } },
});
const options: SoakOptions = {
  minutes: given.minutes === undefined ? undefined : Number(given.minutes),
  values: given.values === undefined ? undefined : Number(given.values),
  only: given.only,
};
const unknown = names.filter((name) => !soaks.has(name));
if (unknown.length > 0) {
  process.stderr.write(`no soak is called ${unknown}; there are ${[...soaks.keys()].join(", ")}\n`);
  process.exit(2);
}

const summary: string[] = [];
for (const [name, soak] of soaks) {
  if (names.length > 0 && !names.includes(name)) continue;
  const startedAt = new Date();
  process.stdout.write(`${name}\n`);
  const findings = new Findings();
  await findings.part("all", () => soak(findings, options));
  const seconds = Math.round((Date.now() - startedAt.getTime()) / 1_000);
  const { failures } = findings;
  if (failures.length > 0) process.exitCode = 1;
  const end = failures.length === 0 ? "passed" : `FAILED (${failures.length})`;
  const outcome = [`${end} in ${seconds} s`, ...failures.map((text) => `- ${text}`)].join("\n");
  summary.push(`${name}: ${outcome}`);
  // What ran only in part has nothing to say of the whole.
  if (options.only !== undefined) continue;
  renewSection(summaryPath("soaks"), name, [outcome, circumstances()]);
  const raw = join(dirname(summaryPath("soaks")), `soak-${name}.json`);
  writeFileSync(raw, `${JSON.stringify(findings, null, 2)}\n`);
}
process.stdout.write(`\n${summary.join("\n")}\n`);
