// Runs one soak: main.js NAME [--minutes n] [--values n] [--only part]. It prints what it finds, and
// writes it to e2e/results/soak-NAME.json, which git ignores and `pnpm test:all` reads.
import { writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { Findings, findingsPath, type SoakOptions } from "./findings.js";
import { soaks } from "./soaks.js";

const { positionals, values: given } = parseArgs({
  allowPositionals: true,
  options: { minutes: { type: "string" }, values: { type: "string" }, only: { type: "string" } },
});
const options: SoakOptions = {
  minutes: given.minutes === undefined ? undefined : Number(given.minutes),
  values: given.values === undefined ? undefined : Number(given.values),
  only: given.only,
};
const [name = ""] = positionals;
const soak = await soaks.get(name)?.();
if (soak === undefined || positionals.length > 1) {
  process.stderr.write(`name one of the soaks: ${[...soaks.keys()].join(", ")}\n`);
  process.exit(2);
}

const findings = new Findings();
await findings.part(name, () => soak(findings, options));
writeFileSync(findingsPath(name), `${JSON.stringify(findings, null, 2)}\n`);
if (findings.failures.length > 0) process.exitCode = 1;
