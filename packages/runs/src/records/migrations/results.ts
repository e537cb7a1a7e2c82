// Earlier releases of acme recorded less about what a result depends on, such as software and settings. For their runs,
// `adoptEarlierResults` fills the gaps with the state that this release first finds. Upgrading acme therefore neither
// stops a run nor recomputes any result.

import type { Evidence, ResultInfo, ValueDependency } from "@acme/changes";
import {
  absentFile,
  countsUnder,
  type ObservedLine,
  type Output,
  snapshotOf,
  stampOf,
  wholeRun,
} from "@acme/changes";
import type { FileRecord } from "../dependencies/file-record.js";
import type { StoredRun } from "../run-file.js";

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
  const { record, results } = run;
  const { earlierUntil: revision, observations, cwd } = evidence;
  if (revision < 0 || record.revisions.has(revision)) return [];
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
  const outputs = [...observations.outputs].flatMap(([path, { stamp }]): Output[] =>
    stamp === undefined ? [[path, "made", stampOf(path) ?? absentFile]] : [],
  );
  return outputs.length === 0
    ? []
    : [{ state: "failed", i: wholeRun, revision, cwd, t: Date.now(), outputs }];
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
