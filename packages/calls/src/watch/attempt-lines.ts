// A run stores what each call used and wrote, so that a rerun can tell which results are outdated.
// `AttemptLines.record` builds the line that is stored for one attempt of a call. It combines the observed file
// accesses, the declared files, and what the process still holds from imports and earlier calls.

import type { CallRecords, FileActivity, ObservedFiles } from "@acme/changes/records";
import {
  type AttemptLine,
  ancestorsOf,
  type Dependency,
  type FileStamp,
  isRead,
  type Output,
  outputOf,
  rerunLimits,
  type StaleOutput,
  statOf,
} from "@acme/changes/records";
import type { FilePattern } from "../command/declared-files.js";
import type { Disturbance } from "../observe/overwrites/disturbance.js";
import { declaredOutputs, essentialOutputs } from "./call-outputs.js";
import type { ProcessWatch } from "./process-watch.js";
import type { SessionWatch } from "./session-watch.js";

export interface WatchedCall {
  readonly id: number;
  /** The paths that its arguments and `needs` name. */
  readonly paths: ReadonlySet<string>;
  readonly makes: readonly FilePattern[];
  readonly callArgs: readonly unknown[];
  readonly sharedArgs: readonly unknown[];
}

/** What an attempt has done so far. */
export interface Attempt {
  readonly startMs: number;
  /** The named files that have changed since the plan, and the named paths that did not exist. */
  readonly named: ReadonlyMap<string, FileStamp | undefined>;
  activity?: FileActivity | undefined;
  process?: ProcessWatch | undefined;
  records?: CallRecords | undefined;
  disturbance?: Disturbance | undefined;
  caches?: ObservedFiles["caches"];
  settings?: ObservedFiles["settings"];
  wroteNothing?: boolean;
}

/** Writes the lines of one call's attempts. */
export class AttemptLines {
  readonly #session: SessionWatch;
  readonly #call: WatchedCall;

  constructor(session: SessionWatch, call: WatchedCall) {
    this.#session = session;
    this.#call = call;
  }

