// The file that benchmarks leave: figures with the commit, machine and versions they belong to.
// Results of workloads that were not run again stay as they were.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { loadavg } from "node:os";
import { isRealTime, machine, source } from "./circumstances.js";
import type { Result } from "./run-workload.js";
import type { Site } from "./site.js";

/** Runs on the newest Node and Python have a record of their own. */
export type RecordName = "bench" | "bench-newest";

export interface Entry extends Result {
  readonly commit: string;
  /** What ran was not just this commit. */
  readonly modified: boolean;
  readonly date: string;
  readonly machine: Readonly<Record<string, string | number>>;
  readonly versions: Readonly<Record<string, string>>;
  /** Nobody else could take a processor from the benchmark, however busy the machine was. */
  readonly realTime: boolean;
}

export interface BenchRecord {
  readonly entries: readonly Entry[];
}

function readRecord(path: URL): BenchRecord {
  if (!existsSync(path)) return { entries: [] };
  return JSON.parse(readFileSync(path, "utf8"));
}

/** Replaces the entries of the workloads that ran. */
export function writeRecord(
  name: RecordName,
  results: readonly Result[],
  site: Site,
  date: Date,
): BenchRecord {
  const path = new URL(`../../results/${name}.json`, import.meta.url);
  const facts = {
    ...source(),
    date: date.toISOString(),
    machine: machine(),
    versions: versionsOf(site),
    realTime: isRealTime(),
  };
  const fresh = results.map((result) => ({ ...result, ...facts, loadAverage: loadavg()[1] }));
  const isFresh = (entry: Entry) =>
    fresh.some(({ workload, scheme }) => workload === entry.workload && scheme === entry.scheme);
  const kept = readRecord(path).entries.filter((entry) => !isFresh(entry));
  const record = { entries: [...kept, ...fresh] };
  writeFileSync(path, `${JSON.stringify(record, null, 2)}\n`);
  return record;
}

export function versionsOf({ dask, esiAcme, ray, hyperqueue }: Site): Record<string, string> {
  const ofAcme = esiAcme?.versions ?? {};
  const renamed = Object.entries(ofAcme).map(([name, version]) => [
    name === "esi-acme" ? name : `${name} beside esi-acme`,
    version,
  ]);
  const others = { ...ray?.versions, ...hyperqueue?.versions };
  return { node: process.version, ...others, ...dask.versions, ...Object.fromEntries(renamed) };
}
