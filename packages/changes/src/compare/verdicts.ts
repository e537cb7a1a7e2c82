// Decides whether a stored result is outdated or doubtful. Start at `Verdicts.of`, which collects all dependencies
// of a result, and returns a `Finding` for the changes among them. changes.ts has the rules for a single change.
//
// A result depends on:
// - what its call was seen to use, and what its process had kept from the import and from earlier calls;
// - the code, variables and software of its revision;
// - shared lists (shared-lists.ts), except for the files of which it has recorded a version itself: those that its
//   arguments, `needs` and its script name, and those nearby if it was not fully observed;
// - all of this for each attempt whose output it has read, or has found and left as it was.

import { addTo, getOrInsert } from "@acme/runtime/values";
import {
  type Coverage,
  type Dependency,
  isRead,
  keyOf,
  type SharedList,
  type Today,
  type ValueDependency,
  variablesName,
} from "../model/dependency.js";
import { type FileStamp, unknownFile } from "../model/file-versions.js";
import type { Attempt } from "../model/observations.js";
import type { ObservationGap } from "../model/observed-lines.js";
import { CallUses } from "./call-uses.js";
import {
  type CallFacts,
  type Change,
  leavesOthers,
  listedChange,
  observedChange,
} from "./changes.js";
import { Comparer, type Holder, type Viewpoint } from "./comparer.js";
import { type Difference, difference, isSameFile } from "./difference.js";
import { EditJudge } from "./edit-judge.js";
import { GrownLists } from "./grown-lists.js";
import type { DesiredState, Evidence } from "./plan-types.js";
import { leadsElsewhere } from "./pointers.js";
import type { RunOutputs } from "./run-outputs.js";
import { shadowFinder } from "./search-paths.js";
import { isSingleFile, SharedLists } from "./shared-lists.js";

/** A change, with the differences that the user accepts by accepting it. */
export interface Finding extends Change {
  /**
   * What has changed. `acceptNewCode` keeps a result despite `code` until an update, and despite `setting` for good.
   */
  readonly of: "data" | "code" | "setting";
  readonly differences: readonly Difference[];
}

/** A result, or an attempt that a result builds on. */
export interface Subject extends Holder {
  readonly codeHash: string | undefined;
  readonly endedMs: number;
  readonly isUnfinished?: boolean;
}

interface MapFacts {
  readonly outputs: RunOutputs;
  readonly updates: boolean;
  /** The files that a call names, by its number. */
  listsOf(id: number): readonly SharedList[];
  /** A path or pattern of a call's `makes` that nothing matches today. */
  missingOf(id: number): string | undefined;
  readonly hasGainedCalls: (sinceRevision: number) => boolean;
  /** Describes how today's code differs. */
  readonly code: DesiredState["code"] & { readonly reason: string };
  readonly shown: (path: string) => string;
}

/** The state of judging one subject. */
interface Inquiry extends CallFacts, Viewpoint, Pick<CallUses, "hasOwnVersion"> {
  readonly findings: Finding[];
}

const none: readonly never[] = [];

/**
 * Judges the results of one plan, and caches the comparisons that calls share. `#judge` goes through the kinds of
 * dependencies, with one `#judge…` method for each. `isSource` marks an attempt that is judged for the sake of its
 * outputs.
 */
export class Verdicts {
  readonly #evidence: Evidence;
  readonly #map: MapFacts;
  readonly #surroundings;
  readonly #runFacts;
  readonly #comparer: Comparer;
  readonly #edits: EditJudge;
  readonly #grownLists: GrownLists;
  readonly #sharedLists: SharedLists;
  readonly #lists = new Map<string, readonly Dependency[]>();
  readonly #outputsRead = new Map<readonly Dependency[], readonly Dependency[]>();

