// A run's `FileRecord` stores which versions of files, code and settings its results were computed with.
// `recordPlan` updates it for a new plan: it adds the new versions and the changes that the user has accepted, and
// drops what no result needs any more.

import { hasSameContent, isListedAtStart } from "@acme/changes";
import { currentRules, type FileRecord, noFormerScripts } from "@acme/runs";
import { gapOfAllCalls } from "../../dependencies/observation.js";
import type { Comparison } from "../../rerun/compare-run.js";
import type { RunFiles } from "../../rerun/run-files.js";
import type { MapOnDisk } from "./plan-run.js";

/** Records the versions, settings and acceptances of a plan. */
export function recordPlan(map: MapOnDisk, compared: Comparison, revision: number): void {
  const { record, files, codeFiles, plan: planned, versions } = compared;
  const { survey, evidence } = files;
  const { searchPath } = files.settings;
  const { update, isRepeat, acceptNewCode, acceptChanges } = map.options.resume ?? {};
  const acceptVersion = (path: string) =>
    record.table.accept(path, evidence.today.file(path), revision);
  for (const path of planned.newVersions) acceptVersion(path);
  for (const path of codeFiles.scripts) {
    const [latest, now] = [record.table.latest(path), survey.present.get(path)];
    if (now !== undefined && !(latest && hasSameContent(latest, now))) acceptVersion(path);
  }
  const replacesOldCode = update && !isRepeat && !acceptNewCode;
  record.acceptances = [
    ...record.acceptances.filter(({ untilUpdate }) => !(untilUpdate && replacesOldCode)),
    ...planned.acceptances.map((one) => ({ ...one, revision })),
  ];
  const at = new Date().toISOString();
  record.accepted = [
    ...record.accepted,
    ...Array.from(planned.accepted, ([change, calls]) => ({ at, change, calls })),
  ];
  const { inputFiles = acceptChanges ? record.inputFiles.map(([path]) => path) : undefined } =
    map.options;
  if (inputFiles !== undefined || compared.calls.isRevised)
    record.inputFiles = (inputFiles ?? []).map((path) => [path, survey.hashOf(path) ?? ""]);
  const codes = new Set(codesInUse(compared).map(([, codeHash]) => codeHash));
  for (const codeHash of record.codes.keys())
    if (!codes.has(codeHash)) record.codes.delete(codeHash);
  if (versions.every(([one]) => one > record.formerScripts.until))
    record.formerScripts = noFormerScripts;
  const inUse = new Set(versions.map(([one]) => evidence.revisionOf(one)?.revision));
  for (const one of record.revisions.values()) {
    // The list of changed files tells the next snapshot which files the calls keep rewriting.
    const snapshot = one.snapshot && { files: [], changed: one.snapshot.changed };
    if (!inUse.has(one.revision)) record.revisions.set(one.revision, { ...one, snapshot });
  }
  if (planned.pending.length > 0 || map.inputs.isLazy)
    record.revisions.set(revision, {
      revision,
      settings: evidence.settings,
      searched:
        searchPath === undefined ? undefined : { path: searchPath, atMs: compared.lookedMs },
      gap: gapOfAllCalls(map),
      rules: currentRules,
    });
}

/** Records globs and folders again when the calls start: an earlier job may have filled them since the plan. */
export function recordListings(record: FileRecord, files: RunFiles, revision: number): void {
  const { today, observations } = files.evidence;
  for (const list of [...files.named.lists].filter(isListedAtStart)) {
    for (const path of [...list.files, list.listing as string]) {
      const [latest, now] = [record.table.latest(path), today.file(path)];
      if (observations.outputs.has(path) || (latest && hasSameContent(latest, now))) continue;
      record.table.accept(path, now, revision);
    }
  }
}

/**
 * Returns the code versions that a later plan may compare with its own: those behind results, output files and
 * accepted changes, and this plan's. Each is a pair of revision and code hash; this plan's has the placeholder -1.
 */
function codesInUse({ versions, code, record, files }: Comparison): Comparison["versions"] {
  const { observations, codeAt } = files.evidence;
  const writers = [...observations.outputs.values()].flatMap((one) => one.writers);
  const ofOutputs = new Set(writers.map(({ attempt }) => attempt.revision));
  const accepted = record.acceptances.flatMap(({ revision, states }) =>
    states.flatMap(([kind, , state]) => (kind === "version" ? [[revision, state] as const] : [])),
  );
  return [
    ...versions,
    ...accepted,
    ...Array.from(ofOutputs, (revision) => [revision, codeAt(revision) ?? ""] as const),
    [-1, code.ofPlan.version],
  ];
}

/** Returns the hashes of the stored texts of modules and configs that the code versions of `codesInUse` still need. */
export function textsToKeep(compared: Comparison): Set<string> {
  const { record, files } = compared;
  const modules = codesInUse(compared).flatMap(([revision, codeHash]) => [
    ...(record.codes.get(codeHash)?.modules ?? []),
    ...files.evidence.observations.modulesOf(revision),
  ]);
  const configs = [
    ...codesInUse(compared).flatMap(([revision]) => record.revisions.get(revision)?.settings ?? []),
    ...record.acceptances.flatMap(({ states }) => states),
  ].flatMap(([kind, , state]) => (kind === "entries" ? `${state}` : []));
  return new Set([...modules.map(([, sha256]) => sha256), ...configs]);
}
