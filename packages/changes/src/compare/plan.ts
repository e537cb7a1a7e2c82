// Compares a map with its stored run, and decides which results to keep and which calls to compute.
//
// Invariants:
// - Planning is pure. The run changes only when the plan is accepted (`upkeep/accept-plan.ts`).
// - Every call of the map is either kept or pending.
// - A result is valid if its call is not pending, or if it was computed under the accepted revision.
// - A plan that changes the validity of any result needs a new revision.
// - Each plan compares dependencies afresh, so undoing an edit makes an old result valid again. If its call has
//   been restarted since, the result is restored as one of the new revision, provided that its output files
//   are intact. What is older than a `redo` never returns.
// - Without `update`, a change does not invalidate a result. An outdated or doubtful result that would be
//   kept stops the command instead, unless the user accepts the change.
//
// Example: at revision 0, a run has results for subjects `a`, `b` and `c`, with the numbers 0 to 2. The
// user corrects `data/b.txt`, inserts `d` at position 0, and updates the run. `matchCalls` gives `d` the
// number 3. The plan keeps 0 and 2, lists 3 and 1 as pending, and is accepted as revision 1. The old result
// of call 1 is now invalid, but stays on disk until the new one replaces it.

import { addTo, getOrInsert } from "@acme/runtime/values";
import { type Acceptance, isListedAtStart, keyOf, type SharedList } from "../model/dependency.js";
import { hasSameContent, isAbsent } from "../model/file-versions.js";
import { taskIdAt } from "../model/match-calls.js";
import { damageReason } from "../model/observations.js";
import type { StaleOutput } from "../model/observed-lines.js";
import type { Difference } from "./difference.js";
import type { CallsByReason, CurrentState, DesiredState, Plan, ResultInfo } from "./plan-types.js";
import { computedUnder, inPlace, isRestorable, subjectOf } from "./restorable.js";
import { RunOutputs } from "./run-outputs.js";
import { findStaleOutputs, sharedStaleOutputs } from "./stale-outputs.js";
import { takenOutputs } from "./taken-outputs.js";
import { type Finding, type Subject, Verdicts } from "./verdicts.js";

/** Whether the result of call `id`, computed under `revision`, is valid under the accepted plan. */
export const countsUnder = (
  accepted: { readonly revision: number; readonly pending: Pick<ReadonlySet<number>, "has"> },
  id: number,
  revision: number,
): boolean => revision >= accepted.revision || !accepted.pending.has(id);

/** The entry point: returns the plan that leads from the stored run to what the map asks for. */
export function plan(current: CurrentState, desired: DesiredState): Plan {
  const planner = new Planner(current, desired, new Map());
  const first = planner.plan();
  // Whether a call has lost its output to another depends on what becomes of that one.
  const taken = planner.takenOutputs();
  return taken.size === 0 ? first : new Planner(current, desired, taken).plan();
}

function addOnce(reasons: CallsByReason, reason: string, id: number): void {
  const ids = getOrInsert(reasons, reason, () => []);
  if (ids.at(-1) !== id) ids.push(id);
}

/** Collects what the user accepts. Many calls share their lists of differences. */
class AcceptedChanges {
  readonly #calls = new Set<number>();
  readonly #lists = new Set<readonly Difference[]>();

  add(id: number, { differences }: Finding): void {
    this.#calls.add(id);
    this.#lists.add(differences);
  }

