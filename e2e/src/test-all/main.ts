// `pnpm test:all [prefix…] [--again] [--status]` runs the soak and the tests on external systems, and
// records each result at once in e2e/results. It leaves out what has passed on the same code, unless
// `--again` is given, so the same command continues after an interruption. `--status` runs nothing.
// `pnpm soak` and `pnpm test:systems` are this command with `--page`, which keeps to the entries of one page.
import { existsSync, readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { execa } from "execa";
import { endGrid } from "../batch-systems/grid.js";
import { machine, repository, versionList } from "../harness/circumstances.js";
import { summaryPath } from "../harness/summary.js";
import { endFarm } from "../slurm/farm.js";
import { changedSince, headCommit, treeOf } from "./checkout.js";
import { digester, judge, pending, type State, stateOf } from "./decisions.js";
import type { Entry, Observed } from "./entry.js";
import { countStates, type Result, readResults, writeResults } from "./pages.js";
import { soakEntries } from "./soaks.js";
import { systemEntries } from "./systems.js";

const remarkLength = 300;
const say = (text: string) => process.stdout.write(`${text}\n`);

const { positionals: prefixes, values: flags } = parseArgs({
  allowPositionals: true,
  options: { again: { type: "boolean" }, status: { type: "boolean" }, page: { type: "string" } },
});

const pages = new Map([
  [summaryPath("soaks"), await soakEntries()],
  [summaryPath("systems"), systemEntries()],
]);
const entries = [...pages.values()].flat();
const offered = [...pages].flatMap(([page, listed]) =>
  page.endsWith(`${flags.page ?? ""}.md`) ? listed : [],
);
/** Within a page, the first part of a name may be left out, as in `pnpm test:systems slurm`. */
const matches = ({ name }: Entry, prefix: string): boolean =>
  name.startsWith(prefix) ||
  (flags.page !== undefined && name.replace(/^\w+\//, "").startsWith(prefix));
const unknown = prefixes.filter((prefix) => !offered.some((entry) => matches(entry, prefix)));
if (unknown.length > 0) {
  process.stderr.write(`no entry begins with ${unknown.join(" or ")}; --status lists them all\n`);
  process.exit(2);
}
const chosen = offered.filter(
  (entry) => prefixes.length === 0 || prefixes.some((prefix) => matches(entry, prefix)),
);

const commit = headCommit();
const digestOf = digester(treeOf(commit), (path) =>
  existsSync(repository + path) ? readFileSync(repository + path, "utf8") : "",
);
const digests = new Map(entries.map((entry) => [entry, digestOf(entry.files)]));
// No recorded result applies to uncommitted code.
const isClean = isUnchanged();
const results = new Map(isClean ? [...pages.keys()].flatMap((page) => [...readResults(page)]) : []);
const state = (entry: Entry): State => stateOf(results.get(entry.name), digests.get(entry) ?? "");
let isRecording = isClean;

const interruption = new AbortController();
for (const name of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(name, () => interruption.abort());

record();
if (!flags.status) await runEntries(flags.again ? chosen : pending(chosen, state));
summarize();

function isUnchanged(): boolean {
  const changed = changedSince(commit);
  if (changed.length === 0) return true;
  say(`No results are recorded, since these differ from ${commit}: ${changed.join(", ")}`);
  return false;
}

function record(): void {
  // Once code has changed, the build may not be the commit's, even if the change is undone.
  isRecording &&= isUnchanged();
  if (!isRecording) return;
  for (const [page, listed] of pages) {
    writeResults(page, new Map(listed.map((entry) => [entry.name, state(entry)])), results);
  }
}

async function runEntries(due: readonly Entry[]): Promise<void> {
  if (due.length === 0) return;
  const { signal } = interruption;
  // Where it cannot install them, the tests that need the tools say so.
  await execa(`${repository}.ci/tools`, { stderr: "inherit", reject: false });
  await endClusters();
  for (const [at, entry] of due.entries()) {
    say(`== ${entry.name} (${at + 1} of ${due.length})`);
    const startedMs = Date.now();
    const observed = await entry.run(signal).catch((error) => ({ failures: [String(error)] }));
    if (!signal.aborted) {
      const result = resultOf(entry, observed, Date.now() - startedMs);
      say(`== ${entry.name}: ${result.outcome} in ${result.seconds} s`);
      results.set(entry.name, result);
      record();
    }
    await endClusters();
    if (signal.aborted) return;
  }
}

/** An entry that was killed leaves its cluster, with jobs and stopped nodes. */
async function endClusters(): Promise<void> {
  await endFarm();
  await endGrid();
}

function resultOf(entry: Entry, observed: Observed, tookMs: number): Result {
  const { outcome, remarks } = judge(observed.failures.map((text) => text.split("\n")[0] ?? ""));
  const lines = remarks.map((text) => `- ${text.slice(0, remarkLength)}`);
  if (observed.versions) lines.push(`- versions: ${versionList(observed.versions)}`);
  return {
    outcome,
    passedTests: String(observed.passedTests ?? ""),
    seconds: String(Math.round(tookMs / 1_000)),
    date: new Date().toISOString().slice(0, 10),
    commit,
    digest: digests.get(entry) ?? "",
    machine: machine(),
    remarks: lines.join("\n"),
  };
}

function summarize(): void {
  say("");
  for (const entry of chosen) {
    const now = state(entry);
    const isProblem = now === "failed" || now === "cannot run";
    if (isProblem || flags.status) say(`${entry.name}: ${now}`);
    if (isProblem) say(results.get(entry.name)?.remarks ?? "");
  }
  const { aborted } = interruption.signal;
  if (aborted) say("Interrupted. The same command continues.");
  const states = chosen.map(state);
  say(`${countStates(states)}${isRecording ? "" : "; not recorded, since the code has changed"}`);
  // As for a skipped test, a build server must be able to run everything.
  const isGood = (one: State) =>
    one === "passed" || (one === "cannot run" && process.env.CI !== "true");
  if (aborted) process.exitCode = 130;
  else if (!states.every(isGood)) process.exitCode = 1;
}