  constructor(evidence: Evidence, map: MapFacts) {
    const { today, activeUntilMs, isIgnored, observations, acceptances } = evidence;
    const { outputs, shown, updates } = map;
    this.#evidence = evidence;
    this.#map = map;
    const value: Today["value"] = (kind, name, before) =>
      kind === "version" ? map.code.version : today.value(kind, name, before);
    this.#surroundings = { today: { ...today, value }, outputs, activeUntilMs, isIgnored };
    const shadowed = shadowFinder(evidence);
    const { opened } = observations;
    const { isAcmes, pointers, cwd } = evidence;
    this.#runFacts = { outputs, opened, shown, shadowed, isAcmes, pointers, today, cwd };
    const accepted = acceptances.filter(({ untilUpdate }) => !(untilUpdate && updates));
    this.#comparer = new Comparer(this.#surroundings, accepted);
    this.#sharedLists = new SharedLists(evidence, outputs);
    this.#edits = new EditJudge(evidence, map.code);
    this.#grownLists = new GrownLists(evidence, this.#runFacts, map.hasGainedCalls);
  }

  /** Returns the changes that concern a result: for each list of its dependencies, the first of each verdict. */
  of(result: Subject): readonly Finding[] {
    return this.#withSources(result, this.#attemptsOf(result));
  }

  /** Why a result is not fully observed. Empty if it is. */
  gapsOf({ id, revision }: Pick<Subject, "id" | "revision">): readonly ObservationGap[] {
    const gaps = this.#evidence.observations.of(id, revision).flatMap((one) => one.gaps);
    return [...gaps, ...[this.#evidence.revisionOf(revision)?.gap ?? []].flat()];
  }

  /** Whether a result needs a snapshot, but had too many files around it. */
  isUnchecked(result: Subject): boolean {
    const { snapshot } = this.#evidence.revisionOf(result.revision) ?? {};
    if (snapshot === undefined || snapshot.files !== undefined) return false;
    return this.coverageOf(result) === "none" && !this.#hasNeeds(result);
  }

  coverageOf(subject: Subject, attempts = this.#attemptsOf(subject)): Coverage {
    const hasGaps = attempts.some(({ gaps }) => gaps.length > 0);
    return hasGaps ? "none" : this.#evidence.coverageOf(subject);
  }

  #attemptsOf({ id, revision }: Subject): readonly Attempt[] {
    return this.#evidence.observations.of(id, revision);
  }

  /** Whether `needs` replaces the snapshot. Added later, it does so only if its files are older than the call. */
  #hasNeeds({ id, revision, endedMs }: Subject): boolean {
    const { table, today } = this.#evidence;
    const needed = this.#map.listsOf(id).filter(({ source }) => source === "needed");
    const isKnown = (path: string) => {
      const { from = Infinity, mtimeMs } = table.at(path, revision) ?? today.file(path);
      return from <= revision || mtimeMs <= endedMs;
    };
    return needed.length > 0 && needed.every(({ files }) => files.every(isKnown));
  }