  toRecords(scope: Pick<Acceptance, "untilUpdate">): Omit<Acceptance, "revision">[] {
    const states = new Map([...this.#lists].flat().map(({ now }) => [keyOf(now), now]));
    return states.size === 0
      ? []
      : [{ ...scope, calls: [...this.#calls], states: [...states.values()] }];
  }
}

/** Builds one plan. `plan` visits each call, and `#keepsResult` decides whether it is kept or pending. */
class Planner {
  readonly #current: CurrentState;
  readonly #desired: DesiredState;
  readonly #lastPlan: { readonly revision: number; readonly pending: ReadonlySet<number> };
  readonly #forced: Map<number, number>;
  readonly #outputs: RunOutputs;
  readonly #verdicts: Verdicts;
  /** The position of each call of the map, by its number. */
  readonly #positions = new Map<number, number>();
  readonly #reasons: Record<
    "outdated" | "blocking" | "blockingCode" | "doubtful" | "accepted" | "acceptedCode",
    CallsByReason
  > = {
    outdated: new Map(),
    blocking: new Map(),
    blockingCode: new Map(),
    doubtful: new Map(),
    accepted: new Map(),
    acceptedCode: new Map(),
  };
  readonly #accepted = new AcceptedChanges();
  readonly #acceptedUntilUpdate = new AcceptedChanges();
  readonly #questioned = new AcceptedChanges();
  readonly #pending: number[] = [];
  /** The calls that must run again to mend an output, with its path. */
  readonly #taken: ReadonlyMap<number, string>;
  readonly #restored = new Map<number, ResultInfo>();
  readonly #unchecked: number[] = [];
  readonly #stuck = new Set<Plan["stuck"][number]>();
  readonly #grownLists = new Set<string>();
  readonly #gaps = new Set<string>();
  readonly #keptRevisions = new Set<number>();
  /** All shared lists, and whether a pending call uses each. */
  readonly #lists = new Map<SharedList, boolean>();
  #unfinishedCount = 0;
  /** True if this plan changes the validity of any result. */
  #changesResults = false;

  constructor(current: CurrentState, desired: DesiredState, taken: ReadonlyMap<number, string>) {
    const { count, calls, code, update, shown, listsAt } = desired;
    const { results, evidence } = current;
    this.#current = current;
    this.#desired = desired;
    this.#lastPlan = { revision: current.revision, pending: new Set(current.accepted.pending) };
    this.#forced = new Map(current.accepted.forced);
    for (let at = 0; at < (count ?? 0); at++) this.#positions.set(taskIdAt(calls, at), at);
    if (count === undefined) for (const id of results.keys()) this.#positions.set(id, id);
    this.#taken = taken;
    const isActive = (id: number) => this.#positions.has(id) && !calls.returned.has(id);
    const hasLostAttempts =
      !desired.isReview && [...this.#positions.keys()].some((id) => this.#mayBeLost(id));
    this.#outputs = new RunOutputs(
      evidence.observations,
      isActive,
      hasLostAttempts,
      desired.hasCheckpoints,
    );
    const listsOf = (id: number) =>
      this.#positions.has(id) ? listsAt(this.#positions.get(id) as number) : [];
    const missingOf = (id: number) => desired.missingProducts.get(this.#positions.get(id) ?? -1);
    const reason = code.change ?? "made by an earlier version of the code";
    const gains = new Map<number, boolean>();
    this.#verdicts = new Verdicts(evidence, {
      ...{ outputs: this.#outputs, updates: update, listsOf, missingOf, shown },
      code: { ...code, reason },
      hasGainedCalls: (since) => getOrInsert(gains, since, () => this.#hasGainedCalls(since)),
    });
  }

  /** Whether the map has a call to compute that it lacked in a revision. It may have failed for lack of its row. */
  #hasGainedCalls(since: number): boolean {
    const { results, evidence } = this.#current;
    const wasTried = (id: number) =>
      evidence.observations.attempts.get(id)?.some(({ revision }) => revision <= since);
    if (this.#desired.calls.returned.size > 0) return true;
    return [...this.#positions.keys()].some((id) => !results.has(id) && !wasTried(id));
  }

  /** Whether a call of the last plan has neither a result nor a record of a failure. */
  #mayBeLost(id: number): boolean {
    const { results, evidence, revision } = this.#current;
    const result = results.get(id);
    if (this.#desired.calls.added.has(id)) return false;
    if (result !== undefined && countsUnder(this.#lastPlan, id, result.revision)) return false;
    const attempts = evidence.observations.attempts.get(id) ?? [];
    return !attempts.some((one) => one.revision === revision && one.outputs.length > 0);
  }

  plan(): Plan {
    const { calls, count, code, listsAt } = this.#desired;
    const { revision } = this.#current;
    for (const [id, at] of this.#positions) {
      const isKept = this.#keepsResult(id);
      if (!isKept && count !== undefined) this.#pending.push(id);
      for (const list of listsAt(at))
        this.#lists.set(list, !isKept || this.#lists.get(list) === true);
    }
    const { newVersions, hasOtherFiles } = this.#newVersions();
    // A generator may have calls left.
    const hasCalls = this.#pending.length > 0 || count === undefined || !!this.#desired.grows;
    const staleOutputs = hasCalls ? this.#staleOutputs() : [];
    // What counts for all calls of a revision must be the same for all of them.
    const hasOtherSettings =
      hasCalls &&
      (code.change !== undefined ||
        this.#hasStartState() ||
        this.#verdicts.hasOtherSettings(revision));
    return {
      ...this.#reasons,
      kept: (count ?? 0) - this.#pending.length,
      restored: this.#restored,
      added: calls.added.size,
      unfinished: this.#unfinishedCount,
      removed: calls.dropped.length,
      unchecked: this.#unchecked,
      stuck: [...this.#stuck],
      gaps: this.#gaps,
      grownLists: this.#grownLists,
      staleOutputs,
      acceptances: [
        ...this.#accepted.toRecords({}),
        ...this.#acceptedUntilUpdate.toRecords({ untilUpdate: true }),
      ],
      questioned: this.#questioned.toRecords({}),
      keptRevisions: this.#keptRevisions,
      pending: this.#pending,
      forced: [...this.#forced].filter(([id, from]) => this.#hasVersionBefore(id, from)),
      newVersions,
      isRevised: this.#changesResults || hasOtherFiles || hasOtherSettings,
    };
  }

  /** After `plan`: the kept calls whose output holds the work of a result that no longer counts. */
  takenOutputs(): Map<number, string> {
    const { evidence, results } = this.#current;
    if (this.#desired.count === undefined) return new Map();
    const pending = new Set(this.#pending);
    return takenOutputs(evidence, {
      isKept: ({ id, revision }) => {
        const result = this.#restored.get(id) ?? results.get(id);
        if (result === undefined || pending.has(id) || !this.#positions.has(id)) return false;
        return computedUnder(result) === revision;
      },
      isRepeated: (attempt) =>
        pending.has(attempt.id) &&
        attempt === evidence.observations.attempts.get(attempt.id)?.at(-1) &&
        this.#verdicts.sinceAttempt(attempt).length === 0,
    });
  }

  /**
   * Whether the revision has a snapshot or globs that are listed when calls start. It can store only one state of them,
   * so further calls need a new revision.
   */
  #hasStartState(): boolean {
    const { evidence, revision } = this.#current;
    if ([...this.#lists.keys()].some(isListedAtStart)) return true;
    return (this.#desired.gap ?? evidence.revisionOf(revision)?.snapshot) !== undefined;
  }

  /** Decides whether a call keeps its result, and records the reasons in the plan. */
  #keepsResult(id: number): boolean {
    const { calls, redo, givenUp } = this.#desired;
    const result = this.#current.results.get(id);
    const wasValid = result !== undefined && countsUnder(this.#lastPlan, id, result.revision);
    if (!result || this.#current.evidence.observations.hasRestarted(id, result.revision)) {
      // Force the call even without a result, because a worker presumed lost may still deliver an old one.
      if (redo.has(id) || this.#taken.has(id)) this.#force(id);
      if (this.#restores(id, result)) return true;
      if (!calls.added.has(id)) this.#unfinishedCount += 1;
      if (wasValid) this.#changesResults = true;
      return false;
    }
    // A journal line without a revision counts as recent, but no result is newer than its call's removal.
    const revision = Math.min(computedUnder(result), calls.returned.get(id) ?? Infinity);
    const subject = { ...subjectOf(id, result), revision };
    const findings = this.#verdicts.of(subject);
    // A result that is invalid, or whose call was removed, is not shown, so nothing is lost by recomputing it.
    const isUndecided = wasValid && !calls.returned.has(id) && !givenUp?.has(id);
    const isUnchecked = this.#desired.redoesDoubtful && this.#verdicts.isUnchecked(subject);
    const forcedReason = this.#forcedReason(subject, result, findings);
    if (findings.length > 0 && this.#restores(id)) return true;
    const reason =
      forcedReason ??
      this.#reasonToCompute(findings, isUndecided) ??
      (isUnchecked ? "too many files to check" : undefined);
    if (wasValid !== (reason === undefined)) this.#changesResults = true;
    if (reason === undefined) this.#keep(subject, findings);
    else addTo(this.#reasons.outdated, reason, id);
    return reason === undefined;
  }

  /**
   * Looks for an earlier version that is current again.
   *
   * @param restarted - the call's newest result, if a later attempt may have overwritten its outputs
   */
  #restores(id: number, restarted?: ResultInfo): boolean {
    const { evidence, replaced, revision } = this.#current;
    if (this.#desired.isReview || this.#desired.count === undefined) return false;
    const versions = [
      ...(restarted ? [inPlace(restarted, revision + 1)] : []),
      ...(replaced.get(id) ?? []),
    ];
    const run = { evidence, outputs: this.#outputs, verdicts: this.#verdicts };
    const version = versions.find(
      (one) =>
        computedUnder(one) >= (this.#forced.get(id) ?? 0) && isRestorable(subjectOf(id, one), run),
    );
    if (version === undefined) return false;
    this.#restored.set(id, version);
    this.#changesResults = true;
    this.#keep(subjectOf(id, version), []);
    return true;
  }

  /** Whether a call has no result yet, or any version from before this revision. */
  #hasVersionBefore(id: number, revision: number): boolean {
    const { results, replaced } = this.#current;
    const versions = [results.get(id), ...(replaced.get(id) ?? [])];
    return versions.some((one) => one === undefined || computedUnder(one) < revision);
  }

  /** Returns a reason to compute a call that remains even if edits are undone. */
  #forcedReason({ id, revision }: Subject, result: ResultInfo, findings: readonly Finding[]) {
    const { redo, shown } = this.#desired;
    if (!redo.has(id) && computedUnder(result) < (this.#forced.get(id) ?? 0)) return "asked for";
    const overwritten = this.#taken.get(id);
    // If the journal overstates the result's revision, later plans could not detect a change.
    const hiddenChange = revision < computedUnder(result) ? findings[0]?.reason : undefined;
    const isDamaged = this.#current.evidence.observations.isDamaged(id, computedUnder(result));
    const damage = isDamaged ? damageReason : undefined;
    const reason = redo.has(id)
      ? "asked for"
      : overwritten
        ? `${shown(overwritten)} was overwritten`
        : (hiddenChange ?? damage);
    if (reason !== undefined) this.#force(id);
    return reason;
  }

  #force(id: number): void {
    this.#forced.set(id, this.#current.revision + 1);
    this.#changesResults = true;
  }

  /**
   * Returns the change for which a call is computed again, or undefined to keep its result. `isUndecided` means that
   * the result is valid so far, so that only the user's options can discard it.
   */
  #reasonToCompute(findings: readonly Finding[], isUndecided: boolean): string | undefined {
    if (findings.length === 0) return undefined;
    const { update, accepts, redoesDoubtful, count, isReview } = this.#desired;
    if (isReview || count === undefined) return undefined;
    const isOutdated = ({ verdict }: Finding) => verdict === "outdated";
    if (!isUndecided) return (findings.find(isOutdated) ?? findings[0])?.reason;
    const counting = findings.filter((one) => !this.#isAcceptedCode(one));
    const outdated = counting.find(isOutdated);
    if (outdated === undefined) return redoesDoubtful ? counting[0]?.reason : undefined;
    return update && accepts !== "all" ? outdated.reason : undefined;
  }

  #isAcceptedCode({ of }: Finding): boolean {
    return of !== "data" && this.#desired.acceptsNewCode;
  }

  /** Records a kept result, and the changes that it is kept despite of. */
  #keep(subject: Subject, findings: readonly Finding[]): void {
    const { id, revision } = subject;
    const { accepts } = this.#desired;
    this.#keptRevisions.add(revision);
    for (const gap of this.#verdicts.gapsOf(subject)) this.#gaps.add(gap);
    if (this.#verdicts.isUnchecked(subject)) this.#unchecked.push(id);
    if (findings.length === 0) return;
    const counting = findings.filter((one) => !this.#acceptCode(id, one));
    const outdated = counting.filter(({ verdict }) => verdict === "outdated");
    if (counting.length === 0) return;
    if (accepts === "all" || (accepts === "doubts" && outdated.length === 0)) {
      for (const one of counting) this.#accept(id, one);
      return;
    }
    for (const one of counting) this.#questioned.add(id, one);
    const { blocking, blockingCode, doubtful } = this.#reasons;
    // Whoever accepts the changes should have been told of more than the first.
    for (const { of, reason } of outdated)
      addOnce(of === "data" ? blocking : blockingCode, reason, id);
    for (const { reason, grownList } of outdated.length === 0 ? counting : []) {
      addOnce(doubtful, reason, id);
      if (grownList !== undefined) this.#grownLists.add(grownList);
    }
  }

  #accept(id: number, finding: Finding): void {
    this.#accepted.add(id, finding);
    addOnce(this.#reasons.accepted, finding.reason, id);
  }

  /** @returns whether `acceptNewCode` covers this finding */
  #acceptCode(id: number, finding: Finding): boolean {
    if (!this.#isAcceptedCode(finding)) return false;
    (finding.of === "code" ? this.#acceptedUntilUpdate : this.#accepted).add(id, finding);
    addOnce(this.#reasons.acceptedCode, finding.reason, id);
    return true;
  }

  /** Finds the outputs that the pending calls must not build on, and the calls that are known to do so. */
  #staleOutputs(): StaleOutput[] {
    const { accepts, count } = this.#desired;
    const { evidence, results } = this.#current;
    const isRemoved = (id: number) => count !== undefined && !this.#positions.has(id);
    const found = findStaleOutputs(evidence, {
      outputs: this.#outputs,
      verdicts: this.#verdicts,
      isRemoved,
      shown: this.#desired.shown,
    });
    const stale = new Map(found.map((one) => [one.path, one]));
    for (const [path, { findings, maker }] of stale) {
      if (!findings.every((one) => this.#isAcceptedCode(one))) continue;
      stale.delete(path);
      if (!results.has(maker)) for (const one of findings) this.#acceptCode(maker, one);
    }
    const acceptedPaths = new Set<string>();
    for (const id of this.#pending) {
      const attempts = evidence.observations.attempts.get(id) ?? [];
      const lastRevision = Math.max(...attempts.map(({ revision }) => revision));
      const last = attempts.filter(({ revision }) => revision === lastRevision);
      // Other code may no longer use the output.
      const isSameCode = evidence.codeAt(lastRevision) === this.#desired.code.version;
      if (last.some(({ hasSucceeded }) => hasSucceeded) || (!isSameCode && accepts === "nothing"))
        continue;
      const paths = last.flatMap((one) => one.stale);
      for (const output of new Set(paths.flatMap((one) => stale.get(one) ?? []))) {
        const { path, maker, findings } = output;
        if (accepts === "nothing") this.#stuck.add(output);
        else acceptedPaths.add(path);
        for (const one of accepts === "nothing" ? [] : findings) {
          for (const call of new Set([id, maker])) this.#accept(call, one);
        }
      }
    }
    const acceptedMakers = new Set([...acceptedPaths].map((path) => stale.get(path)?.maker));
    const remaining = [...stale.values()].flatMap(({ findings: _, ...one }) =>
      acceptedMakers.has(one.maker) ? [] : one,
    );
    if (this.#stuck.size === 0)
      for (const one of sharedStaleOutputs(remaining, this.#pending, evidence.observations))
        this.#stuck.add(one);
    return remaining;
  }

  /**
   * Lists the files whose current versions the plan records. `hasOtherFiles` is true if a pending call gets another
   * version than the recorded one.
   */
  #newVersions(): Pick<Plan, "newVersions"> & { hasOtherFiles: boolean } {
    const { evidence, hasNoFileTable } = this.#current;
    const newVersions = new Set<string>();
    let hasOtherFiles = false;
    for (const [list, isPending] of this.#lists) {
      const { listing, source } = list;
      for (const path of listing === undefined ? list.files : [...list.files, listing]) {
        const latest = evidence.table.latest(path);
        const now = evidence.today.file(path);
        if (latest === undefined ? isAbsent(now) : hasSameContent(latest, now)) continue;
        if (source !== "needed" && this.#outputs.get(path) !== undefined) continue;
        // Do not start tracking a file that appeared after the calls naming it were planned. Those calls
        // probably wrote it.
        const isFirst =
          latest === undefined &&
          (hasNoFileTable || listing !== undefined || /needed|mentioned/.test(source));
        if (isPending || isFirst) newVersions.add(path);
        if (isPending && latest !== undefined) hasOtherFiles = true;
      }
    }
    return { newVersions: [...newVersions], hasOtherFiles };
  }
}
