// Stores why a command has stopped, so that `acme accept` or `acme redo` can answer for just these changes.

import type { CodeRecord } from "@acme/changes";
import { displayPath, isFileDependency, readSource } from "@acme/changes";
import { readStops, type Stop, storeSources, writeStops } from "@acme/runs";
import type { Comparison } from "./compare-run.js";
import { redoObstacle } from "./refusal.js";

/** Replaces an earlier stop that has no answer. A folder that cannot be written still gets its stop. */
export async function recordStop(compared: Comparison): Promise<void> {
  const { storedRun } = compared.facts;
  const earlier = readStops(storedRun).filter(({ answered }) => answered);
  const stop = await describeStop(compared);
  if (stop?.code) await storeTexts(compared, stop.code[1]).catch(() => undefined);
  await writeStops(storedRun, stop ? [...earlier, stop] : earlier).catch(() => undefined);
}

/** The next accepted plan deletes those that no answer has accepted. */
function storeTexts({ facts, configs }: Comparison, { modules }: CodeRecord): Promise<void> {
  const texts = modules.flatMap(([path]) => readSource(path) ?? []);
  return storeSources(facts.storedRun.paths, [...texts, ...configs.sources]);
}

/** Returns undefined for a stop that neither command can answer. */
async function describeStop({
  facts,
  record,
  code: { ofPlan },
  files: { survey },
}: Comparison): Promise<Stop | undefined> {
  const { map, plan, inputs, changedTables } = facts;
  const common = { cwd: map.cwd, redoObstacle: redoObstacle(facts) };
  if (changedTables.length > 0) {
    const tables = record.inputFiles
      .filter(([path]) => changedTables.includes(displayPath(path, map.cwd)))
      .map(([path]) => [path, survey.hashOf(path) ?? ""] as const);
    return { ...common, changes: [], acceptances: [], tables };
  }
  const changes = [plan.blockingCode, plan.blocking, plan.doubtful].flatMap((reasons) =>
    Array.from(reasons, ([change, calls]) => ({ change, calls })),
  );
  const identity = inputs?.differences.length ? inputs.identity : undefined;
  if (changes.length === 0 && identity === undefined) return undefined;
  // With hashes, the answer also holds if the program writes the same table again before its map.
  const paths = new Set(plan.questioned.flatMap(({ states }) => states.map(([, path]) => path)));
  await survey.hashRest((path) => paths.has(path));
  const acceptances = plan.questioned.map(({ calls, states }) => ({
    calls,
    states: states.map((one) =>
      isFileDependency(one)
        ? ([one[0], one[1], record.table.withHash(one[1], one[2])] as const)
        : one,
    ),
  }));
  const own = record.codes.get(ofPlan.version);
  const code = own && ([ofPlan.version, own] as const);
  return { ...common, changes, acceptances, code, inputs: identity };
}
