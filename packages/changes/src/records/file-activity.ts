// Turns the file accesses that were recorded during one call into its dependencies and outputs, from which a rerun
// tells whether the result is outdated. Start at `fileActivity`. The preloaded library and the hooks of Python and
// JavaScript all write the same records, so the rules are the same for every language. Each kind of record is a
// letter, such as R for a read; `RecordKind` in record-file.ts lists them.

import { readlinkSync, realpathSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { tryLstat } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { isLog, isNote } from "../exemptions/file-names.js";
import { knownFolders } from "../exemptions/index.js";
import { activityLimits } from "../limits.js";
import type { Dependency } from "../model/dependency.js";
import { absentFile } from "../model/file-versions.js";
import { escapeGlob, expandGlob } from "../model/globs.js";
import type { ObservationGap, Output } from "../model/observed-lines.js";
import { type FileRecord, type FileStats, parseRecords } from "../model/record-format.js";
import { parseRead } from "../model/run-reads.js";
import { pathState, type SeenFolders } from "../today/current-state.js";
import { stampFrom, stampOf, statOf } from "../today/file-stamp.js";
import { softwareOf } from "../today/software.js";
import { isContainerVariable } from "../today/variables.js";
import { acmePackageOf } from "./acme-packages.js";
import { CallImages } from "./call-images.js";
import { cacheUse, isCode, outputOf, settingsUse } from "./file-roles.js";
import { ancestorsOf, normalizePath, type PathUse, PathUses } from "./path-uses.js";
import type { UserFiles } from "./user-files.js";

/** A path that existed before the call touched it. */
export interface FoundPath {
  readonly path: string;
  /** Undefined for a folder. */
  readonly stats: FileStats | undefined;
  /** False if the call has only tested it. */
  readonly isRead: boolean;
}

export interface FileActivity {
  readonly used: Dependency[];
  /** The user's libraries and modules, which stay in the process. */
  readonly loaded: Dependency[];
  /** The sizes of the files that tree walks have measured, and that the call has not read or written. */
  readonly measured: readonly Dependency[];
  readonly outputs: Output[];
  readonly found: readonly FoundPath[];
  readonly openedForUpdate: ReadonlyMap<string, FileStats>;
  readonly variables: ReadonlySet<string>;
  /** The paths that stand for installed packages and programs, and those of all executed programs. */
  readonly software: ReadonlySet<string>;
  readonly executed: ReadonlySet<string>;
  /** What could not be observed. Empty if the call was fully observed. */
  readonly gaps: ObservationGap[];
}

export interface ActivityRules {
  readonly userFiles: UserFiles;
  readonly folders: SeenFolders;
  /** When the call began. */
  readonly startMs: number;
  /** Whether a path is neither input nor output, such as one of the run's own results. */
  isExcluded(path: string): boolean;
}

/** The phrase for each reason of a G record. It follows the name of what could not be observed. */
const gapReasons: Readonly<Record<string, string>> = {
  launcher: "starts programs elsewhere",
  static: "is statically linked",
  setuid: "is setuid",
  architecture: "is built for another architecture",
  loader: "has its own loader",
  sanitizer: "uses a sanitizer",
  go: "is written in Go",
  kernel: "opens files without the C library",
  ring: "may open files through io_uring",
  deepbind: "is loaded with RTLD_DEEPBIND",
  environment: "was started with another environment",
  library: "was started where the library is missing",
  runtime: "has a command, option, image or configuration that rules out the library",
  container: "is a container in which the library has not loaded",
  mount: "is mounted from an unknown place",
  sandbox: "runs in a sandbox",
  unreadable: "cannot be examined",
  records: "records were lost, or too many",
  child: "was started by a JavaScript function",
  addon: "is an addon of Node",
  pattern: "has expanded a pattern that cannot be followed",
  names: "has used a file name that is not UTF-8",
  thread: "runs in a thread of its own",
};

/** Python runs this static program to find libraries. It opens no file of the user's. */
const isLibraryProbe = ({ path }: FileRecord): boolean => basename(path) === "ldconfig";

export function fileActivity(text: string, rules: ActivityRules): FileActivity {
  return new ActivityBuilder(rules).reduce(text);
}

/** Used once: `reduce` passes each record to `#add`, and then builds the entries from what has been collected. */
class ActivityBuilder {
  readonly #rules: ActivityRules;
  readonly #uses = new PathUses((paths) => paths.find((one) => this.#isTracked(one)));
  readonly #gaps = new Set<ObservationGap>();
  readonly #images = new CallImages();
  readonly #variables = new Set<string>();
  readonly #software = new Set<string>();
  readonly #executed = new Set<string>();
  readonly #listed = new Map<string, FileStats | undefined>();
  /** The folders that Python has listed for something other than a glob, and whether it may ask for sizes. */
  readonly #listedDirectly = new Map<string, boolean>();
  readonly #patterns = new Set<string>();
  readonly #measured = new Map<string, number>();
  readonly #links = new Map<string, string>();
  /** The first state of each part of another run that was read. */
  readonly #runReads = new Map<string, string>();

  constructor(rules: ActivityRules) {
    this.#rules = rules;
  }

  reduce(text: string): FileActivity {
    for (const record of parseRecords(text)) this.#add(record);
    this.#uses.finish();
    const activity = {
      ...{ used: [] as Dependency[], loaded: [] as Dependency[], outputs: [] as Output[] },
      found: [] as FoundPath[],
    };
    const holders = this.#holdingFolders();
    for (const [path, use] of this.#uses.byPath) {
      if (this.#images.holds(path) && use.written === undefined) continue;
      const role = this.#rules.userFiles.roleOf(path);
      if (role !== "data") {
        if (role === "cache" && this.#isOfLoadedLibrary(path)) continue;
        const { used, output } = role === "cache" ? cacheUse(path, use) : settingsUse(path, use);
        if (used !== undefined) activity.used.push(used);
        if (output !== undefined) activity.outputs.push(output);
        continue;
      }
      // A process that is not observed may have written what the call then read.
      const isFresh = this.#gaps.size > 0 && (use.read?.stats?.ctimeMs ?? 0) >= this.#rules.startMs;
      if (isFresh && use.written === undefined)
        Object.assign(use, { read: undefined, written: "made" });
      const found = foundPath(path, use);
      if (found !== undefined) activity.found.push(found);
      if (use.written === undefined) {
        const entries = this.#inputEntries(path, use, holders);
        (use.read?.kind === "C" ? activity.loaded : activity.used).push(...entries);
        continue;
      }
      const output = outputOf(path, use.written);
      activity.outputs.push(output);
      if (use.read !== undefined) activity.used.push(["updated", path, output[2] ?? absentFile]);
    }
    const { startMs, userFiles } = this.#rules;
    const images = this.#images.entries(startMs, userFiles, (path) => this.#isWrittenByCall(path));
    const others = [...this.#listingEntries(), ...this.#linkEntries(), ...this.#runEntries()];
    for (const entry of others) if (!this.#images.holds(entry[1])) activity.used.push(entry);
    activity.used.push(...images);
    return {
      ...activity,
      measured: this.#measuredEntries(),
      openedForUpdate: this.#uses.openedForUpdate,
      variables: this.#variables,
      software: new Set([...this.#software].filter((path) => !this.#images.holds(path))),
      executed: this.#executed,
      gaps: [...this.#gaps],
    };
  }

  /** A library may keep anything in the cache that has its name, such as the day of its last warning. */
  #isOfLoadedLibrary(path: string): boolean {
    const name = knownFolders.valueCache.exec(path)?.[1];
    return [...this.#software].some((one) => basename(one) === name && name !== "joblib");
  }

  #isData(path: string): boolean {
    return this.#rules.userFiles.has(path) && this.#isTracked(path);
  }

  #isTracked(path: string): boolean {
    if (!this.#rules.userFiles.roleOf(path) || this.#rules.isExcluded(path)) return false;
    // In a checkout, acme's own Python programs are not below `node_modules`.
    if (acmePackageOf(path)?.endsWith("/python")) return false;
    // Node has replaced the bytes that it could not decode, so the file cannot be found again.
    const isDecoded = !path.includes("\uFFFD");
    if (!isDecoded) this.#gaps.add("a file name is not UTF-8");
    return isDecoded;
  }

  #add(record: FileRecord): void {
    const { kind, reason = "", otherPath, stats } = record;
    if (kind === "G" && !isLibraryProbe(record))
      this.#gaps.add(`${basename(record.path)} ${gapReasons[reason] ?? reason}`.trim());
    if (kind === "V" && (otherPath !== "container" || isContainerVariable(record.path)))
      this.#variables.add(record.path);
    if (kind === "G" || kind === "H" || !record.path.startsWith("/")) return;
    this.#images.add(record);
    if (kind === "B" || kind === "E") return;
    if (kind === "P") {
      this.#addPattern(record);
      return;
    }
    const path = normalizePath(record.path);
    if (kind === "L") this.#listed.set(path, this.#listed.get(path) ?? stats);
    else if (kind === "Q")
      this.#listedDirectly.set(path, otherPath === "stat" || !!this.#listedDirectly.get(path));
    else if (kind === "K") this.#links.set(path, this.#links.get(path) ?? otherPath);
    else if (kind === "O") this.#runReads.set(path, this.#runReads.get(path) ?? otherPath);
    else if (kind === "Z") this.#measured.set(path, this.#measured.get(path) ?? stats?.size ?? 0);
    else if (kind === "J") this.#addResolved(record.path, otherPath);
    else if (kind === "N" && /\/\.?$/.test(record.path)) this.#addMissingFolder(path);
    else if (kind === "I")
      this.#addSoftware(
        path,
        statOf(path)?.isDirectory() && !/-packages\/|\/node_modules\//.test(path),
      );
    else
      this.#addFileRecord({
        ...record,
        path,
        otherPath: otherPath.startsWith("/") ? normalizePath(otherPath) : otherPath,
      });
  }

  /** A test of `name/` also fails if that is a file, which must then not count as absent. */
  #addMissingFolder(path: string): void {
    const stats = statOf(path);
    if (stats === undefined || stats.isDirectory())
      this.#addFileRecord({ kind: "N", path, otherPath: "" });
    // Shells test every entry like this to expand a pattern, and a listing already tells the types.
    else if (!this.#listed.has(dirname(path)))
      this.#addFileRecord({ kind: "T", path, otherPath: "f", stats });
  }

  #addFileRecord(record: FileRecord): void {
    const { kind, path } = record;
    const { userFiles } = this.#rules;
    if (kind === "X") this.#executed.add(path);
    if ("RXC".includes(kind) && userFiles.isInstalled(path, { isExecuted: kind === "X" })) {
      this.#addSoftware(path, kind === "X");
      // A link in an installation may lead to the user's own file, as that of `npm link` does.
      if (record.otherPath === path || kind === "X") return;
    }
    const [, folder, name] =
      (kind === "R" && /^(.*)\/__pycache__\/([^.]+)\..*pyc$/.exec(path)) || [];
    if (name === undefined) {
      if ((kind !== "T" && kind !== "N") || userFiles.hasFolder(path)) this.#uses.add(record);
      return;
    }
    // Python reads only the bytecode, once it has seen that the source is no newer.
    const source = `${folder}/${name}.py`;
    if (!this.#isData(source)) return;
    const stats = this.#uses.byPath.get(source)?.test?.stats ?? statOf(source);
    if (stats !== undefined) this.#uses.add({ kind: "R", path: source, otherPath: "", stats });
  }

  #addSoftware(path: string, isExecuted = false): void {
    const software = softwareOf(path, { isExecuted });
    if (software !== undefined && this.#rules.userFiles.isSharedWithSubmitter(software))
      this.#software.add(software);
  }

  #addPattern({ path, otherPath: folder }: FileRecord): void {
    const isRelative = folder !== "" && path.startsWith(folder);
    const pattern = isRelative ? escapeGlob(folder) + path.slice(folder.length) : path;
    this.#patterns.add(normalizePath(pattern) + (pattern.endsWith("/") ? "/" : ""));
  }

  /** Finds the links through which a path led to its result. */
  #addResolved(path: string, result: string): void {
    if (resolve(path) === result) return;
    const isAsThen = orElse(() => realpathSync.native(path), result) === result;
    const pending = path.split("/");
    let [current, linksLeft] = ["/", activityLimits.linksPerPath as number];
    for (let name = pending.shift(); name !== undefined && linksLeft > 0; name = pending.shift()) {
      const next = join(current, name);
      const target =
        tryLstat(next)?.isSymbolicLink() && orElse(() => readlinkSync(next), undefined);
      current = !target ? next : target.startsWith("/") ? "/" : current;
      if (!target) continue;
      linksLeft -= 1;
      pending.unshift(...target.split("/"));
      // A link that has changed during the call gets a target that it will never have.
      if (!this.#links.has(next)) this.#links.set(next, isAsThen ? target : "\0");
    }
  }

  /** The folders whose existence follows from what the call has read or written below them. */
  #holdingFolders(): Set<string> {
    const folders = new Set(this.#listed.keys());
    for (const [path, { read, written }] of this.#uses.byPath) {
      if ((read ?? written) !== undefined && !folders.has(dirname(path)))
        for (const one of ancestorsOf(path)) folders.add(one);
    }
    return folders;
  }

  #inputEntries(
    path: string,
    { read, test, size, age }: PathUse,
    holders: ReadonlySet<string>,
  ): Dependency[] {
    const entries: Dependency[] = [];
    const asksAll =
      test?.otherPath === "f" && this.#listedDirectly.get(dirname(path)) ? test.stats : undefined;
    const [sized, dated] = [size ?? asksAll, age ?? asksAll];
    if (dated !== undefined) entries.push(["age", path, `${dated.mtimeMs}`]);
    if (read?.stats !== undefined) {
      const isEmptyLog = read.stats.size === 0 && path.endsWith("-wal");
      entries.push([
        isCode(read) ? "code" : "file",
        path,
        isEmptyLog ? absentFile : stampFrom(path, read.stats),
      ]);
    } else if (sized !== undefined) entries.push(["size", path, `${sized.size}`]);
    else if (path.endsWith("-wal")) entries.push(["file", path, stampOf(path) ?? absentFile]);
    else if (test !== undefined && !holders.has(path)) {
      const { stats, otherPath } = test;
      entries.push(["path", path, stats ? pathState(otherPath === "d", stats.size) : "absent"]);
    }
    return entries;
  }

  #isWrittenByCall(path: string): boolean {
    return this.#uses.byPath.get(path)?.written !== undefined;
  }

  #listingEntries(): Dependency[] {
    const { folders, startMs, userFiles, isExcluded } = this.#rules;
    const counts = (folder: string) => userFiles.has(`${folder}/`) && !isExcluded(`${folder}/`);
    const namesIn = (folder: string, isHidden = false) =>
      folders.namesIn(folder, startMs, this.#listed.get(folder), isHidden);
    const globbed = new Set<string>();
    const entries = [...this.#patterns].flatMap((pattern): Dependency[] => {
      if (!counts(dirname(pattern.replace(/[*?[].*/s, "_")))) return [];
      return [
        [
          "glob",
          pattern,
          expandGlob(
            pattern,
            (folder, isHidden) => globbed.add(folder) && namesIn(folder, isHidden),
          ),
        ],
      ];
    });
    for (const folder of new Set([...this.#listed.keys(), ...this.#listedDirectly.keys()])) {
      const isForGlob = globbed.has(folder) && !this.#listedDirectly.has(folder);
      if (!isForGlob && counts(folder) && !this.#isWrittenByCall(folder))
        entries.push(["listing", folder, namesIn(folder)]);
    }
    for (const pattern of this.#patternsOfHidden())
      if (!this.#patterns.has(pattern))
        entries.push(["glob", pattern, expandGlob(pattern, namesIn)]);
    return entries;
  }

  /** A listing has no hidden files. If the call has read one there, such as `.scan_2.txt`, those like it count. */
  #patternsOfHidden(): Set<string> {
    const patterns = new Set<string>();
    for (const [path, { read, written }] of this.#listed.size > 0 ? this.#uses.byPath : []) {
      const [, folder = "", type] = /^(.*)\/\..+(\.\w+)$/.exec(path) ?? [];
      if (type && read && !written && this.#listed.has(folder) && this.#isData(path))
        patterns.add(`${escapeGlob(folder)}/.*${type}`);
    }
    return patterns;
  }

  #measuredEntries(): Dependency[] {
    return [...this.#measured].flatMap(([path, bytes]): Dependency[] => {
      const { read, written } = this.#uses.byPath.get(path) ?? {};
      const isOnlyMeasured = (read ?? written) === undefined && !isLog(path) && !isNote(path);
      return isOnlyMeasured && this.#isData(path) ? [["size", path, `${bytes}`]] : [];
    });
  }

  /** A run that the call has computed itself is no input, and neither is the call's own run. */
  #runEntries(): Dependency[] {
    return [...this.#runReads].flatMap(([text, state]): Dependency[] => {
      const { folder, name } = parseRead(text);
      const container = `${folder}/${name}.h5`;
      const isInput =
        this.#isData(container) &&
        !this.#isWrittenByCall(container) &&
        !this.#isWrittenByCall(folder);
      return isInput ? [["result", text, state]] : [];
    });
  }

  #linkEntries(): Dependency[] {
    return [...this.#links].flatMap(([path, target]): Dependency[] =>
      this.#isData(path) && !this.#isWrittenByCall(path) ? [["link", path, target]] : [],
    );
  }
}

function foundPath(path: string, { read, test, written }: PathUse): FoundPath | undefined {
  if (read?.stats !== undefined) return { path, stats: read.stats, isRead: true };
  if (written !== undefined || test?.stats === undefined) return undefined;
  return { path, stats: test.otherPath === "d" ? undefined : test.stats, isRead: false };
}
