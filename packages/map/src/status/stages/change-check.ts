// `ChangeCheck` says which results of a run are outdated or doubtful by the files and modules on disk. A result is
// also what the calls of earlier stages are whose files or results it has used. Nothing is written or stored.

import {
  type CallChange,
  computedUnder,
  type Dependency,
  displayPath,
  firstOf,
  inputsIn,
  listsIn,
  moreSevere,
  type Plan,
  resultReadsIn,
  taskIdAt,
  wholeRun,
  writerOf,
} from "@acme/changes";
import { activeReadListener, type CallState, RunState, type StoredRun } from "@acme/runs";
import { pluralize } from "@acme/runtime/text";
import { addTo, getOrInsert } from "@acme/runtime/values";
import { makeCallsFormatter } from "../../report/call-names.js";
import type { RunFiles } from "../../rerun/run-files.js";
import { compareStored } from "../../rerun/stored-comparison.js";
import { checkLimits } from "../../rerun/view-limits.js";
import { storedArrayIndices } from "../script-run.js";
import { observedBytes, runKey, StageFinder } from "./find-stages.js";
import { isOwnRun } from "./own-runs.js";
import { stageState } from "./stage-state.js";

/** How the results of a run compare with the files and modules on disk. */
export interface RunChanges {
  /**
   * Number of results for which a file, a module or an earlier stage has changed; null if the run was not checked, as
   * while it is in progress.
   */
  readonly outdated: number | null;
  /** Number of other results that may depend on something that has changed; null if `outdated` is. */
  readonly doubtful: number | null;
  /** What has changed for which calls, or why a run that has ended was not checked; usually empty. */
  readonly changes: readonly string[];
}

export const notChecked = (reason?: string): RunChanges => ({
  outdated: null,
  doubtful: null,
  changes: reason === undefined ? [] : [`the results were not checked for changes: ${reason}`],
});

interface Findings {
  /** By call number. */
  readonly changed: ReadonlyMap<number, CallChange>;
  /** The calls with a valid result, if others lack one. Their outputs are then the only ones that are final. */
  readonly finished?: ReadonlySet<number> | undefined;
  readonly isActive?: boolean;
  /** Why results that are not listed may have changed too. */
  readonly gap?: string | undefined;
}

const noFindings: Findings = { changed: new Map() };

/** What the calls of a run take over from its earlier stages. */
interface Inheritance {
  readonly changed: Map<number, CallChange>;
  readonly gap: string | undefined;
}

/** Serves one look, in which each run is compared once. Calls must not overlap. */
export class ChangeCheck {
  readonly #finder = new StageFinder();
  readonly #findings = new Map<string, Findings>();
  readonly #maxCalls: number;
  #isForMap = false;

  constructor(maxCalls: number = checkLimits.calls) {
    this.#maxCalls = maxCalls;
  }

  /** @param loaded - the run's state and calls, if the caller has them */
  async of(storedRun: StoredRun, loaded?: [RunState, readonly CallState[]]): Promise<RunChanges> {
    // An observed call would come to depend on every file that the check looks at.
    if (activeReadListener() !== undefined) return notChecked();
    const { changed, gap, isActive } = await this.#findingsOf(storedRun, loaded);
    if (isActive || (gap !== undefined && changed.size === 0)) return notChecked(gap);
    const outdated = [...changed.values()].filter(({ verdict }) => verdict === "outdated").length;
    const changes = await changeTexts(changed, storedRun);
    if (gap !== undefined) changes.push(`the other results were not checked for changes: ${gap}`);
    return { outdated, doubtful: changed.size - outdated, changes };
  }

  /** Returns the warnings of a map about its earlier stages. */
  async warningsFor(storedRun: StoredRun, files: RunFiles): Promise<string[]> {
    this.#isForMap = true;
    this.#findings.set(runKey(storedRun.paths), noFindings);
    const { attempts } = files.evidence.observations;
    const newest = (id: number) =>
      attempts.get(id)?.reduce((revision, one) => Math.max(revision, one.revision), 0) ?? 0;
    const { count } = storedRun.run;
    const ids =
      count === null
        ? [...attempts.keys()].filter((id) => id !== wholeRun)
        : Array.from({ length: count }, (_, at) => taskIdAt(storedRun.calls, at));
    const calls = ids.map((id, at) => ({ id, at, revision: newest(id) }));
    const { changed } = await this.#inherited(storedRun, files, calls);
    const texts = await changeTexts(changed, storedRun);
    return texts.map((text) => `${text}. Update that run first, and then this one`);
  }

