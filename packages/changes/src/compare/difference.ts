// A dependency is something that a call used, such as a file, a folder listing or a variable, with the state that
// it saw. `difference` compares one dependency with today's state. A file that the run has written itself does not
// count as changed, as long as it is still as the run left it.
import {
  type Dependency,
  type FileDependency,
  isNamesDependency,
  isValueDependency,
  type NamesDependency,
  type Today,
  type ValueDependency,
} from "../model/dependency.js";
import {
  compareVersions,
  type FileStamp,
  type FileVersion,
  hasSameContent,
  hasSameSizeAndTime,
  isAbsent,
  isSameButForCtime,
} from "../model/file-versions.js";
import { expandGlob } from "../model/globs.js";
import { wholeRun } from "../model/observed-lines.js";
import { withoutMark } from "../model/run-reads.js";
import type { RunOutputs } from "./run-outputs.js";

/** What a comparison needs to know besides the entry: today's state, and what the run itself has written. */
export interface Surroundings {
  readonly today: Today;
  readonly outputs: RunOutputs;
  /** The latest time at which any call of the run may have been running. */
  readonly activeUntilMs: number;
  /** Whether the user has excluded a path. */
  readonly isIgnored: (path: string) => boolean;
}

export interface Difference {
  readonly before: Dependency;
  readonly now: Dependency;
  /** For a list of names, the paths that it has gained and lost. */
  readonly added: readonly string[];
  readonly removed: readonly string[];
  /** Set for a file whose metadata has changed, and whose content may be the same. */
  readonly isUnsure?: boolean;
}

/** The attempt that recorded an entry. `id` is undefined for entries that calls share. */
export interface Recorder {
  readonly revision: number;
  readonly id?: number | undefined;
  /** Whether its call declares a file as input, so that no other call may replace it. */
  needs?(path: string): boolean;
}

/** Returns how an entry differs from today's state, or undefined if it does not. */
export function difference(
  entry: Dependency,
  recorder: Recorder,
  surroundings: Surroundings,
): Difference | undefined {
  if (isNamesDependency(entry)) return namesDifference(entry, surroundings);
  if (entry[0] === "contents") return contentsDifference(entry, surroundings);
  if (isValueDependency(entry)) {
    const now = changedValue(entry, recorder, surroundings);
    return now && { before: entry, now, added: [], removed: [] };
  }
  const now = changedFile(entry, recorder, surroundings);
  return (
    now && { before: entry, now, added: [], removed: [], isUnsure: isUnsure(entry, surroundings) }
  );
}

/**
 * Whether a file's metadata has changed while its content may be the same. A file that the run itself has written anew
 * counts as changed, even if its samples are the same.
 */
function isUnsure([, path, before]: FileDependency, surroundings: Surroundings): boolean {
  const { today, outputs } = surroundings;
  if (compareVersions(today.withHash(path, before), today.file(path)) !== "unsure") return false;
  const left = outputs.get(path)?.stamp;
  return left === undefined || !isSameFile(path, left, surroundings);
}

/** Returns the entry with today's value, or undefined if it is unchanged or the run itself has changed it. */
function changedValue(
  [kind, name, before]: ValueDependency,
  recorder: Recorder,
  { today, outputs }: Surroundings,
): ValueDependency | undefined {
  const now = today.value(kind, name, before) ?? before;
  // Software whose version was not recorded cannot be compared.
  if (now === before || (kind === "software" && before === "")) return undefined;
  if (kind === "result" && withoutMark(now) === withoutMark(before)) return undefined;
  const left = outputs.get(name);
  if (left === undefined || kind === "image") return [kind, name, now];
  // Another call may have written the path since. Only its disappearance is somebody else's doing.
  const isLost = kind === "path" && now === "absent" && left.stamp && !isAbsent(left.stamp);
  // The loss of a folder that the run made matters only to the call whose outputs it held.
  const concernsCall =
    before !== "folder" || outputs.makersOf(name).some(({ id }) => id === recorder.id);
  return isLost && concernsCall && !outputs.isShared(name) ? [kind, name, now] : undefined;
}

