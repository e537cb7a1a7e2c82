// Compares a map with its stored run, and decides which results to keep and which calls to compute.
//
// Invariants:
// - Planning is pure. The run changes only when the plan is accepted (`upkeep/accept-plan.ts`).
// - Every call of the map is either kept or pending.
// - A result is valid if its call is not pending, or if it was computed under the accepted revision.
// - A plan that changes the validity of any result needs a new revision.
// - Each plan compares fingerprints afresh, so undoing an edit makes an old result valid again. The
//   exceptions are calls that have been restarted since, and forced calls, as after `redo`.
// - Without `update`, an edit does not invalidate a result. It blocks the resume or causes a warning.
//
// Example: at revision 0, a run has results for subjects `a`, `b` and `c`, with the numbers 0 to 2. The
// user corrects `data/b.txt`, inserts `d` at position 0, and updates the run. `matchCalls` gives `d` the
// number 3. The plan keeps 0 and 2, lists 3 and 1 as pending, and is accepted as revision 1. The old result
// of call 1 is now invalid, but stays on disk until the new one replaces it.

import { addTo } from "@acme/runtime/values";
import type { FileGroup, Fingerprint } from "./file-states.js";
import { hasSameContent } from "./file-versions.js";
import { type FileChange, Fingerprints } from "./fingerprints.js";
import { taskIdAt } from "./match-calls.js";
import type { CallsByReason, CurrentState, DesiredState, Plan, ResultInfo } from "./plan-types.js";
import { planWarnings } from "./plan-warnings.js";

/** Whether the result of call `id`, computed under `revision`, is valid under the accepted plan. */
export const countsUnder = (
  accepted: { readonly revision: number; readonly pending: Pick<ReadonlySet<number>, "has"> },
  id: number,
  revision: number,
): boolean => revision >= accepted.revision || !accepted.pending.has(id);

export function plan(current: CurrentState, desired: DesiredState): Plan {
  return new Planner(current, desired).plan();
}

/** A reason why a result is outdated. */
interface Staleness {
  readonly reason: string;
  /** The kind of cause. A `forced` cause remains even if edits are undone. */
  readonly of: "forced" | "file" | "code";
  /**
   * The effect if the result is kept anyway. A changed function is `silent`, because the caller of `plan`
   * rejects that change itself.
   */
  readonly effectIfKept: "blocks" | "warns" | "silent";
  /** See {@link FileChange}. */
  readonly onlyWarns?: boolean | undefined;
}

class Planner {
  readonly #current: CurrentState;
  readonly #desired: DesiredState;
  readonly #accepted: { readonly revision: number; readonly pending: ReadonlySet<number> };
  readonly #forced: Map<number, number>;
  /** The fingerprint of each result, by position. Undefined for a call without a result. */
  readonly #fingerprints: (Fingerprint | undefined)[] = [];
  readonly #fileComparer: Fingerprints;
  readonly #outdated: CallsByReason = new Map();
  readonly #blocking: CallsByReason = new Map();
  readonly #blockingCode = new Set<string>();
  readonly #keptDespiteChange: CallsByReason = new Map();
  readonly #pending: number[] = [];
  readonly #keptRevisions = new Set<number>();
  /** All file groups, and whether a pending call uses each. */
  readonly #groups = new Map<FileGroup, boolean>();
  #unfinishedCount = 0;
  /** True if this plan changes the validity of any result. */
  #changesResults = false;

