// The rules that say what a difference means for one call: its result is outdated if it used what has changed,
// doubtful if it may have used it, and otherwise current. `docs/reference/reruns.md` has them as a table.
//
// verdicts.ts calls `observedChange` for what the call was seen to use, and `listedChange` for the entries of shared
// lists. Both return undefined if the difference does not matter.

import { isIncidental, isLog, isNote, isProjectText } from "../exemptions/file-names.js";
import { rerunLimits } from "../limits.js";
import {
  type Coverage,
  isFileDependency,
  isValueDependency,
  ownImage,
  privateStateMark,
  type SharedList,
  unansweredImage,
} from "../model/dependency.js";
import { familyOf, folderOf, typeOf } from "../model/file-names.js";
import { type FileStamp, isAbsent } from "../model/file-versions.js";
import { describeRead, noRun, parseRead } from "../model/run-reads.js";
import type { Difference } from "./difference.js";
import type { Evidence } from "./plan-types.js";
import { leadsElsewhere } from "./pointers.js";
import type { RunOutputs } from "./run-outputs.js";
import type { ShadowFinder } from "./search-paths.js";

export interface Change {
  readonly verdict: "outdated" | "doubtful";
  /** Names what has changed, as in `data/s01.txt was deleted`. */
  readonly reason: string;
  /** Set if something was deleted. The result is merely doubtful if all files that the call read are gone. */
  readonly isLoss?: boolean;
  /** The table or list, if it has only gained items; see grown-lists.ts. */
  readonly grownList?: string;
}

/** What the rules need to know about a call. */
export interface CallFacts {
  readonly coverage: Coverage;
  readonly lists: readonly SharedList[];
  /** The files that it has read, and the folders that hold them, with a final slash. */
  reads(): ReadonlySet<string>;
  /** The paths that it has read, listed or found. */
  places(): readonly string[];
  /** Whether the call may have asked for this file's size unobserved, and has read no file below the folder. */
  mayGoBySize(path: string, folder: string): boolean;
}

export interface RunFacts extends Pick<Evidence, "isAcmes" | "pointers" | "today" | "cwd"> {
  readonly outputs: RunOutputs;
  /** The files that any call has read. */
  readonly opened: ReadonlySet<string>;
  readonly shadowed: ShadowFinder;
  /** Formats a path for messages. */
  readonly shown: (path: string) => string;
}

/** The meaning of a difference in what a call was seen to use. */
export function observedChange(
  difference: Difference,
  call: CallFacts,
  run: RunFacts,
): Change | undefined {
  const { before, now } = difference;
  const [kind, name] = before;
  if (before[0] === "pointer") {
    const event =
      now[2] === "" ? "no longer leads to the files that were read" : "leads to other files";
    const reason = `the variable ${name} ${event}`;
    return leadsElsewhere(before, call, run) ? { verdict: "doubtful", reason } : undefined;
  }
  if (kind === "image") return imageChange(difference, run);
  if (isValueDependency(now)) return valueChange(difference, run);
  if (kind === "listing") return listingChange(difference, call, run);
  if (kind === "glob") return namesChange("outdated", unseenNames(difference, call), run);
  const path = run.shown(name);
  const isLoss = isAbsent(now[2] as FileStamp);
  if (kind === "cache")
    return {
      verdict: "doubtful",
      reason: `the cache entry ${path} ${isLoss ? "is gone" : "changed"}`,
    };
  if ((kind === "output" || kind === "declared") && !difference.isUnsure) {
    const verdict = kind === "output" ? "doubtful" : "outdated";
    return { verdict, reason: `${path} ${isLoss ? "is missing" : "was overwritten"}` };
  }
  const isUpdatedBySeveral =
    run.outputs.isShared(name) && run.outputs.get(name)?.writers.some(({ how }) => how !== "made");
  return fileChange(isUpdatedBySeveral ? "doubtful" : "outdated", difference, run);
}