  record(
    attempt: Attempt,
    state: AttemptLine["state"],
    value: unknown,
    stale: readonly StaleOutput[] = [],
  ): void {
    const session = this.#session;
    const { activity, process } = attempt;
    if (activity !== undefined) process?.add(activity);
    const gaps = [...(process?.gaps ?? activity?.gaps ?? [])];
    const ownEntries =
      activity === undefined ? [] : [...activity.used, ...this.#namedSizes(activity)];
    // If a call fails right after finding a file absent, later calls of the process do not inherit that absence.
    const last = ownEntries.findLast(([kind]) => kind === "path" || kind === "file");
    const cacheable =
      state === "failed" && last?.[2] === "absent"
        ? ownEntries.filter((one) => one !== last)
        : ownEntries;
    const used = [
      ...(process?.persistent.addCall(cacheable, this.#call.callArgs, attempt.caches) ??
        ownEntries),
    ];
    for (const setting of Object.entries(attempt.settings ?? {}))
      used.push(["setting", ...setting]);
    const outputs = [
      ...(activity?.outputs ?? []),
      ...(process?.takeUpdated(activity?.openedForUpdate) ?? []),
    ];
    this.#addNamed(attempt, { used, outputs }, gaps.length > 0);
    if (state === "succeeded")
      this.#addProducts(attempt, { used, outputs }, { value, hasGaps: gaps.length > 0 });
    // Only a result says which software counts, since a failed attempt may have had the wrong installation.
    const common =
      state === "failed"
        ? []
        : (process?.takeCommon(session) ?? (activity ? session.newCommonEntries(activity) : []));
    const lists =
      used.length + outputs.length === 0 ? noLists : session.toLists(used, outputs.length);
    if (lists === undefined) gaps.push("a call used too many files");
    const hasProgram = session.rules.command !== undefined || !!activity?.executed.size;
    const { entriesPerCall } = session.rules;
    const kept = process?.takePersistent(session);
    if (state === "succeeded" && (used.length > 0 || kept?.persistent?.length)) {
      const entries = [...used, ...(kept?.persistent ?? [])];
      session.largeFiles.addCall(entries, this.#call.paths, attempt.startMs);
    }
    this.addLine(state, {
      ranPrograms: (hasProgram && ownEntries.some(([kind]) => kind === "path")) || undefined,
      used: lists === undefined ? used.slice(0, entriesPerCall) : lists.used,
      shared: lists?.shared,
      defines: lists?.defines,
      process: kept?.process,
      persistent: kept?.persistent,
      outputs: lists === undefined ? outputs.slice(0, entriesPerCall) : outputs,
      uses: process?.takeUses(session),
      versions: state === "succeeded" ? process?.versions.splice(0) : undefined,
      readBack: state === "succeeded" ? attempt.disturbance?.readBack : undefined,
      damaged: attempt.disturbance?.damaged,
      common,
      gaps,
      stale: stale.map(({ path }) => path),
    });
  }

  /** Measured sizes count only in the folders that the call names, since scripts run `du .` for their logs. */
  #namedSizes({ measured }: FileActivity): Dependency[] {
    const { cwd } = this.#session.rules;
    const isNamed = (folder: string) =>
      this.#call.paths.has(folder) && !`${cwd}/`.startsWith(`${folder}/`);
    return measured.filter(([, path]) => ancestorsOf(path).some(isNamed));
  }

  /** Adds what the call's named paths show beyond its records. */
  #addNamed({ named }: Attempt, { used, outputs }: Lists, hasGaps: boolean): void {
    if (named.size === 0) return;
    const known = new Set([
      ...used.filter(isRead).map(([, path]) => path),
      // The call has waited for a lock file to go.
      ...used.flatMap(([, path, state]) => (state === "absent" && !hasGaps ? path : [])),
      ...outputs.map(([path]) => path),
    ]);
    for (const [path, stamp] of named) {
      if (known.has(path)) continue;
      if (stamp !== undefined) used.push(["named", path, stamp]);
      else if (hasGaps && statOf(path) !== undefined) outputs.push(outputOf(path, "made"));
    }
  }

  /** Adds the files that a successful call has produced as dependencies, so that a rerun notices their loss. */
  #addProducts(
    attempt: Attempt,
    { used, outputs }: Lists,
    end: { value: unknown; hasGaps: boolean },
  ): void {
    const { makes } = this.#call;
    if (outputs.length + makes.length === 0) return;
    const declared = declaredOutputs(
      makes,
      outputs,
      end.hasGaps ? attempt.startMs - rerunLimits.clockSkewMs : undefined,
    );
    const declaredPaths = new Set(declared.map(([path]) => path));
    const userFiles = this.#session.userFilesFor(attempt.records ?? { env: process.env });
    const others = essentialOutputs(
      outputs.filter(([path]) => !declaredPaths.has(path)),
      {
        value: end.value,
        cwd: this.#session.rules.cwd,
        isPassing: (path) => userFiles.isTemporary(path) || userFiles.isKeptByTool(path),
      },
    );
    for (const entry of others) used.push(entry);
    const known = new Set(outputs);
    for (const output of declared) {
      if (!known.has(output)) outputs.push(output);
      if (output[2] !== undefined) used.push(["declared", output[0], output[2]]);
    }
  }

  /** Buffers a line with these fields. Empty lists are omitted, and so is a line without any other field. */
  addLine(state: AttemptLine["state"], fields: LineFields): void {
    const { revision, cwd } = this.#session.rules;
    const line = { state, i: this.#call.id, revision, cwd, t: Date.now() };
    let isEmpty = true;
    for (const name in fields) {
      const value = fields[name as keyof LineFields];
      if (value === undefined || (Array.isArray(value) && value.length === 0)) continue;
      (line as Record<string, unknown>)[name] = value;
      isEmpty = false;
    }
    if (!isEmpty) this.#session.record(line);
  }
}

type LineFields = { readonly [Name in keyof AttemptLine]?: AttemptLine[Name] | undefined };

const noLists: Pick<AttemptLine, "used" | "shared" | "defines"> = {};

interface Lists {
  readonly used: Dependency[];
  readonly outputs: Output[];
}