  async #findingsOf(storedRun: StoredRun, loaded?: [RunState, readonly CallState[]]) {
    const key = runKey(storedRun.paths);
    if (!this.#findings.has(key)) {
      // Runs may use each other's files.
      this.#findings.set(key, noFindings);
      const toGap = ({ message }: Error) => ({ ...noFindings, gap: message });
      this.#findings.set(key, await this.#compare(storedRun, loaded).catch(toGap));
    }
    return this.#findings.get(key) as Findings;
  }

  async #compare(run: StoredRun, loaded?: [RunState, readonly CallState[]]): Promise<Findings> {
    const stage = await stageState(run);
    // A program may use what it has just computed, in a call or with an Executor that is still open.
    if (stage.state === "active")
      return { ...noFindings, isActive: !(this.#isForMap && isOwnRun(run, stage)) };
    if (isTooLarge(run, this.#maxCalls))
      return { ...noFindings, gap: "the run is too large; a dry run checks it" };
    const state = loaded?.[0] ?? (await RunState.load(run));
    const states = loaded?.[1] ?? (await state.calls());
    const calls = states.flatMap(({ id, result }, at) =>
      result ? { id, at, revision: computedUnder(result) } : [],
    );
    const finished = calls.length < states.length ? new Set(calls.map(({ id }) => id)) : undefined;
    if (calls.length === 0) return { ...noFindings, finished };
    const { plan, files, changedTables, knowsCode } = await compareStored(state, states);
    const { changed, gap } = await this.#inherited(run, files, calls);
    const ownChanges = changesIn(plan, knowsCode);
    const tables = `${firstOf(changedTables, ", ")}, from which the inputs were read, changed`;
    const ofInputs: CallChange | undefined =
      changedTables.length === 0 ? undefined : { verdict: "doubtful", reason: tables };
    for (const { id } of calls) {
      const change = moreSevere(ownChanges.get(id) ?? ofInputs, changed.get(id));
      if (change !== undefined) changed.set(id, change);
    }
    const ownGap = plan.unchecked.length > 0 ? "its calls may have used too many files" : undefined;
    return { changed, finished, gap: ownGap ?? gap };
  }

  async #inherited(
    own: StoredRun,
    { evidence, ofMap, parsed }: RunFiles,
    calls: readonly { readonly id: number; readonly at: number; readonly revision: number }[],
  ): Promise<Inheritance> {
    const { observations, cwd, isIgnored } = evidence;
    const lists = [...listsIn(observations)];
    const configs = { files: parsed };
    const declared = (at: number) => [
      configs,
      ...ofMap.listsAt(at).filter(({ source }) => source === "named" || source === "needed"),
    ];
    const shared = new Set(calls.flatMap(({ at }) => declared(at)));
    const all = [...lists.flatMap(inputsIn), ...[...shared].flatMap(({ files }) => files)];
    const inputs = [...new Set(all)].filter(
      (one) => !observations.outputs.has(one) && !isIgnored(one),
    );
    const gaps: string[] = [];
    const byFile = await this.#changedFiles(inputs, { own, cwd, gaps });
    const byRead = await this.#changedReads(lists.flatMap(resultReadsIn), { own, cwd, gaps });
    const changed = new Map<number, CallChange>();
    const cache = new Map<object, CallChange | null>();
    const worst = (key: object, changes: () => (CallChange | undefined)[]) =>
      getOrInsert(cache, key, () => changes().reduce(moreSevere, undefined) ?? null) ?? undefined;
    const ofList = (list: readonly Dependency[]) =>
      worst(list, () => [
        ...inputsIn(list).map((path) => byFile.get(path)),
        ...resultReadsIn(list).map((read) => byRead.get(JSON.stringify(read))),
      ]);
    // A call depends on the start of what its process has kept.
    const prefixes = new Map<object, (CallChange | undefined)[]>();
    const ofPrefixes = (list: readonly Dependency[], soFar?: CallChange) =>
      list.map((entry) => (soFar = moreSevere(soFar, ofList([entry]))));
    for (const { id, at, revision } of byFile.size + byRead.size === 0 ? [] : calls) {
      const used = observations.of(id, revision).flatMap((attempt) => {
        const { persistent, persistentCount } = attempt;
        const kept = getOrInsert(prefixes, persistent, () => ofPrefixes(persistent));
        return [...observations.listsOf(attempt).map(ofList), kept[persistentCount - 1]];
      });
      const named = declared(at).map((one) =>
        worst(one, () => one.files.map((f) => byFile.get(f))),
      );
      const change = [...used, ...named].reduce(moreSevere, undefined);
      if (change !== undefined) changed.set(id, change);
    }
    return { changed, gap: gaps[0] };
  }

  /** Returns what is wrong with the call that last wrote each of these files, where anything is. */
  async #changedFiles(files: readonly string[], reader: Reader): Promise<Map<string, CallChange>> {
    const writers = new Map<string, { stage: StoredRun; id: number; endedMs: number }>();
    for (const stage of await this.#finder.candidates(files, reader.own.paths, reader.cwd)) {
      if (observedBytes(stage) > checkLimits.observedBytes) {
        reader.gaps.push(`the run ${stage.paths.folder} may be an earlier stage, and is too large`);
        continue;
      }
      const observations = await this.#finder.observationsOf(stage);
      for (const path of observations?.outputs.size ? files : []) {
        const { id, endedMs = 0 } = (observations && writerOf(observations, path)) ?? {};
        if (id !== undefined && endedMs >= (writers.get(path)?.endedMs ?? 0))
          writers.set(path, { stage, id, endedMs });
      }
    }
    const judges = new Map<StoredRun, Judge>();
    const changes = new Map<string, CallChange>();
    for (const [path, { stage, id }] of writers) {
      if (!judges.has(stage)) judges.set(stage, await this.#judgeOf(stage, reader));
      const change = judges.get(stage)?.(id);
      if (change !== undefined) changes.set(path, change);
    }
    return changes;
  }

  async #changedReads(reads: ReturnType<typeof resultReadsIn>, reader: Reader) {
    const judges = new Map<StoredRun, Judge>();
    const changes = new Map<string, CallChange>();
    for (const [key, read] of new Map(reads.map((one) => [JSON.stringify(one), one]))) {
      const [kind, number] = read.part.split(" ");
      const stage =
        number !== undefined || kind === "table" ? await this.#finder.open(read) : undefined;
      if (stage === undefined) continue;
      if (!judges.has(stage)) judges.set(stage, await this.#judgeOf(stage, reader));
      const id =
        kind === "position" ? taskIdAt(stage.calls, Number(number)) : Number(number ?? wholeRun);
      const change = judges.get(stage)?.(id);
      if (change !== undefined) changes.set(key, change);
    }
    return changes;
  }

  async #judgeOf(stage: StoredRun, { cwd, gaps }: Reader): Promise<Judge> {
    const { changed, finished, isActive, gap } = await this.#findingsOf(stage);
    const name = `the earlier stage ${displayPath(stage.paths.folder, cwd)}`;
    if (gap !== undefined) gaps.push(`in ${name}, ${gap}`);
    let ofAny: CallChange | undefined;
    for (const change of changed.values()) ofAny = moreSevere(ofAny, change);
    return (id) => {
      if (isActive) return { verdict: "doubtful", reason: `${name} is in progress` };
      if (id !== wholeRun && finished?.has(id) === false)
        return { verdict: "doubtful", reason: `${name} is incomplete` };
      const change = id === wholeRun ? ofAny : changed.get(id);
      return change && { ...change, reason: `${name} is ${change.verdict} (${change.reason})` };
    };
  }
}