/** Describes a file as changed, new or deleted. If its content may be the same, the verdict is `doubtful`. */
function fileChange(
  verdict: Change["verdict"],
  { before, now, isUnsure }: Difference,
  { shown }: RunFacts,
): Change {
  if (isUnsure)
    return { verdict: "doubtful", reason: `${shown(before[1])} was touched, and may have changed` };
  const [wasAbsent, isLoss] = [before, now].map((one) => isFileDependency(one) && isAbsent(one[2]));
  const event = isLoss ? "was deleted" : wasAbsent ? "is new" : "changed";
  return { verdict, reason: `${shown(before[1])} ${event}`, isLoss: isLoss === true };
}

const keyNameOf = (state: string): string =>
  state.slice(0, Math.max(0, state.indexOf(privateStateMark)));

/** Without its image, a result is no worse than before, and cannot be computed again. */
function imageChange({ before, now }: Difference, { shown }: RunFacts): Change {
  const [, name] = before;
  if (before[2] === unansweredImage || now[2] === unansweredImage)
    return { verdict: "doubtful", reason: `the id of the image ${name} was not given in time` };
  const verdict = before[2] === "" || now[2] === "" ? "doubtful" : "outdated";
  const describe = (one: string) => (one === "" ? "no image" : `the image ${shown(one)}`);
  const [was = name, is = name] =
    name === ownImage ? [before, now].map(([, , state]) => `${state}`.replace(/^\S* /, "")) : [];
  if (was !== is)
    return { verdict, reason: `acme ran in ${describe(was)}, and now runs in ${describe(is)}` };
  return { verdict, reason: `${describe(is)} ${now[2] === "" ? "is gone" : "changed"}` };
}

function valueChange(
  { before, now }: Difference,
  { shown, shadowed }: RunFacts,
): Change | undefined {
  const [kind, name, oldState] = before;
  const newState = now[2];
  const doubt = (reason: string): Change => ({ verdict: "doubtful", reason });
  if (kind === "interpreter") return doubt(`the interpreter was ${oldState}, and is ${newState}`);
  if (kind === "config") return doubt(`${name} has other settings for modules`);
  if (kind === "streams") return doubt(`calls drew from copies of the random generator ${name}`);
  if (kind === "context") return doubt(`the ${name.slice(1)} changed`);
  if (kind === "setting") return { verdict: "outdated", reason: `${name} changed` };
  if (kind === "program") return doubt(`${name} was ${oldState}, and is ${newState}`);
  if (kind === "result") {
    if (newState === noRun) return doubt(`the run ${shown(parseRead(name).folder)} is gone`);
    const event = oldState === noRun ? "is new" : "changed";
    return { verdict: "outdated", reason: `${describeRead(name, shown)} ${event}` };
  }
  if (kind === "search") {
    const loaded = shadowed(`${oldState}`, `${newState}`);
    return loaded === undefined ? undefined : doubt(`${name} now leads to another ${loaded}`);
  }
  if (kind === "software") {
    const isVersion = !`${oldState}`.startsWith("#");
    if (newState === "")
      return doubt(`${isVersion ? oldState : shown(name)} is no longer installed`);
    return doubt(
      isVersion ? `${oldState} is now ${newState}` : `${shown(name)} has another version`,
    );
  }
  if (kind === "variable") {
    const [, functionName] = /^BASH_FUNC_(.*)(?:%%|\(\))$/.exec(name) ?? [];
    const subject = functionName ? `the shell function ${functionName}` : `the variable ${name}`;
    const [oldKey, newKey] = [oldState, newState].map((one) => keyNameOf(`${one}`));
    if (oldKey && newKey && oldKey !== newKey)
      return doubt(
        `${subject} may be a secret, and was recorded by another user or with another ACME_HOME`,
      );
    return {
      verdict: "outdated",
      reason: `${subject} ${newState === "" ? "is no longer set" : "changed"}`,
    };
  }
  const isLoss = newState === (kind === "path" ? "absent" : "");
  const event = oldState === "absent" ? "is new" : kind === "link" ? "leads elsewhere" : "changed";
  return {
    verdict: "outdated",
    reason: `${shown(name)} ${isLoss ? "was deleted" : event}`,
    isLoss,
  };
}

