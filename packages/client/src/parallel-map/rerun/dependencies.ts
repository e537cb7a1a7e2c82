// The files that each call of a map depends on, and why they make a call outdated. Many calls may share
// many files, so those are kept as groups, and each group is looked at once.
import { relative } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { commandSpec } from "../../command/command.js";
import { type FilePattern, filesOf } from "../../command/declared-files.js";
import { rerunLimits } from "../../limits.js";
import type { MapPlan } from "../compute-options.js";
import type { KnownRun } from "../folder/run-description.js";
import { type CallFiles, callFilesOf, filesNamedBy, NeededFiles, shownPath } from "./call-files.js";
import type { FileRecords } from "./file-records.js";
import { type CallList, taskIdAt } from "./match-calls.js";

/** Paths of files that exist, or did when they were recorded. */
type Group = readonly string[];

export class Dependencies {
  /** By position, for the calls that declare any. */
  readonly products = new Map<number, readonly FilePattern[]>();
  readonly #map: MapPlan & { readonly cwd: string };
  readonly #files: FileRecords;
  /** They count as code, also where a call names them. */
  readonly #ofCode: ReadonlySet<string>;
  /** What the arguments name that all calls get. */
  #shared: Group = [];
  /** By position, for the calls that have any. */
  readonly #own = new Map<number, Group>();
  readonly #needs = new Map<number, readonly Group[]>();
  readonly #groupOfPattern = new Map<string, Group>();
  readonly #firstChanged = new Map<Group, string | undefined>();
  #hasPending = false;

  constructor(map: MapPlan & { readonly cwd: string }, files: FileRecords, ofCode: Group) {
    this.#map = map;
    this.#files = files;
    this.#ofCode = new Set(ofCode);
  }

  /** Looks at the files of all calls. @throws DeclaredFileError if one that is needed is missing */
  async look({ run, paths }: KnownRun, calls: CallList): Promise<void> {
    const { fn, inputs, cwd } = this.#map;
    if (inputs.isLazy) return;
    // A command gets only what its words use.
    const values = commandSpec(fn) === undefined ? inputs.shared : [];
    this.#shared = this.#named({ values, folder: cwd, log: undefined, makes: [] }, inputs.count);
    const filesAt = callFilesOf(this.#map, { seed: run.seed ?? 0, outputDir: paths.folder });
    const needed = new NeededFiles();
    for (let at = 0; at < inputs.count; at++) {
      const id = taskIdAt(calls, at);
      const call = filesAt(at, id);
      const own = this.#named(call, 1);
      const needs = call.needs.map((pattern) => this.#groupOf(pattern, needed.of(pattern, id)));
      if (own.length > 0) this.#own.set(at, own);
      if (needs.length > 0) this.#needs.set(at, needs);
      if (call.makes.length > 0) this.products.set(at, call.makes);
      // Looking at files blocks, and Ctrl-C has to get through.
      if (at % rerunLimits.filesPerTurn === 0) await nextTurn();
    }
    needed.refuseMissing(cwd);
  }

  /** @param uses - by how many calls */
  #named({ values, folder, log, makes }: Omit<CallFiles, "needs">, uses: number): Group {
    const isInput = (path: string) =>
      path !== log && !this.#ofCode.has(path) && !makes.some((one) => one.path === path);
    const isFile = (path: string) => isInput(path) && this.#files.look(path, "named", uses);
    return values.flatMap((value) => filesNamedBy(value, folder, isFile));
  }

  /** A folder or glob also changes when it gains or loses a file. */
  #groupOf({ path }: FilePattern, listed: Group): Group {
    const known = this.#groupOfPattern.get(path);
    if (known !== undefined) return known;
    for (const file of listed) this.#files.look(file, "needed", 1);
    const isFile = listed[0] === path;
    if (!isFile)
      this.#files.lookAtList(
        `${path}/`,
        listed.map((file) => relative(path, file)),
      );
    const group = isFile ? listed : [...listed, `${path}/`];
    this.#groupOfPattern.set(path, group);
    return group;
  }

  /**
   * Says which file of a call has changed, if any.
   *
   * @param lastRevision - the last one that had the call, if it has been removed in between
   */
  changedFile(at: number, lastRevision: number | undefined): string | undefined {
    const first = (group: Group) =>
      group.find((path) => this.#files.hasChanged(path, lastRevision));
    const remembered = (group: Group) => {
      if (lastRevision !== undefined) return first(group);
      if (!this.#firstChanged.has(group)) this.#firstChanged.set(group, first(group));
      return this.#firstChanged.get(group);
    };
    const path =
      this.#needs.get(at)?.map(remembered).find(Boolean) ??
      first(this.#own.get(at) ?? []) ??
      remembered(this.#shared);
    return path && `${shownPath(path, this.#map.cwd)} changed`;
  }

  /** Says which product of a call has been deleted, if any. */
  missingProduct(at: number): string | undefined {
    for (const pattern of this.products.get(at) ?? []) {
      const count = filesOf(pattern)?.length;
      const path = shownPath(pattern.path, this.#map.cwd);
      if (count === undefined) return `${path} is missing`;
      if (count < (this.#files.products.get(pattern.path) ?? 0))
        return `files of ${path} are missing`;
    }
    return undefined;
  }

  /** The call is about to be made, from its files as they are now. */
  markPending(at: number): void {
    for (const path of this.#own.get(at) ?? []) this.#files.markPending(path);
    if (this.#hasPending) return;
    this.#hasPending = true;
    for (const path of [...this.#shared, ...this.#ofCode]) this.#files.markPending(path);
  }
}