  /** Whether something that counts for all calls of a revision has changed, accepted or not. */
  hasOtherSettings(revision: number): boolean {
    const entries = [...this.#commonEntries(revision), ...this.#newSettings(revision)];
    return entries.some(
      (entry) =>
        difference(entry, { revision }, this.#surroundings) &&
        (entry[0] !== "pointer" || this.#leadsElsewhere(entry, revision)),
    );
  }

  /** Logins differ in variables that hold paths, and a new revision would end a call's series of starts. */
  #leadsElsewhere(pointer: ValueDependency, revision: number): boolean {
    const all = [...this.#evidence.observations.attempts.values()].flat();
    const attempts = all.filter((one) => one.revision === revision);
    const places = () => [...new Set(new CallUses(attempts, this.#evidence).places())];
    const coverage = this.#evidence.observations.hasGaps(revision) ? "none" : "all";
    return leadsElsewhere(pointer, { coverage, lists: [], places }, this.#runFacts);
  }

  /** The changes since an attempt, which its outputs therefore lack. */
  sinceAttempt(maker: Attempt): readonly Finding[] {
    return this.#withSources(this.#subjectOf(maker), [maker], true);
  }

  isAsToday(path: string, stamp: FileStamp): boolean {
    return isSameFile(path, stamp, this.#surroundings);
  }

  /** Whether an output is as the run left it, and otherwise the change, unless the user has accepted it. */
  ofOutput(path: string, stamp: FileStamp, maker: Attempt): readonly Finding[] | "as left" {
    if (this.isAsToday(path, stamp)) return "as left";
    const inquiry = { recorder: maker, accepted: this.#comparer.acceptedFor(maker) };
    const differences = this.#comparer.compare([["output", path, stamp]], inquiry);
    const reason = `${this.#map.shown(path)} was overwritten`;
    return differences.length === 0
      ? []
      : [{ verdict: "doubtful", reason, of: "data", differences }];
  }

  #subjectOf({ id, revision, endedMs, isUnfinished }: Attempt): Subject {
    return { id, revision, endedMs, isUnfinished, codeHash: this.#evidence.codeAt(revision) };
  }

  /** Judges a subject, and then each attempt whose outputs it builds on. Its acceptances apply to those too. */
  #withSources(subject: Subject, attempts: readonly Attempt[], isSource = false) {
    const acceptedFor = subject;
    const findings = this.#judge(subject, attempts, { acceptedFor, isSource });
    if (attempts.length === 0 || this.#evidence.observations.outputs.size === 0) return findings;
    const visited = new Set(attempts);
    for (const attempt of visited) {
      for (const source of this.#sourcesOf(attempt)) {
        if (visited.has(source)) continue;
        visited.add(source);
        const options = { acceptedFor, isSource: true };
        findings.push(...this.#judge(this.#subjectOf(source), [source], options));
      }
    }
    return findings;
  }

  #sourcesOf(attempt: Attempt): Attempt[] {
    const { observations, isIgnored, scripts } = this.#evidence;
    const isOutput = ([, path]: Dependency) =>
      observations.outputs.has(path) && !isIgnored(path) && !scripts.has(path);
    const [used = none, ...shared] = observations.listsOf(attempt);
    const sharedEntries = [...shared, attempt.persistent].flatMap((list) =>
      getOrInsert(this.#outputsRead, list, () => list.filter(isOutput)),
    );
    const entries = [...used.filter(isOutput), ...sharedEntries.filter(isRead)];
    return this.#map.outputs.sourcesOf(attempt, entries);
  }

  #judge(
    subject: Subject,
    attempts: readonly Attempt[],
    { acceptedFor, isSource }: { readonly acceptedFor: Subject; readonly isSource: boolean },
  ): Finding[] {
    const { id, revision } = subject;
    const coverage = this.coverageOf(subject, attempts);
    const uses = new CallUses(attempts, this.#evidence);
    const lists = this.#map.listsOf(id);
    const needs = (path: string) =>
      lists.some(({ source, files }) => source === "needed" && files.includes(path));
    const inquiry: Inquiry = {
      recorder: { id, revision, needs },
      accepted: this.#comparer.acceptedFor({ ...acceptedFor, revision }),
      findings: [],
      lists,
      coverage,
      reads: () => uses.reads(),
      places: () => uses.places(),
      mayGoBySize: (path, folder) => uses.mayGoBySize(path, folder, coverage),
      hasOwnVersion: (path) => uses.hasOwnVersion(path),
    };
    for (const attempt of attempts) this.#judgeObserved(attempt, inquiry, isSource);
    for (const list of lists) this.#judgeList(list, inquiry);
    this.#judgeRevision(subject, inquiry);
    const missing = isSource ? undefined : this.#map.missingOf(id);
    if (missing !== undefined) {
      const differences = this.#comparer.compare([["declared", missing, unknownFile]], inquiry);
      this.#addFindings(differences, inquiry, (one) =>
        observedChange(one, inquiry, this.#runFacts),
      );
    }
    if (coverage !== "all") {
      for (const list of this.#sharedLists.standIns(revision, coverage, this.#hasNeeds(subject)))
        if (!isSource || list.source !== "appeared") this.#judgeList(list, inquiry);
    }
    const { findings } = inquiry;
    if (!findings.some(({ isLoss }) => isLoss) || !uses.isAllGone(lists)) return findings;
    // The inputs of a call may be cleared away once its outputs exist, which are no worse for it.
    if (isSource) return findings.filter(({ isLoss }) => !isLoss);
    if (findings.some(({ differences }) => differences.some(leavesOthers))) return findings;
    return findings.map((one) => (one.isLoss ? { ...one, verdict: "doubtful" } : one));
  }

  #judgeObserved(attempt: Attempt, inquiry: Inquiry, isSource: boolean): void {
    const { observations, scripts } = this.#evidence;
    const isNamed = (path: string) =>
      inquiry.lists.some(
        ({ source, listing, files }) =>
          source !== "mentioned" && listing === undefined && files.includes(path),
      );
    const rule = (one: Difference) => {
      const [kind, name] = one.before;
      // Scripts count through the code's hash, but it knows only those that the call could have run.
      const isScript = scripts.has(name) && one.before[2] !== "absent";
      const isIgnorable = kind !== "declared" && kind !== "image";
      if (isScript || (isIgnorable && this.#isIgnored(name) && !isNamed(name))) return undefined;
      if (isSource && (kind === "output" || kind === "declared")) return undefined;
      if (kind !== "named") return observedChange(one, inquiry, this.#runFacts);
      const list = inquiry.lists.find(({ files }) => files.includes(name));
      return list && listedChange(one, list, inquiry, this.#runFacts);
    };
    const [used = none, ...shared] = observations.listsOf(attempt);
    this.#addFindings(this.#comparer.compare(used, inquiry), inquiry, rule);
    for (const list of shared)
      this.#addFindings(this.#comparer.compareOnce(list, inquiry), inquiry, rule);
    const persistent = this.#comparer.compareOnce(attempt.persistent, inquiry);
    if (persistent.length === 0) return;
    const earlierEntries = new Set(attempt.persistent.slice(0, attempt.persistentCount));
    // What the call has looked at or written itself replaces what its process had seen.
    const ownKeys = new Set(observations.listsOf(attempt).flat().map(keyOf));
    const isInherited = ({ before }: Difference) =>
      earlierEntries.has(before) &&
      (before[0] === "code" || !ownKeys.has(keyOf(before))) &&
      !attempt.outputs.some(([path]) => path === before[1]);
    this.#addFindings(persistent.filter(isInherited), inquiry, rule);
  }

  /** No pattern hides code. */
  #isIgnored(path: string): boolean {
    return this.#evidence.isIgnored(path) && !this.#evidence.helpers.has(path);
  }

  #judgeList(list: SharedList, inquiry: Inquiry): void {
    const { table, today, revisionOf } = this.#evidence;
    const { revision } = inquiry.recorder;
    const { source, files } = list;
    const [first = ""] = files;
    if (isSingleFile(list) && table.at(first, revision) === today.file(first)) return;
    const entries = this.#sharedLists.entriesOf(list, revision);
    const differences = isSingleFile(list)
      ? this.#comparer.compare(entries, inquiry)
      : this.#comparer.compareOnce(entries, inquiry);
    const isIgnorable = source === "folder" || source === "glob" || source === "mentioned";
    this.#addFindings(differences, inquiry, (one) => {
      const [kind, path] = one.before;
      if (kind !== "output" && inquiry.hasOwnVersion(path)) return undefined;
      if (isIgnorable && this.#isIgnored(path)) return undefined;
      const change = listedChange(one, list, inquiry, this.#runFacts);
      if (!change || kind !== "nearby" || !revisionOf(revision)?.snapshot?.changed?.includes(path))
        return change;
      const reason = `${change.reason} while unobserved calls ran, and is no declared output`;
      return { ...change, reason };
    });
  }

  #judgeRevision(subject: Subject, inquiry: Inquiry): void {
    const { revision, codeHash } = subject;
    const { scripts, isProgramAsPlanned } = this.#evidence;
    const compare = (entries: readonly Dependency[]) =>
      this.#comparer.compareOnce(entries, inquiry);
    const common = compare(this.#commonEntries(revision));
    const ownVersion = (): Dependency[] =>
      codeHash === undefined ? [] : [["version", "", codeHash]];
    const version = compare(getOrInsert(this.#lists, `version ${codeHash}`, ownVersion));
    const isEdit = ({ before: [kind] }: Difference) => kind === "module" || kind === "entries";
    const settings = this.#evidence.revisionOf(revision)?.settings ?? none;
    const edits =
      version.length > 0 || common.some(isEdit)
        ? this.#edits.reasonsFor(subject, settings, inquiry.accepted)
        : undefined;
    const outdated = (reason: string | undefined): Change | undefined =>
      reason === undefined ? undefined : { verdict: "outdated", reason };
    const rule = (one: Difference) => {
      const [kind, name] = one.before;
      if (kind === "entries") return outdated(name === variablesName ? undefined : edits?.data);
      if (scripts.has(name) || (kind === "module" && edits?.code === undefined)) return undefined;
      if (kind === "module" && edits?.code) return outdated(edits.code);
      if (kind === "program" && isProgramAsPlanned(name, revision)) return undefined;
      if (inquiry.coverage === "all" && this.#evidence.isOnlyMoved(one.before, revision))
        return undefined;
      return observedChange(one, inquiry, this.#runFacts);
    };
    this.#addFindings(common, inquiry, rule);
    if (codeHash === undefined) return;
    if (codeHash === this.#map.code.version || (version.length > 0 && edits?.code === undefined))
      this.#addFindings(compare(this.#newSettings(revision)), inquiry, rule);
    if (edits?.code === undefined) return;
    const { isUnnamed } = this.#map.code;
    const { reason } =
      (isUnnamed && inquiry.findings.find(({ of }) => of === "code")) || this.#map.code;
    // Whoever accepts the code also accepts its variables.
    const variables = common.filter(({ before }) => keyOf(before) === `entries ${variablesName}`);
    this.#addFindings([...version, ...variables], inquiry, () => outdated(edits.code || reason));
  }

  #commonEntries(revision: number): readonly Dependency[] {
    return getOrInsert(this.#lists, `common ${revision}`, () => [
      ...(this.#evidence.observations.common.get(revision) ?? []),
      ...(this.#evidence.revisionOf(revision)?.settings ?? []),
    ]);
  }

  /** The variables that the same code has today, but that were not set in a revision. */
  #newSettings(revision: number): readonly Dependency[] {
    return getOrInsert(this.#lists, `new ${revision}`, () => {
      const known = this.#evidence.revisionOf(revision)?.settings.map(keyOf);
      return this.#evidence.settings.flatMap(([kind, name]): Dependency[] => {
        if (known?.includes(`${kind} ${name}`) !== false) return [];
        return kind === "variable" || kind === "pointer" ? [[kind, name, ""]] : [];
      });
    });
  }

  /** Applies a rule to differences, and adds a finding for the first of each origin and verdict. */
  #addFindings(
    differences: readonly Difference[],
    inquiry: Inquiry,
    rule: (difference: Difference) => Change | undefined,
  ): void {
    if (differences.length === 0) return;
    const { findings, recorder } = inquiry;
    const byOrigin = new Map<Finding["of"], Difference[]>();
    for (const one of differences) addTo(byOrigin, this.#originOf(one.before), one);
    for (const [of, all] of byOrigin) {
      const seen = new Set<string>();
      for (const one of all) {
        const usual = rule(one);
        const change =
          usual && (this.#grownLists.doubtFor(one, inquiry, recorder.revision) ?? usual);
        const kind = `${change?.verdict} ${change?.isLoss === true}`;
        if (change && !seen.has(kind)) findings.push({ ...change, of, differences: all });
        // Stop at an outdating change that is not a deletion, since nothing is more severe.
        if (seen.add(kind).has("outdated false")) break;
      }
    }
  }

  #originOf([kind, name]: Dependency): Finding["of"] {
    const { codeData, helpers, settings } = this.#evidence;
    if (codeData.has(name) || (kind === "variable" && settings.some((one) => one[1] === name)))
      return "setting";
    if (helpers.has(name) || (kind === "entries" && name === variablesName)) return "code";
    return /^(?:code|module|version|software|image|program|search|interpreter|config)$/.test(kind)
      ? "code"
      : "data";
  }
}