/**
 * Whether a list has lost a file but still has others of that type. The inputs were then not simply cleared away, and a
 * call may now pick another file.
 */
export function leavesOthers({ now: [, , state], removed }: Difference): boolean {
  const names = Array.isArray(state) ? state : (state as { readonly names?: string[] }).names;
  const types = new Set(removed.map(typeOf));
  return names?.some((name) => types.has(typeOf(name))) === true;
}

type Names = Pick<Difference, "added" | "removed">;

/** Drops the added files that the call has read. It saw them, even if its worker had listed the folder earlier. */
const unseenNames = ({ added, removed }: Names, call: CallFacts): Names => ({
  added: added.filter((path) => !call.reads().has(path)),
  removed,
});

function namesChange(
  verdict: Change["verdict"],
  { added: [added], removed: [removed] }: Names,
  { shown }: RunFacts,
): Change | undefined {
  if (added !== undefined) return { verdict, reason: `${shown(added)} is new` };
  if (removed === undefined) return undefined;
  return { verdict, reason: `${shown(removed)} was deleted`, isLoss: true };
}

/** In a listing, acme's own files and the folders of runs are alike, and unlike all others. */
const acmesKind = "acme";

const isBelow = ({ source, listing }: SharedList, path: string): boolean =>
  source === "folder" && `${path}/`.startsWith(listing?.slice(0, -1) ?? "\0");

/**
 * Without a pattern, the types that a call read in a folder show what it was looking for. If it read every
 * `.csv` there, it would read a new one. If it read some, it might, and if it read only other types, it would not.
 */
function listingChange(difference: Difference, call: CallFacts, run: RunFacts): Change | undefined {
  const [, folder, names] = difference.before as readonly [string, string, readonly string[]];
  const reads = call.reads();
  const readCounts = new Map<string, number>();
  const counts = new Map<string, number>();
  const kindOf = (path: string) => (run.isAcmes(path) ? acmesKind : typeOf(path));
  const oldPaths = names
    .map((name) => `${folder}/${name}`)
    .filter((path) => !run.outputs.get(path));
  for (const path of oldPaths) {
    const kind = kindOf(path);
    counts.set(kind, (counts.get(kind) ?? 0) + 1);
    if (reads.has(path)) readCounts.set(kind, (readCounts.get(kind) ?? 0) + 1);
  }
  const readFamilies = new Set(Array.from(readCounts.keys(), familyOf));
  const notes = oldPaths.filter(isNote);
  const areNotesData =
    notes.some((path) => reads.has(path)) ||
    2 * notes.filter((path) => !isProjectText(path)).length > oldPaths.length;
  // `cp -r` and `tar` read whatever there is. A folder with just one type cannot show that.
  const mayReadAnyType = readFamilies.size > 1 && oldPaths.every((path) => reads.has(path));
  // `find` cannot be told from `ls` in a folder without subfolders.
  const mayBeEntered = (path: string) =>
    kindOf(path) === "/" && !counts.has("/") && holdsFamily(path, readFamilies, run);
  const verdictFor = (path: string) => {
    const kind = kindOf(path);
    const readCount = readCounts.get(kind);
    if (reads.has(path) || (readCount !== undefined && readCount === counts.get(kind)))
      return "outdated";
    if (isNote(path)) {
      if (!areNotesData) return undefined;
    } else if (readCount === undefined && !readFamilies.has(familyOf(kind))) {
      const isAside = kind === acmesKind || isIncidental(path);
      // A walk through the project also lists the folders of runs, which mostly hold acme's files.
      const isLikeMost = isMostCommon(kind, counts) && !run.isAcmes(`${folder}/`);
      if (isAside && (readCounts.size > 0 || !isLikeMost)) return undefined;
      if (readCounts.size > 0 && !mayReadAnyType && !mayBeEntered(path)) return undefined;
    }
    // The user has passed this folder as an argument, so its files are certainly input.
    return call.lists.some((list) => isBelow(list, folder)) ? "outdated" : "doubtful";
  };
  const { added, removed } = unseenNames(difference, call);
  const withVerdict = (verdict: Change["verdict"]) => {
    const first = (paths: readonly string[]) =>
      [paths.find((one) => verdictFor(one) === verdict) ?? []].flat();
    return namesChange(verdict, { added: first(added), removed: first(removed) }, run);
  };
  return withVerdict("outdated") ?? withVerdict("doubtful");
}

