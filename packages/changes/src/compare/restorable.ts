// When the user undoes an edit, a result from before that edit may be valid again. `isRestorable` checks that for
// one stored version of a result: its dependencies must be unchanged, and its output files intact.
import { isLog } from "../exemptions/file-names.js";
import type { FileStamp } from "../model/file-versions.js";
import type { Attempt } from "../model/observations.js";
import { type Output, wholeRun } from "../model/observed-lines.js";
import type { Evidence, ResultInfo } from "./plan-types.js";
import type { RunOutputs } from "./run-outputs.js";
import type { Subject, Verdicts } from "./verdicts.js";

/** The revision under which a result's call ran, and by which its dependencies are recorded. */
export const computedUnder = ({ revision, origin }: ResultInfo): number => origin?.[0] ?? revision;

export const subjectOf = (id: number, result: ResultInfo): Subject => ({
  id,
  revision: computedUnder(result),
  codeHash: result.codeHash,
  endedMs: result.endedMs,
  setAside: result.origin && [result.origin[1], result.revision],
});

/** Describes a result that is restored in place. No other result replaced it, so all accepted changes still apply. */
export const inPlace = (result: ResultInfo, nextRevision: number): ResultInfo => ({
  revision: result.revision,
  origin: result.origin ?? [result.revision, nextRevision],
  codeHash: result.codeHash,
  endedMs: result.endedMs,
});

interface RunView {
  readonly evidence: Evidence;
  readonly outputs: RunOutputs;
  readonly verdicts: Verdicts;
}

/** Whether nothing that a version depends on has changed, and its output files are as it left them. */
export function isRestorable(subject: Subject, run: RunView): boolean {
  const { verdicts } = run;
  if (verdicts.of(subject).length > 0 || verdicts.isUnchecked(subject)) return false;
  const { observations, revisionOf } = run.evidence;
  const own = observations.of(subject.id, subject.revision);
  const left = new Map(own.flatMap((one) => productsOf(one, run)));
  const isAsLeft = (path: string) => {
    const stamp = left.get(path);
    return stamp !== undefined && verdicts.isAsToday(path, stamp);
  };
  if (![...left].every(([path, stamp]) => stamp === undefined || isAsLeft(path))) return false;
  if (verdicts.coverageOf(subject) === "all") return true;
  // Its outputs are not all known, so whatever was written since may have replaced one.
  const recorded = revisionOf(subject.revision)?.revision ?? subject.revision;
  const later = [subject.id, wholeRun]
    .flatMap((id) => observations.attempts.get(id) ?? [])
    .filter(({ revision }) => revision > recorded);
  return later.flatMap((one) => productsOf(one, run)).every(([path]) => isAsLeft(path));
}

/** The files that hold an attempt's work: not its logs, nor what calls append to or overwrite in turn. */
function productsOf(
  attempt: Attempt,
  { outputs, evidence }: RunView,
): (readonly [path: string, stamp: FileStamp | undefined])[] {
  const isProduct = ([path, how]: Output) =>
    how === "made"
      ? !outputs.isShared(path)
      : attempt.used.some(([kind, name]) => kind === "updated" && name === path);
  return attempt.outputs
    .filter((output) => isProduct(output) && !isLog(output[0]) && !evidence.isIgnored(output[0]))
    .map(([path, , stamp]) => [path, stamp]);
}
