// A call may be killed, with its worker, a moment after it has saved a checkpoint. What it has read must be in the run
// folder by then. So before a call first changes a file, its raw records are copied there, as its "trail", and later
// ones follow. `native/trail.h` does that for programs and Python, and `FunctionTrail` for JavaScript. A trail is
// deleted once the attempt has a line in the observations. `killed-calls.ts` reads those that are left.
//
// Trails are in the folder of the overwrite logs, and are named `<process>.call-<id>` or `<process>.python-<id>`.
// `<process>.process` has what the process had read before, as when it imported the function.

import { randomUUID } from "node:crypto";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import {
  type Dependency,
  isLog,
  isUsersVariable,
  type ObservationGap,
  statOf,
} from "@acme/changes/records";
import { cleanUpSync } from "@acme/runtime/files";
import { getOrInsert, orElse } from "@acme/runtime/values";
import { runningRecordLimits } from "../limits.js";
import { type NodeRecord, recordText } from "../observe/node-record-list.js";
import { unrecorded } from "../observe/node-records.js";
import type { ProcessWatch } from "./process-watch.js";
import type { SessionWatch } from "./session-watch.js";

/** A line of `<process>.process`. Each adds to those before it. */
export interface ProcessLine {
  readonly used: readonly Dependency[];
  readonly common: readonly Dependency[];
  readonly gaps: readonly ObservationGap[];
  readonly project: readonly string[];
}

/** How much of a process has been written. */
interface WrittenProcess {
  /** The last task that has found its file. */
  readonly task: number;
  readonly entryCount: number | undefined;
  readonly gapCount: number;
  readonly commonNames: Set<string>;
}

const processNames = new WeakMap<ProcessWatch, string>();
const bySession = new WeakMap<SessionWatch, SessionTrails>();

export const trailsOf = (session: SessionWatch): SessionTrails =>
  getOrInsert(bySession, session, () => new SessionTrails(session.rules));

/** No method throws: a full disk must not fail a call. */
export class SessionTrails {
  readonly #rules: SessionWatch["rules"];
  readonly #processes = new WeakMap<ProcessWatch, WrittenProcess>();
  #released: string[] = [];
  #task = 0;

  constructor(rules: SessionWatch["rules"]) {
    this.#rules = rules;
  }

  /** A coordinator that hands over to another deletes the folder, so each task looks again for what is there. */
  beginTask(): void {
    this.#task += 1;
  }

  /** Notes that a Python process has imported the function. @param name - that of its record file, if it has one */
  addPython(process: ProcessWatch, name: string | undefined): void {
    if (name !== undefined) processNames.set(process, name);
  }

  /** Call it before the process is sent calls. */
  describePython(process: ProcessWatch): void {
    if (processNames.has(process)) this.describe(process, []);
  }

  /**
   * Writes what is new in a process, and returns its name.
   *
   * @param variables - those that its running call has read
   */
  describe(process: ProcessWatch, variables: readonly string[]): string {
    const name = getOrInsert(processNames, process, () => randomUUID());
    const file = `${name}.process`;
    let written = this.#processes.get(process);
    const isThere = () => unrecorded(() => statOf(join(this.#rules.overwrites, file)));
    if (written === undefined || (written.task !== this.#task && !isThere()))
      written = { task: this.#task, entryCount: undefined, gapCount: 0, commonNames: new Set() };
    const { entries } = process.persistent;
    const { gaps, project } = process;
    const common = this.#newCommon(process, variables, written.commonNames);
    const now = { task: this.#task, entryCount: entries.length, gapCount: gaps.size };
    this.#processes.set(process, { ...now, commonNames: written.commonNames });
    const isSame = written.entryCount === now.entryCount && written.gapCount === now.gapCount;
    if (isSame && common.length === 0) return name;
    const used = entries.slice(written.entryCount);
    const line: ProcessLine = { used, common, gaps: [...gaps], project };
    this.append(file, `${JSON.stringify(line)}\n`);
    return name;
  }

  #newCommon(process: ProcessWatch, variables: readonly string[], known: Set<string>) {
    const isNew = (name: string) => !known.has(name) && known.add(name);
    const { variables: states, sources } = this.#rules;
    const entries: Dependency[] = [];
    for (const name of [...process.variables, ...variables]) {
      if (isNew(name) && isUsersVariable(name))
        entries.push([name.startsWith("=") ? "context" : "variable", name, states.get(name) ?? ""]);
    }
    for (const [path, own] of process.modules) {
      const sha256 = own ?? sources.get(path);
      if (isNew(path) && sha256 !== undefined) entries.push(["module", path, sha256]);
    }
    return entries;
  }

  append(name: string, text: string): void {
    const path = join(this.#rules.overwrites, name);
    orElse(() => unrecorded(() => appendFileSync(path, text)), undefined);
  }

  remove(names: readonly string[]): void {
    for (const name of names) unrecorded(() => cleanUpSync(join(this.#rules.overwrites, name)));
  }

  /** Marks trails whose attempt's line is about to be collected. */
  release(names: readonly string[]): void {
    this.#released.push(...names);
  }

  /** Removes the released trails once `flushed` has put their lines on disk. */
  removeAfter(flushed: Promise<void>): Promise<void> {
    if (this.#released.length === 0) return flushed;
    const names = this.#released;
    this.#released = [];
    return flushed.then(() => this.remove(names));
  }
}

/** The trail of one attempt of a JavaScript function. */
export class FunctionTrail {
  /** Undefined until the trail has begun. */
  name: string | undefined;
  readonly #trails: SessionTrails;
  readonly #call: { readonly id: number; readonly process: ProcessWatch; recordsSoFar(): string };
  #unwritten = "";
  #writtenChars = 0;

  constructor(
    trails: SessionTrails,
    call: { id: number; process: ProcessWatch; recordsSoFar(): string },
  ) {
    this.#trails = trails;
    this.#call = call;
  }

  note(record: NodeRecord, isAhead: boolean): void {
    const { kind, path } = record;
    // Opening a file for an update is no operation that is announced.
    const isChange = (isAhead ? "WAM".includes(kind) : kind === "U") && !isLog(path);
    if (!isChange && (this.name === undefined || isAhead || "HWAM".includes(kind))) return;
    this.#unwritten += recordText(record);
    const isEager = this.#writtenChars < runningRecordLimits.eagerTrailChars;
    if (isChange || (isEager && !"DF".includes(kind))) this.extend();
  }

  /** Begins the trail, or brings it up to date. @param more - the records of a program that the call has run */
  extend(more = ""): void {
    const { id, process, recordsSoFar } = this.#call;
    const text = (this.name === undefined ? recordsSoFar() : "") + this.#unwritten + more;
    const variables = Array.from(text.matchAll(/(?<=^|\0)V\0([^\0]+)/g), ([, name = ""]) => name);
    this.name = `${this.#trails.describe(process, variables)}.call-${id}`;
    if (text !== "") this.#trails.append(this.name, text);
    this.#writtenChars += text.length;
    this.#unwritten = "";
  }
}
