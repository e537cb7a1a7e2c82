// Earlier releases of acme recorded less about what a result depends on, such as software and settings. For their runs,
// `adoptEarlierResults` fills the gaps with the state that this release first finds. Upgrading acme therefore neither
// stops a run nor recomputes any result. `withEarlierResults` presents such results to the plan in its own terms.

import type { Evidence, ResultInfo, ValueDependency } from "@acme/changes";
import {
  absentFile,
  countsUnder,
  isAbsent,
  isFileDependency,
  type ObservedLine,
  type Output,
  snapshotOf,
  stampOf,
  wholeRun,
} from "@acme/changes";
import type { FileRecord } from "../dependencies/file-record.js";
import type { StoredRun } from "../run-file.js";
import { lastEarlierRevision } from "./schemas.js";

/** How this process sees the software and variables that calls depend on. */
interface PresentState {
  softwareVersion(path: string): string;
  variableState(name: string): string;
  isSecret(name: string): boolean;
  /** Reads the hashes of the variables that `acme sbatch` has stored with its script. */
  readScriptVariables(): Promise<Readonly<Record<string, string>> | undefined>;
}

interface EarlierRun {
  readonly storedRun: StoredRun;
  readonly record: FileRecord;
  readonly results: ReadonlyMap<number, ResultInfo>;
}

/** A new run has no revision of any release. */
const lastRevisionOf = ({ run }: StoredRun): number =>
  run.code.length === 0 ? -1 : lastEarlierRevision(run);

interface EarlierFacts {
  /** The revisions in which not all calls were observed. */
  readonly earlierGaps: ReadonlySet<number>;
  /** Lists the files that any call names. */
  namedFiles(): Iterable<string>;
}

/**
 * Those releases observed at most the files that calls read. All their revisions share the record that
 * `adoptEarlierResults` has made. Its snapshot is from after the calls, so it stands only for what the other records
 * lack: files that no call is known to use, and of those only new ones if the reads were observed.
 */
export function withEarlierResults(
  { storedRun, record }: EarlierRun,
  evidence: Evidence,
  { earlierGaps, namedFiles }: EarlierFacts,
): Pick<Evidence, "revisionOf" | "coverageOf" | "isUnrelated"> {
  const last = lastRevisionOf(storedRun);
  const observedSinceMs = record.watched?.observedSinceMs ?? Infinity;
  let named: ReadonlySet<string> | undefined;
  return {
    revisionOf: (revision) => evidence.revisionOf(Math.max(revision, last)),
    coverageOf(result) {
      if (result.revision > last) return evidence.coverageOf(result);
      const isObserved = !earlierGaps.has(result.revision) && result.endedMs >= observedSinceMs;
      return isObserved ? "reads" : "none";
    },
    isUnrelated(entry, revision, coverage) {
      if (revision > last) return false;
      const [kind, path] = entry;
      named ??= new Set(namedFiles());
      if (kind !== "nearby" || named.has(path) || evidence.observations.opened.has(path))
        return true;
      return coverage === "reads" && isFileDependency(entry) && !isAbsent(entry[2]);
    },
  };
}

/**
 * Completes the record, unless that has been done.
 *
 * @returns the observations to add once a plan is accepted
 */
export async function adoptEarlierResults(
  run: EarlierRun,
  evidence: Evidence,
  present: PresentState,
): Promise<ObservedLine[]> {
  const { observations, cwd } = evidence;
  const revision = lastRevisionOf(run.storedRun);
  if (revision < 0) return [];
  if (!run.record.revisions.has(revision)) await addRecord(run, evidence, present);
  // The line could not replace what a later revision has written, and so would be added again at each plan.
  const outputs = [...observations.outputs].flatMap(([path, { stamp, last }]): Output[] =>
    stamp === undefined && last.revision <= revision
      ? [[path, "made", stampOf(path) ?? absentFile]]
      : [],
  );
  return outputs.length === 0
    ? []
    : [{ state: "failed", i: wholeRun, revision, cwd, t: Date.now(), outputs }];
}

async function addRecord(
  run: EarlierRun,
  evidence: Evidence,
  present: PresentState,
): Promise<void> {
  const { storedRun, record, results } = run;
  const { observations } = evidence;
  const revision = lastRevisionOf(storedRun);
  const software = [...observations.common.values()]
    .flat()
    .flatMap(([kind, path]): ValueDependency[] =>
      kind === "software" ? [[kind, path, present.softwareVersion(path)]] : [],
    );
  const adopted = evidence.settings.filter(([kind]) => kind !== "streams" && kind !== "entries");
  const settings = new Map(
    [...adopted, ...software, ...(await scriptVariables(present))].map((entry) => [
      entry[1],
      entry,
    ]),
  );
  const snapshot = results.size === 0 ? undefined : snapshotOf(evidence.listing());
  record.revisions.set(revision, { revision, settings: [...settings.values()], snapshot });
  acceptOlderCode(run, revision);
}

/** `acme sbatch` stored its variables with the script. It did not tell an empty one from one that is not set. */
async function scriptVariables(present: PresentState): Promise<ValueDependency[]> {
  const { isSecret, variableState, readScriptVariables } = present;
  return Object.entries((await readScriptVariables()) ?? {}).map(([name, hash]) => {
    const isAsToday = isSecret(name) || (hash === "" && process.env[name] === "");
    return ["variable", name, isAsToday ? variableState(name) : hash];
  });
}

/** Results of older code were valid because the user had accepted the newer code, unless a doubt is noted. */
function acceptOlderCode({ storedRun, record, results }: EarlierRun, revision: number): void {
  const { sha256 = "", doubt } = storedRun.run.code.at(-1) ?? {};
  const lastPlan = { revision, pending: new Set(storedRun.calls.pending) };
  const calls = [...results].flatMap(([id, result]) =>
    result.codeHash !== sha256 && countsUnder(lastPlan, id, result.revision) ? id : [],
  );
  if (doubt !== undefined || calls.length === 0) return;
  record.acceptances = [
    ...record.acceptances,
    { revision, calls, states: [["version", "", sha256]], untilUpdate: true },
  ];
}