  constructor(current: CurrentState, desired: DesiredState) {
    this.#current = current;
    this.#desired = desired;
    this.#accepted = { revision: current.revision, pending: new Set(current.accepted.pending) };
    this.#forced = new Map(current.accepted.forced);
    for (let at = 0; at < desired.count; at++) {
      const id = taskIdAt(desired.calls, at);
      const result = current.results.get(id);
      // For a removed call, older releases of acme recorded only the last revision that included it.
      const revision = Math.min(result?.revision ?? 0, desired.calls.returned.get(id) ?? Infinity);
      this.#fingerprints.push(
        result && { id, revision, endedMs: result.endedMs, groups: desired.groupsAt(at) },
      );
    }
    const fingerprints = this.#fingerprints.filter((fingerprint) => fingerprint !== undefined);
    this.#fileComparer = new Fingerprints(current.files, fingerprints);
  }

  plan(): Plan {
    const { calls, count, code } = this.#desired;
    for (let at = 0; at < count; at++) {
      const isKept = this.#keepsResult(at);
      if (!isKept) this.#pending.push(taskIdAt(calls, at));
      for (const group of this.#fingerprints[at]?.groups ?? this.#desired.groupsAt(at)) {
        this.#groups.set(group, !isKept || this.#groups.get(group) === true);
      }
    }
    const { newVersions, harmless, hasOtherFiles } = this.#newVersions();
    // A generator's count is unknown and given as 0, so it may have calls left.
    const hasCalls = this.#pending.length > 0 || count === 0;
    // Changed code needs a new revision, or new results would be attributed to both versions of an edited
    // module.
    const hasNewCode =
      hasCalls &&
      (code.change ?? this.#fileComparer.changedModule(this.#current.revision)) !== undefined;
    const { results } = this.#current;
    return {
      kept: count - this.#pending.length,
      added: calls.added.size,
      unfinished: this.#unfinishedCount,
      removed: calls.dropped.length,
      outdated: this.#outdated,
      blocking: this.#blocking,
      blockingCode: [...this.#blockingCode],
      keptRevisions: this.#keptRevisions,
      warnings: planWarnings(this.#desired, {
        keptDespiteChange: this.#keptDespiteChange,
        deletedInputs: this.#fileComparer.deletedInputs,
        guessedOutputs: this.#guessedOutputs(),
        environments: [...this.#keptRevisions].flatMap(
          (revision) => this.#current.files.observations.environments.get(revision) ?? [],
        ),
      }),
      pending: this.#pending,
      forced: [...this.#forced].filter(([id, from]) => (results.get(id)?.revision ?? -1) < from),
      newVersions,
      harmless,
      isRevised: this.#changesResults || hasOtherFiles || hasNewCode,
    };
  }

  /** @returns whether the call at this position keeps its result */
  #keepsResult(at: number): boolean {
    const { calls, redo } = this.#desired;
    const id = taskIdAt(calls, at);
    const fingerprint = this.#fingerprints[at];
    const result = this.#current.results.get(id);
    const wasValid = result !== undefined && countsUnder(this.#accepted, id, result.revision);
    if (
      !fingerprint ||
      !result ||
      this.#current.files.observations.hasRestarted(id, result.revision)
    ) {
      if (!calls.added.has(id)) this.#unfinishedCount += 1;
      // Force the call even without a result, because a worker presumed lost may still deliver an old one.
      if (redo.has(id)) this.#force(id);
      if (wasValid) this.#changesResults = true;
      return false;
    }
    const causes = this.#causes(at, fingerprint, result);
    const cause = causes.find((one) => !wasValid || this.#invalidates(one));
    const becomesInvalid = wasValid && cause !== undefined;
    const becomesValid = !wasValid && cause === undefined;
    if (becomesInvalid || becomesValid) this.#changesResults = true;
    if (cause === undefined) {
      this.#keptRevisions.add(result.revision);
      for (const keptCause of causes) this.#recordKept(id, keptCause);
      return true;
    }
    const isReadded = calls.returned.has(id);
    if (redo.has(id) || (isReadded && causes.some(({ of }) => of === "forced"))) this.#force(id);
    addTo(this.#outdated, cause.reason, id);
    return false;
  }

  #force(id: number): void {
    this.#forced.set(id, this.#current.revision + 1);
    this.#changesResults = true;
  }

  #invalidates({ of, onlyWarns }: Staleness): boolean {
    const { update, acceptsNewCode, isRepeat } = this.#desired;
    if (isRepeat && onlyWarns) return false;
    return of === "forced" || (update && !(of === "code" && acceptsNewCode));
  }

  #recordKept(id: number, { of, effectIfKept, reason }: Staleness): void {
    if (effectIfKept === "silent" || (of === "code" && this.#desired.acceptsNewCode)) return;
    if (effectIfKept === "warns" || this.#desired.isReview)
      addTo(this.#keptDespiteChange, reason, id);
    else if (of === "code") this.#blockingCode.add(reason);
    else addTo(this.#blocking, reason, id);
  }

  /** Lists the reasons why a result is outdated. The plan reports the first reason that it acts on. */
  #causes(at: number, fingerprint: Fingerprint, result: ResultInfo): Staleness[] {
    const { redo, missingProducts, calls, shown } = this.#desired;
    const { id, revision } = fingerprint;
    const causes: Staleness[] = [];
    const force = (reason: string) => causes.push({ of: "forced", effectIfKept: "warns", reason });
    const file = this.#fileComparer.hasSameFiles(fingerprint)
      ? undefined
      : this.#fileComparer.fileChange(fingerprint);
    // If the journal overstates the result's revision, later plans could not detect this change, so force
    // the call.
    if (file && revision < result.revision) force(`${shown(file.path)} changed`);
    else if (file) causes.push(this.#toStaleness("file", file));
    const missing = missingProducts.get(at);
    if (missing !== undefined) causes.push({ of: "file", effectIfKept: "blocks", reason: missing });
    const overwritten = calls.returned.has(id) && this.#overwrittenOutput(at, id, result);
    if (overwritten) force(`${shown(overwritten)} was overwritten`);
    causes.push(...this.#codeCauses(fingerprint, result));
    if (redo.has(id) || result.revision < (this.#forced.get(id) ?? 0)) force("asked for");
    return causes;
  }

  #codeCauses(fingerprint: Fingerprint, { codeHash }: ResultInfo): Staleness[] {
    const { version, change, doubt } = this.#desired.code;
    const file = this.#fileComparer.codeChange(fingerprint);
    const fileCauses = file === undefined ? [] : [this.#toStaleness("code", file)];
    if (codeHash !== version) {
      const reason = change ?? doubt ?? "made by an earlier version of the code";
      return [
        { of: "code", effectIfKept: doubt === undefined ? "silent" : "warns", reason },
        ...fileCauses,
      ];
    }
    const path = this.#fileComparer.changedModule(fingerprint.revision);
    return path
      ? [...fileCauses, this.#toStaleness("code", { path, isStrict: false })]
      : fileCauses;
  }

  #toStaleness(causeKind: Staleness["of"], { path, isStrict, onlyWarns }: FileChange): Staleness {
    return {
      of: causeKind,
      onlyWarns,
      effectIfKept: isStrict || (this.#desired.isStrict && !onlyWarns) ? "blocks" : "warns",
      reason: `${this.#desired.shown(path)} changed`,
    };
  }

  /**
   * Returns an output of a re-added call that was overwritten, as another call may have done while it was
   * removed.
   */
  #overwrittenOutput(at: number, id: number, { revision, endedMs }: ResultInfo) {
    const { observations, present } = this.#current.files;
    const outputs = observations.of(id, revision)?.outputs ?? [];
    const written = outputs.filter((path) => !observations.commonOutputs.has(path));
    return [...(this.#desired.products.get(at) ?? []), ...written].find(
      (path) => Math.floor(present.get(path)?.mtimeMs ?? 0) > endedMs,
    );
  }

  #newVersions(): Pick<Plan, "newVersions" | "harmless"> & { hasOtherFiles: boolean } {
    const { files, hasNoFileTable } = this.#current;
    const newVersions = new Set<string>();
    const harmless = new Set<string>();
    let hasOtherFiles = false;
    for (const [group, isPending] of this.#groups) {
      const { listing } = group;
      for (const path of listing === undefined ? group.files : [...group.files, listing]) {
        const latest = files.table.latest(path);
        const now = files.present.get(path);
        if (now === undefined || (latest !== undefined && hasSameContent(latest, now))) continue;
        if (path !== listing && !this.#fileComparer.counts(path, group)) continue;
        // Do not start tracking a file that appeared after the calls naming it were planned. Those calls
        // probably wrote it.
        const isFirst =
          latest === undefined &&
          (hasNoFileTable || group.listing !== undefined || /needed|mentioned/.test(group.kind));
        // Record an accepted change to a code file, so that the next resume does not refuse it again.
        const isHarmless = group.kind === "code" && this.#desired.acceptsNewCode;
        const isUsed = isPending || isHarmless || (group.kind === "code" && latest !== undefined);
        if (isUsed || isFirst) newVersions.add(path);
        if (isHarmless) harmless.add(path);
        if (isHarmless || (isUsed && latest !== undefined)) hasOtherFiles = true;
      }
    }
    return { newVersions: [...newVersions], harmless, hasOtherFiles };
  }

  /** Returns the files that are only assumed to be outputs. Declared and ignored files need no warning. */
  #guessedOutputs(): string[] {
    const { observations, isIgnored } = this.#current.files;
    if (observations.changed.size === 0) return [];
    const groupFiles = (isNeeded: boolean) =>
      [...this.#groups.keys()].flatMap(({ kind, files }) =>
        (kind === "needed") === isNeeded ? files : [],
      );
    // Files that calls were seen to open need no warning either, because the version that they read is known.
    const knownFiles = new Set([
      ...groupFiles(true),
      ...Array.from(observations.reads(), ([path]) => path),
    ]);
    return [...new Set(groupFiles(false))].filter(
      (path) =>
        this.#fileComparer.outputs.isGuessed(path) && !knownFiles.has(path) && !isIgnored(path),
    );
  }
}
