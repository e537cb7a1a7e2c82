// Up to 0.6.0, acme excused more by name: variables such as `HIGH_PASS`, images near an unobserved call, and the files
// of a function that returns a value. `adoptUnrecorded` completes the records of such revisions with the state that
// this release first finds. Upgrading acme therefore neither stops a run nor recomputes any result.

import { hash } from "node:crypto";
import type { Evidence, ObservedLine } from "@acme/changes";
import {
  credentialState,
  type Dependency,
  expandGlob,
  hiddenSettings,
  isFigure,
  isIncidental,
  isLog,
  keyOf,
  knownFolders,
  nameOf,
  type RevisionRecord,
  type Snapshot,
  snapshotOf,
  stampOf,
  type ValueDependency,
} from "@acme/changes";
import type { FileRecord } from "../dependencies/file-record.js";

/** The `rules` of a revision that lacks nothing. */
export const currentRules = 1;

/** The variables that were taken for the job's or the login's by a part of their name. */
const formerlyForeign = new RegExp(
  "^_*(?:ACME|PBS|SGE|LSB|OAR|PMI|SSH|XDG|LC|CONDA|MAMBA|MODULES|CUDA|DBUS|TMUX|TERM|JPY|npm|BASH|CE)_|" +
    "^VIRTUAL_ENV|_NUM_THREADS$|^JOB_ID$",
);

/**
 * @param searchedText - the code in which those releases have looked for variables
 * @returns the observations to add once a plan is accepted
 */
export function adoptUnrecorded(
  { record }: { readonly record: FileRecord },
  evidence: Evidence,
  searchedText: () => string,
): ObservedLine[] {
  const older = [...record.revisions.values()].filter(({ rules }) => rules === undefined);
  const hiddenMatches = older.length === 0 ? [] : globsOfHidden(evidence);
  const text = older.length === 0 ? "" : searchedText();
  for (const one of older) {
    const { revision, settings, snapshot } = one;
    const states = [...statesOfFormerCredentials(one, evidence), ...hiddenMatches];
    if (states.length > 0) record.acceptances = [...record.acceptances, { revision, states }];
    record.revisions.set(revision, {
      ...one,
      rules: currentRules,
      settings: [...settings, ...missingSettings(one, evidence, text)],
      snapshot: snapshot && completed(snapshot, evidence, record.watched?.startedMs),
    });
  }
  const last = Math.max(-1, ...older.map(({ revision }) => revision));
  return last < 0 ? [] : outputLines(last, evidence);
}

function missingSettings(
  { settings }: RevisionRecord,
  evidence: Evidence,
  searchedText: string,
): ValueDependency[] {
  const known = new Set(settings.map(keyOf));
  const isOnlyInHelper = (name: string) =>
    evidence.helpers.size > 0 && !name.startsWith("BASH_FUNC_") && !searchedText.includes(name);
  const wasExcused = ([kind, name]: ValueDependency) =>
    /^(?:pointer|context|image)$/.test(kind) ||
    (kind === "variable" && (formerlyForeign.test(name) || isOnlyInHelper(name)));
  return evidence.settings.filter((entry) => wasExcused(entry) && !known.has(keyOf(entry)));
}

/** What is stored of a variable has changed for those that are, or may be, credentials. */
function statesOfFormerCredentials(
  { revision, settings }: RevisionRecord,
  { observations, today }: Evidence,
): Dependency[] {
  const entries = [...settings, ...(observations.common.get(revision) ?? [])];
  return entries.flatMap(([kind, name, state]): Dependency[] => {
    const now = kind === "variable" && state !== "" ? today.value(kind, name) : "";
    const wasPublic = state === hash("sha256", process.env[name] ?? "").slice(0, 16);
    const isOtherForm = now !== state && (wasPublic || [now, state].includes(credentialState));
    return now && isOtherForm ? [["variable", name, now]] : [];
  });
}

/** Patterns never matched a hidden file. */
function globsOfHidden({ observations, today }: Evidence): Dependency[] {
  const patterns = new Set<string>();
  for (const [kind, name, state] of observations.entries())
    if (kind === "glob" && state.length === 0 && name.includes("/.")) patterns.add(name);
  return Array.from(patterns, (pattern) => ["glob", pattern, expandGlob(pattern, today.names)]);
}

/** Adds the files that it left out. Those that the last calls may have written can be written again without a doubt. */
function completed(snapshot: Snapshot, evidence: Evidence, startedMs = Infinity): Snapshot {
  const { files, changed = [] } = snapshot;
  if (files === undefined || files.length === 0) return snapshot;
  const known = new Set(files.map(([path]) => path));
  const wasExcused = (path: string) =>
    isIncidental(path) ||
    hiddenSettings.test(nameOf(path)) ||
    /\/logs?\/|\/(?:notes?|todo|changelog|licen[cs]e)[._ -][^/]*$|[._-]logs?(?:\.txt)?$/i.test(
      path,
    );
  const added = (snapshotOf(evidence.listing()).files ?? []).filter(
    ([path, { ctimeMs = 0 }]) =>
      !known.has(path) &&
      !evidence.observations.outputs.has(path) &&
      (wasExcused(path) || (ctimeMs <= evidence.activeUntilMs && !snapshot.isOpen)),
  );
  const paths = added.flatMap(([path, { mtimeMs }]) =>
    startedMs <= mtimeMs && mtimeMs <= evidence.activeUntilMs ? path : [],
  );
  return { ...snapshot, files: [...files, ...added], changed: [...changed, ...paths] };
}

/** Makes the files that calls have left, and that are still there, dependencies of those calls. */
function outputLines(lastRevision: number, { observations, cwd }: Evidence): ObservedLine[] {
  const attempts = [...observations.attempts.values()].flat();
  return attempts.flatMap(({ id, revision, hasSucceeded, endedMs, used, outputs }) => {
    if (!hasSucceeded || revision > lastRevision || outputs.length === 0) return [];
    const known = new Set(used.map(([, path]) => path));
    const entries = outputs.flatMap(([path, how]): Dependency[] => {
      const isAside = isLog(path) || isFigure(path) || knownFolders.lockFile.test(path);
      const isLast = observations.outputs.get(path)?.last.revision === revision;
      const counts = how === "made" && isLast && !isAside && !known.has(path);
      const stamp = counts && path.startsWith(`${cwd}/`) ? stampOf(path) : undefined;
      return stamp === undefined ? [] : [["output", path, stamp]];
    });
    return entries.length === 0
      ? []
      : [{ state: "succeeded", i: id, revision, cwd, t: endedMs, used: entries } as const];
  });
}