/** The run whose earlier stages are checked. `gaps` collects why some could not be. */
interface Reader {
  readonly own: StoredRun;
  readonly cwd: string;
  readonly gaps: string[];
}

/** Returns what it means to have used the work of a call of an earlier stage, or with `wholeRun` that of any. */
type Judge = (id: number) => CallChange | undefined;

const isTooLarge = (storedRun: StoredRun, maxCalls: number): boolean =>
  (storedRun.run.count ?? 0) > maxCalls || observedBytes(storedRun) > checkLimits.observedBytes;

function changesIn(plan: Plan, knowsCode: boolean): Map<number, CallChange> {
  const { outdated, blockingCode, blocking, doubtful } = plan;
  const changes = new Map<number, CallChange>();
  for (const reasons of [outdated, blocking, blockingCode, doubtful]) {
    const verdict =
      reasons === doubtful || (reasons === blockingCode && !knowsCode) ? "doubtful" : "outdated";
    for (const [reason, ids] of reasons)
      for (const id of ids) if (!changes.has(id)) changes.set(id, { verdict, reason });
  }
  return changes;
}

/** Returns a sentence for each verdict. */
async function changeTexts(changed: ReadonlyMap<number, CallChange>, storedRun: StoredRun) {
  if (changed.size === 0) return [];
  const nameCalls = makeCallsFormatter(await storedArrayIndices(storedRun), storedRun.calls);
  return (["outdated", "doubtful"] as const).flatMap((verdict) => {
    const byReason = new Map<string, number[]>();
    const ids = [...changed.keys()].filter((id) => changed.get(id)?.verdict === verdict);
    for (const id of ids.sort((a, b) => a - b)) addTo(byReason, changed.get(id)?.reason ?? "", id);
    const reasons = Array.from(byReason, ([reason, all]) => `${reason}: ${nameCalls(all)}`);
    const subject = `${pluralize(ids.length, "result")} ${ids.length === 1 ? "is" : "are"}`;
    // The reasons may come from the records of another user's run.
    const text = firstOf(reasons, "; ").replaceAll(/\p{Cc}/gu, " ");
    return ids.length === 0 ? [] : `${subject} ${verdict}: ${text}`;
  });
}