/** Returns the entry with today's version, or undefined if it is unchanged or the run's own writes explain it. */
function changedFile(
  [kind, path, before]: FileDependency,
  recorder: Recorder,
  surroundings: Surroundings,
): FileDependency | undefined {
  const { today, outputs } = surroundings;
  const now = today.file(path);
  if (isSameFile(path, before, surroundings)) return undefined;
  if (kind === "nearby" && isAsInSnapshot(today.withHash(path, before), now)) return undefined;
  const left = outputs.get(path);
  if (left === undefined || (kind === "declared" && isAbsent(now))) return [kind, path, now];
  const isShared = outputs.isShared(path);
  if (kind === "output" && isShared) return undefined;
  if (left.stamp && !isSameFile(path, left.stamp, surroundings)) return [kind, path, now];
  // The run has left it so. That is a change only if one other call has replaced it in a later revision.
  const { id, revision } = left.last;
  const isLater = revision > recorder.revision || recorder.needs?.(path) === true;
  const isReplaced = isLater && id !== recorder.id && id !== wholeRun;
  return isReplaced && !isShared ? [kind, path, now] : undefined;
}

/** A snapshot reads no files, so it goes by size and time, unless hashes are known for another reason. */
const isAsInSnapshot = (before: FileStamp, now: FileStamp): boolean =>
  hasSameSizeAndTime(before, now) &&
  compareVersions({ ...before, ino: undefined }, now) !== "other";

export function isSameFile(
  path: string,
  before: FileStamp,
  { today, activeUntilMs }: Surroundings,
): boolean {
  const now = today.file(path);
  if (before === now) return true;
  if (isAbsent(before) || isAbsent(now)) return isAbsent(before) === isAbsent(now);
  const likeness = compareVersions(today.withHash(path, before), now);
  if (likeness !== "unsure") return likeness === "same";
  // A call's `chmod +x` or `ln` renews only the ctime, and leaves a version that was never hashed.
  return (now.ctimeMs ?? 0) <= activeUntilMs && isSameButForCtime(before, now);
}

function namesDifference(entry: NamesDependency, surroundings: Surroundings) {
  const [kind, name, before] = entry;
  const { today } = surroundings;
  const now = kind === "glob" ? expandGlob(name, today.names) : today.names(name);
  const changes = changedNames(kind === "glob" ? "" : `${name}/`, before, now, surroundings);
  return changes && { before: entry, now: [kind, name, now] as const, ...changes };
}

function contentsDifference(entry: FileDependency, surroundings: Surroundings) {
  const [kind, listing, before] = entry;
  const now: FileVersion = surroundings.today.file(listing);
  if (hasSameContent(before, now)) return undefined;
  // For `needs`, only a hash of the names is stored.
  const changes =
    before.names === undefined
      ? { added: [], removed: [] }
      : changedNames(listing.slice(0, -1), before.names, now.names ?? [], surroundings);
  return changes && { before: entry, now: [kind, listing, now] as const, ...changes };
}

function changedNames(
  prefix: string,
  before: readonly string[],
  now: readonly string[],
  { outputs, isIgnored }: Surroundings,
): Pick<Difference, "added" | "removed"> | undefined {
  if (before.length === now.length && before.every((name, at) => name === now[at]))
    return undefined;
  const onlyIn = (names: readonly string[], others: readonly string[]) => {
    const known = new Set(others);
    return names.flatMap((name) =>
      known.has(name) || isIgnored(prefix + name) ? [] : prefix + name,
    );
  };
  const added = onlyIn(now, before).filter((path) => !outputs.explainsNew(path));
  const removed = onlyIn(before, now).filter((path) => outputs.get(path) === undefined);
  return added.length + removed.length === 0 ? undefined : { added, removed };
}