/** Whether a file of one of these families is below a folder, or may be because there is too much to search. */
function holdsFamily(top: string, families: ReadonlySet<string>, run: RunFacts): boolean {
  const folders = [top];
  for (const folder of folders) {
    if (folders.length > rerunLimits.searchedSubfolders) return true;
    for (const name of run.today.names(folder.slice(0, -1))) {
      const path = folder + name;
      if (run.isAcmes(path) || run.outputs.get(path) || isNote(path)) continue;
      if (name.endsWith("/")) folders.push(path);
      else if (families.has(familyOf(typeOf(name)))) return true;
    }
  }
  return false;
}

/** Figures and documents are data in a folder that mostly holds such files. */
const isMostCommon = (type: string, counts: ReadonlyMap<string, number>): boolean =>
  2 * (counts.get(type) ?? 0) > [...counts.values()].reduce((sum, count) => sum + count, 0);

/** The meaning of a difference in a shared list. */
export function listedChange(
  difference: Difference,
  list: SharedList,
  call: CallFacts,
  run: RunFacts,
): Change | undefined {
  const { before, now } = difference;
  const [kind, path] = before;
  const { source, isCommon } = list;
  if (source === "snapshot") return fileChange("doubtful", difference, run);
  if (source === "appeared") return observedChange(difference, call, run);
  if (kind === "contents") return contentsChange(difference, list, call, run);
  if (source === "needed") return fileChange("outdated", difference, run);
  if (run.outputs.get(path) !== undefined) return undefined;
  if (call.coverage !== "none") {
    const isReadByOtherCalls = isCommon && run.opened.has(path);
    if (isReadByOtherCalls || source === "mentioned" || source === "glob") return undefined;
    // `stat -c %s` looks like `test -f`. In a folder that a program was given for nothing else, sizes count.
    const isResized = (before[2] as FileStamp).bytes !== (now[2] as FileStamp).bytes;
    const countsBySize = () =>
      isResized &&
      !isLog(path) &&
      !isNote(path) &&
      call.mayGoBySize(path, folderOf(list.listing ?? ""));
    if (source === "folder" && !countsBySize()) return undefined;
  } else if (source === "folder" && (isLog(path) || isProjectText(path))) return undefined;
  return fileChange("outdated", difference, run);
}

/** The meaning of files that were added to or removed from a named folder or glob. */
function contentsChange(
  difference: Difference,
  { source, files, listing = "" }: SharedList,
  call: CallFacts,
  run: RunFacts,
): Change | undefined {
  if (source === "needed") return { verdict: "outdated", reason: `${run.shown(listing)} changed` };
  if (source === "glob") return namesChange("outdated", difference, run);
  if (call.coverage === "all") return undefined;
  const { names = [] } = difference.before[2] as { readonly names?: readonly string[] };
  const inputs = names.filter((name) => !run.outputs.get(`${folderOf(listing)}/${name}`));
  // A folder that was created for outputs is not an input, whatever else is put there later.
  if (inputs.length === 0 && files.some((path) => run.outputs.get(path))) return undefined;
  const types = new Set(inputs.map(typeOf));
  const hasNotes = inputs.some((name) => isNote(name) && !isProjectText(name));
  const isData = (path: string) =>
    isNote(path)
      ? hasNotes && !isProjectText(path)
      : !isIncidental(path) || types.has(typeOf(path));
  const { added, removed } = difference;
  return namesChange(
    "outdated",
    { added: added.filter(isData), removed: removed.filter(isData) },
    run,
  );
}
