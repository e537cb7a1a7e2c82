// A Python process or JavaScript executor runs many calls, and a call may rely on what an import or an earlier call
// has loaded. `ProcessWatch` collects these dependencies for one process, so that they are recorded for later calls
// too. It also remembers the gaps: the reasons why something in the process could not be observed.

import { randomUUID } from "node:crypto";
import type { FileActivity, FileStats } from "@acme/changes/records";
import {
  type Dependency,
  type ObservationGap,
  type Output,
  outputOf,
  PersistentEntries,
  type StaleOutput,
  statOf,
} from "@acme/changes/records";
import type { CodeUse } from "@acme/protocol";
import { observerLimits } from "../limits.js";
import type { SessionWatch } from "./session-watch.js";

/** What one session has recorded of the process. */
interface SessionState {
  readonly id: string;
  persistentCount: number;
  /** The outdated outputs that the import has read. */
  readonly stale: StaleOutput[];
}

/** Lives as long as its process. The `add` methods collect; the `take` methods return what is not yet recorded. */
export class ProcessWatch {
  readonly persistent: PersistentEntries;
  /** Later calls may use what an unobserved part has left in the process. */
  readonly gaps = new Set<ObservationGap>();
  /** The folders of the Python function's own code. */
  project: readonly string[] = [];
  /** The interpreter's version, such as `Python 3.12.1`. It is removed once an attempt's line has recorded it. */
  readonly versions: string[] = [];
  /** The user's modules: Python's with their hashes unless they are stored, and those of JavaScript. */
  readonly modules = new Map<string, string | undefined>();
  readonly #loadedModules: Dependency[] = [];
  #uses: CodeUse[] = [];
  readonly #common = {
    variables: new Set<string>(),
    software: new Set<string>(),
    executed: new Set<string>(),
  };
  /** Files that were opened for update. They may still be open, so a later call may write to them. */
  readonly #openFiles = new Map<string, FileStats | undefined>();
  #sessions = new WeakMap<SessionWatch, SessionState>();
  #changeCount = 0;
  readonly #recordedChangeCounts = new WeakMap<SessionWatch, number>();

  constructor(cwd: string) {
    this.persistent = new PersistentEntries(cwd);
  }

  stateIn(session: SessionWatch): SessionState {
    const state = this.#sessions.get(session) ?? {
      id: randomUUID(),
      persistentCount: 0,
      stale: [],
    };
    this.#sessions.set(session, state);
    return state;
  }

  /** Keeps the parts of an activity that count for all later calls. */
  add({ gaps, variables, software, executed, loaded }: FileActivity): void {
    for (const gap of gaps) this.gaps.add(gap);
    for (const name of variables) this.#common.variables.add(name);
    for (const path of software) this.#common.software.add(path);
    for (const path of executed) this.#common.executed.add(path);
    const isModule = ([, path]: Dependency) => /\.(?:[cm]?[jt]sx?|json)$/.test(path);
    this.#loadedModules.push(...loaded.filter(isModule));
    this.persistent.addImport(loaded.filter((one) => !isModule(one)));
    if (variables.size + software.size + executed.size + loaded.length > 0) this.#changeCount += 1;
  }

  get variables(): ReadonlySet<string> {
    return this.#common.variables;
  }

  hasRead(variable: string): boolean {
    return this.#common.variables.has(variable);
  }

  addModule(path: string, sha256: string | undefined): void {
    this.modules.set(path, sha256);
    this.#changeCount += 1;
  }

  /** A process imports the modules anew for each map. */
  beginMap(sharedArgs: readonly unknown[]): void {
    this.persistent.beginMap(sharedArgs);
    // An earlier session may use this process again, and what it has recorded of the entries is outdated by then.
    this.#sessions = new WeakMap();
    this.modules.clear();
    this.#uses = [];
  }

  addUses(uses: readonly CodeUse[]): void {
    for (const use of uses) this.#uses.push(use);
  }

  /** Returns the uses of code that the session's thread has not recorded yet. */
  takeUses(session: SessionWatch): CodeUse[] {
    return this.#uses.splice(0).filter((use) => session.isNewUse(use));
  }

  /** Returns the entries for all calls of a session that its thread has not recorded yet. */
  takeCommon(session: SessionWatch): Dependency[] {
    if (this.#recordedChangeCounts.get(session) === this.#changeCount) return [];
    this.#recordedChangeCounts.set(session, this.#changeCount);
    return [
      ...session.newCommonEntries(this.#common),
      ...[...this.modules].flatMap(([path, sha256]) => session.newModuleEntry(path, sha256)),
      ...this.#loadedModules.flatMap((entry) => session.newLoadedEntry(entry)),
    ];
  }

  /** Returns the fields of a line through which its call depends on what the process has kept. */
  takePersistent(session: SessionWatch): { process?: string; persistent?: Dependency[] } {
    const { entries } = this.persistent;
    if (entries.length === 0) return {};
    const state = this.stateIn(session);
    const persistent = entries.slice(state.persistentCount);
    state.persistentCount = entries.length;
    return { process: state.id, persistent };
  }

  /** Returns the files that earlier calls have opened for update, and that have changed during this one. */
  takeUpdated(openedNow: FileActivity["openedForUpdate"] | undefined): Output[] {
    const outputs: Output[] = [];
    for (const [path, before] of this.#openFiles) {
      const now = statOf(path);
      const isSame = now?.size === before?.size && now?.mtimeMs === before?.mtimeMs;
      // A file that was replaced or removed is not the one that the process has open.
      if (now?.ino !== before?.ino) this.#openFiles.delete(path);
      else if (!isSame && !openedNow?.has(path)) outputs.push(outputOf(path, "updated"));
      if (!isSame && this.#openFiles.has(path)) this.#openFiles.set(path, now);
    }
    for (const path of openedNow?.keys() ?? []) {
      this.#openFiles.delete(path);
      this.#openFiles.set(path, statOf(path));
    }
    const excess = [...this.#openFiles.keys()].slice(0, -observerLimits.openFiles);
    for (const path of excess) this.#openFiles.delete(path);
    return outputs;
  }
}
