// A call may reuse a file that an earlier call wrote, such as a cache or a checkpoint. That is wrong if the file is
// "stale", meaning that a fresh run would not produce it as it is. `findStaleOutputs` lists these files: for
// example, the dependencies of the call that made one have changed, that call was removed, or the file was
// overwritten.
import { getOrInsert } from "@acme/runtime/values";
import { isRead } from "../model/dependency.js";
import { isAbsent } from "../model/file-versions.js";
import type { Attempt } from "../model/observations.js";
import type { StaleOutput } from "../model/observed-lines.js";
import type { Evidence } from "./plan-types.js";
import type { RunOutputs } from "./run-outputs.js";
import type { Finding, Verdicts } from "./verdicts.js";

interface RunView {
  readonly outputs: RunOutputs;
  readonly verdicts: Verdicts;
  /** Whether a call is no longer among the inputs. */
  isRemoved(id: number): boolean;
  shown(path: string): string;
}

const otherArguments: Finding = {
  verdict: "outdated",
  reason: "the call that made it is no longer among the inputs",
  of: "data",
  differences: [],
};

/**
 * Returns the other files that both the maker of `path` and the call's last attempt have updated, if that attempt
 * failed because `path` was stale. Its own write may hide the change, as to a database, that made `path` stale.
 */
function hiddenChanges(path: string, maker: Attempt, last: Attempt | undefined): string[] {
  if (last === undefined || last.hasSucceeded || !last.stale.includes(path)) return [];
  const updated = ({ used }: Attempt) =>
    used.flatMap(([kind, name]) => (kind === "updated" ? name : []));
  return updated(last).filter((name) => name !== path && updated(maker).includes(name));
}

/** Returns each stale output that still exists, with the changes that make it stale. */
export function findStaleOutputs(
  { observations, today, isIgnored, scripts }: Evidence,
  { outputs, verdicts, isRemoved, shown }: RunView,
): (StaleOutput & { readonly findings: readonly Finding[] })[] {
  const findingsByMaker = new Map<Attempt, readonly Finding[]>();
  let inUse: ReadonlySet<string> | undefined;
  // What the remaining calls have used, such as a shared index, is not particular to its maker's arguments.
  const isInUse = (path: string) => {
    inUse ??= observations.outputsUsed((one) => one.hasSucceeded && !isRemoved(one.id));
    return inUse.has(path);
  };
  return [...observations.outputs].flatMap(([path, { stamp, writers }]) => {
    const makers = outputs.makersOf(path);
    const [maker] = makers;
    if (maker === undefined || stamp === undefined || isIgnored(path) || scripts.has(path))
      return [];
    const isFolder = writers.some(({ how }) => how === "folder");
    const isThere = isFolder
      ? today.value("path", path) === "folder"
      : !isAbsent(stamp) && !isAbsent(today.file(path));
    if (!isThere) return [];
    const overwritten = isFolder ? "as left" : verdicts.ofOutput(path, stamp, maker);
    if (overwritten !== "as left" && outputs.isShared(path)) return [];
    const isOrphan = overwritten === "as left" && isRemoved(maker.id) && !isInUse(path);
    const findings = [
      ...makers.flatMap((one) =>
        getOrInsert(findingsByMaker, one, () => verdicts.sinceAttempt(one)),
      ),
      ...(overwritten === "as left" ? [] : overwritten),
      ...(isOrphan ? [otherArguments] : []),
      ...hiddenChanges(path, maker, observations.attempts.get(maker.id)?.at(-1)).map(
        (file): Finding => ({ ...otherArguments, reason: `${shown(file)} changed` }),
      ),
    ];
    const reason = findings[0]?.reason;
    const scope = isOrphan ? "any" : overwritten === "as left" ? undefined : "maker";
    return reason === undefined
      ? []
      : { path, stamp: today.file(path), maker: maker.id, scope, reason, findings };
  });
}

/**
 * Returns the stale outputs that several pending calls read last time, although another call had made them. Whichever
 * call comes first makes such a file, as it does FreeSurfer's `fsaverage`, so nothing will replace it.
 */
export function sharedStaleOutputs(
  stale: readonly StaleOutput[],
  pending: readonly number[],
  { attempts }: Evidence["observations"],
): (StaleOutput & { readonly readers: number })[] {
  const shared = new Map(stale.map((one) => [one.path, { ...one, readers: 0 }]));
  for (const id of shared.size > 0 ? pending : []) {
    for (const entry of attempts.get(id)?.at(-1)?.used ?? []) {
      const output = isRead(entry) ? shared.get(entry[1]) : undefined;
      if (output !== undefined && output.maker !== id && output.scope !== "maker")
        output.readers += 1;
    }
  }
  return [...shared.values()].filter(({ readers }) => readers > 1);
}
