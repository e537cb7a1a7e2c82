// Records what calls depend on, so that a later run can tell which results are outdated. Each slot has
// one `SessionWatch` per session (a start or resume of a run), which `sessionWatch` returns. It turns raw file
// accesses into dependencies (`activityOf`), notices calls that overwrite each other's files (`disturbanceOf`),
// stores what many calls share only once (`new…Entry`, `toLists`), and writes it all before the results (`flush`).

import { hash, randomUUID } from "node:crypto";
import { readFileSync, realpathSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { CallRecords } from "@acme/changes/records";
import {
  type AttemptLine,
  containerVariables,
  type Dependency,
  type FileActivity,
  fileActivity,
  findProgram,
  isChosenByPath,
  isContainerVariable,
  isFileDependency,
  isUntouched,
  isUsersVariable,
  LargeFiles,
  type ObservedLine,
  ownImage,
  SeenFolders,
  type StaleOutput,
  scriptText,
  softwareVersion,
  stampOf,
  UserFiles,
  variablesNamedIn,
  wholeRun,
  workersImage,
} from "@acme/changes/records";
import type { CodeUse } from "@acme/protocol";
import { appendObserved } from "@acme/runs/write";
import { perSlot } from "@acme/runtime/task";
import { getOrInsert, orElse } from "@acme/runtime/values";
import type { DeclaredFiles } from "../command/declared-files.js";
import type { CommandSpec } from "../command/program-result.js";
import { observerLimits } from "../limits.js";
import {
  type Disturbance,
  type DisturbanceRules,
  findDisturbance,
} from "../observe/overwrites/disturbance.js";
import { OverwriteLogs } from "../observe/overwrites/overwrite-log.js";

/** The settings for observing the calls of a plan. */
export interface WatchRules {
  /** The folder to which observations are written. */
  readonly folder: string;
  /** The folder of the overwrite logs. */
  readonly overwrites: string;
  /** The regular expressions of `ignore`, for absolute paths and those relative to `cwd`. */
  readonly ignored: readonly string[];
  /** Path prefixes of the run's own results, which never count as its inputs. */
  readonly results: readonly string[];
  /** The base folder for relative paths. */
  readonly cwd: string;
  readonly revision: number;
  /** When the plan checked the files, and on which machine. */
  readonly lookedMs: number;
  readonly machine: string | undefined;
  readonly syncs: boolean;
  /** Whether these calls replace existing results. */
  readonly replaces: boolean;
  /** Whether programs and Python run with the preloaded library. */
  readonly preloads: boolean;
  /** How many entries each call may store, before it draws on the slot's reserve. */
  readonly entriesPerCall: number;
  /** The files that appear in every call's arguments. */
  readonly shared: readonly string[];
  /** The hashes of the modules that run from stored copies, by path. */
  readonly sources: ReadonlyMap<string, string>;
  /** The states of the submitting program's variables, and its PATH unless the calls set their own. */
  readonly variables: ReadonlyMap<string, string>;
  readonly searchPath: string | undefined;
  /** The scripts that the plan has searched for variables. It knows which of those the command sets itself. */
  readonly searchedScripts: ReadonlySet<string>;
  /** The variables that the run's program had, and the process that resumes it lacks. */
  readonly lostVariables: readonly string[];
  readonly staleOutputs: readonly StaleOutput[];
  readonly command: CommandSpec | undefined;
  readonly declared: DeclaredFiles | undefined;
}

/** A slot usually works for one session, or for a few that alternate. */
const slotSessions = perSlot(() => new Map<string, SessionWatch>());

const sessionKey = ({ folder, revision, lookedMs }: WatchRules): string =>
  `${lookedMs} ${revision} ${folder}`;

export const isNewSession = (rules: WatchRules): boolean => !slotSessions().has(sessionKey(rules));

export function sessionWatch(rules: WatchRules): SessionWatch {
  const sessions = slotSessions();
  const watch = getOrInsert(sessions, sessionKey(rules), () => new SessionWatch(rules));
  if (sessions.size > observerLimits.cachedSessions)
    sessions.delete(sessions.keys().next().value as string);
  return watch;
}

/** What counts for all calls of a session, by name. The states are those of the session that records them. */
export type CommonUse = Pick<FileActivity, "variables" | "software" | "executed">;

export class SessionWatch {
  readonly rules: WatchRules;
  readonly staleOutputs: ReadonlyMap<string, StaleOutput>;
  readonly overwriteLogs: OverwriteLogs;
  readonly largeFiles = new LargeFiles();
  readonly #folders = new SeenFolders();
  readonly #userFiles = new Map<string, UserFiles>();
  /** The ids of the lists that are stored, by their hash. */
  readonly #listIds = new Map<string, string>();
  readonly #scriptVariables = new Map<string, readonly string[]>();
  readonly #commonKeys = new Set<string>();
  /** How many entries this slot may still store for calls that exceed `entriesPerCall`. */
  #reserve: number = observerLimits.spareEntries;
  #lines: ObservedLine[] = [];
  #starts: ObservedLine[] = [];
  /** Resolves when the lines that were written last are on disk, or are to be written again. */
  #synced: Promise<unknown> | undefined;

  constructor(rules: WatchRules) {
    this.rules = rules;
    this.overwriteLogs = new OverwriteLogs(rules.overwrites, rules.lookedMs);
    this.staleOutputs = new Map(rules.staleOutputs.map((one) => [one.path, one]));
  }

  /**
   * Converts the raw records of a call or an import into its dependencies and outputs.
   *
   * @param isModule - whether a path is a module, whose text tracebacks and loaders read
   */
  activityOf(
    records: CallRecords,
    isModule: (path: string) => boolean = () => false,
  ): FileActivity {
    const { results } = this.rules;
    const activity = fileActivity(records.text, {
      userFiles: this.userFilesFor(records),
      folders: this.#folders,
      startMs: records.startMs,
      // bash tests whether the submitting shell's previous folder still exists.
      isExcluded: (path) =>
        path === records.env.OLDPWD ||
        isModule(path) ||
        results.some((one) => path.startsWith(one)),
    });
    if (records.unavailable !== undefined) activity.gaps.push(records.unavailable);
    if (this.rules.command === undefined && activity.executed.size === 0) return activity;
    const ofScripts = activity.used.flatMap(([kind, path]) =>
      kind === "code" && !this.rules.searchedScripts.has(path) ? this.#variablesIn(path) : [],
    );
    // Without records, any command may have started a container.
    const ofContainers = records.unavailable
      ? [containerVariables, ...[...this.rules.variables.keys()].filter(isContainerVariable)]
      : [];
    const variables = new Set([...activity.variables, ...ofScripts, ...ofContainers]);
    return { ...activity, variables };
  }

  /** Programs have no hooks for variables, so those count that a script names. */
  #variablesIn(script: string): readonly string[] {
    const isSet = (name: string) => this.rules.variables.has(name);
    return getOrInsert(this.#scriptVariables, script, () => [
      ...variablesNamedIn(scriptText(script), isSet),
    ]);
  }

  /** Returns how other calls have disturbed a call, or may have been disturbed by it. */
  disturbanceOf(
    records: Pick<CallRecords, "text" | "env" | "project">,
    call: DisturbanceRules["call"],
  ): Disturbance | undefined {
    if (records.text === "") return undefined;
    const { cwd, ignored, command, lookedMs } = this.rules;
    const found = findDisturbance(records.text, {
      ...{ cwd, ignored, call, logs: this.overwriteLogs },
      userFiles: this.userFilesFor(records),
      isBatchScript: command?.script !== undefined,
    });
    // Each session has new logs, so their positions repeat.
    const inSession = (names: readonly string[]) => names.map((name) => `${lookedMs}:${name}`);
    return (
      found && { ...found, readBack: inSession(found.readBack), damaged: inSession(found.damaged) }
    );
  }

  userFilesFor({ env, project = [] }: Pick<CallRecords, "env" | "project">): UserFiles {
    const { cwd, folder, lookedMs, machine } = this.rules;
    const run = { folder: dirname(folder), lookedMs, machine };
    return getOrInsert(
      this.#userFiles,
      project.join("\0"),
      () => new UserFiles([cwd, ...project], env, run),
    );
  }

  /** Returns the entries for what this slot has not recorded yet. */
  newCommonEntries({ variables, software, executed }: CommonUse): Dependency[] {
    const { searchPath } = this.rules;
    const entries = this.#isNew("image", ownImage)
      ? workersImage(() => this.userFilesFor({ env: process.env }))
      : [];
    for (const name of variables) {
      const kind = name.startsWith("=") ? "context" : "variable";
      if (this.#isNew(kind, name) && isUsersVariable(name))
        entries.push([kind, name, this.rules.variables.get(name) ?? ""]);
    }
    for (const path of software) {
      const version = this.#isNew("software", path) ? softwareVersion(path) : "";
      if (version !== "") entries.push(["software", path, version]);
    }
    for (const path of searchPath === undefined ? [] : executed) {
      if (!this.#isNew("program", path) || !isChosenByPath(path)) continue;
      const file = join(
        orElse(() => realpathSync(dirname(path)), ""),
        basename(path),
      );
      if (findProgram(basename(path), searchPath ?? "") === file)
        entries.push(["program", basename(path), file]);
    }
    return entries;
  }

  /** Returns the entry for a module, unless this slot has recorded it. A stored module has no hash of its own. */
  newModuleEntry(path: string, sha256 = this.rules.sources.get(path)): Dependency[] {
    return sha256 !== undefined && this.#isNew(`module ${sha256}`, path)
      ? [["module", path, sha256]]
      : [];
  }

  /** Like `newModuleEntry`, for a module of which only the version that was loaded is known. */
  newLoadedEntry(entry: Dependency): Dependency[] {
    const [, path] = entry;
    if (!isFileDependency(entry) || !this.#isNew("loaded", path)) return [];
    const hashFile = () =>
      isUntouched(entry[2], stampOf(path)) ? hash("sha256", readFileSync(path)) : "edited";
    return this.newModuleEntry(path, this.rules.sources.get(path) ?? orElse(hashFile, "edited"));
  }

  isNewUse(use: CodeUse): boolean {
    return this.#isNew("use", use.join(" "));
  }

  #isNew(kind: string, name: string): boolean {
    const countBefore = this.#commonKeys.size;
    return this.#commonKeys.add(`${kind} ${name}`).size > countBefore;
  }

  /**
   * Stores a call's entries compactly. Returns undefined if they are too many, since plans hold all in memory.
   *
   * @param otherCount - how many further entries and outputs its line has
   */
  toLists(
    entries: readonly Dependency[],
    otherCount: number,
  ): Pick<AttemptLine, "used" | "shared" | "defines"> | undefined {
    const { sharedEntries } = observerLimits;
    const isLong = ([, , state]: Dependency) =>
      Array.isArray(state) && state.length > sharedEntries;
    const isInput = (entry: Dependency) =>
      !isLong(entry) && !/^(?:output|declared|updated)$/.test(entry[0]);
    const inputs = entries.filter(isInput);
    const sharesInputs = inputs.length > sharedEntries;
    const used = entries.filter((entry) => !isLong(entry) && !(sharesInputs && isInput(entry)));
    const lists = [
      ...entries.filter(isLong).map((entry) => [entry]),
      ...(sharesInputs ? [inputs] : []),
    ];
    const keys = lists.map((list) => hash("sha256", JSON.stringify(list)));
    const newCount = lists.reduce(
      (sum, list, at) => sum + (this.#listIds.has(keys[at] as string) ? 0 : list.length),
      0,
    );
    const excess = Math.max(0, used.length + newCount + otherCount - this.rules.entriesPerCall);
    if (excess > this.#reserve) return undefined;
    this.#reserve -= excess;
    const defines: [string, Dependency[]][] = [];
    const shared = keys.map((key, at) =>
      getOrInsert(this.#listIds, key, () => {
        defines.push([randomUUID(), lists[at] as Dependency[]]);
        return defines.at(-1)?.[0] as string;
      }),
    );
    return { used, shared, defines };
  }

  record(line: ObservedLine): void {
    this.#lines.push(line);
  }

  addStart(line: ObservedLine): void {
    this.#starts.push(line);
  }

  /**
   * Writes the added starts. Do so before their calls run: a call may be killed, or its node lost, halfway through
   * rewriting its outputs.
   *
   * @throws errors of the file system
   */
  writeStarts(): void {
    if (this.#starts.length > 0)
      void appendObserved(this.rules.folder, this.#starts.splice(0), { syncs: false });
  }

  /**
   * Writes the collected lines, and begins to sync them.
   *
   * @throws errors of the file system
   */
  write(): Promise<void> | undefined {
    const lines = this.#lines;
    if (lines.length === 0) return undefined;
    const syncing = appendObserved(this.rules.folder, lines, this.rules);
    // After an error the lines stay, because later ones refer to them.
    this.#lines = [];
    const keep = () => {
      this.#lines = [...lines, ...this.#lines];
    };
    this.#synced = syncing && Promise.all([this.#synced, syncing.catch(keep)]).then(() => {});
    return syncing;
  }

  /** Resolves when all collected lines are on disk. @throws errors of the file system */
  async flush(): Promise<void> {
    if (this.largeFiles.areWaiting) {
      const { revision, cwd } = this.rules;
      const hashes = await this.largeFiles.hashWaiting();
      if (hashes.length > 0)
        this.record({ state: "failed", i: wholeRun, revision, cwd, t: Date.now(), hashes });
    }
    if (this.#synced !== undefined) await this.#synced;
    await this.write();
  }
}
