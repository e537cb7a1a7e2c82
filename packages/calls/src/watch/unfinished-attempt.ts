// A killed call may leave files from which a later attempt continues. That attempt then depends on what the killed
// one has read. So `UnfinishedAttempt` saves what a call has used and written so far, while it still runs.

import { randomUUID } from "node:crypto";
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type {
  AttemptLine,
  CallRecords,
  Dependency,
  FileActivity,
  StaleOutput,
} from "@acme/changes/records";
import { isLog } from "@acme/changes/records";
import { cleanUpSync, makeSubfolder } from "@acme/runtime/files";
import type { NodeRecorder } from "../observe/node-records.js";
import type { ProcessWatch } from "./process-watch.js";
import { RunningRecords } from "./running-records.js";
import type { SessionWatch } from "./session-watch.js";
import { FunctionTrail, trailsOf } from "./trails.js";

export interface ActivitySoFar {
  readonly activity: FileActivity;
  /** The process that the function runs in, unless the call is a program. */
  readonly process: ProcessWatch | undefined;
  readonly stale: readonly StaleOutput[];
  /** The paths of `stale`, as messages show them. */
  readonly shownStale: string[];
  readonly declaresOutputs: boolean;
}

export interface FilesSoFar {
  readonly written: readonly string[];
  readonly isObserved: boolean;
  readonly stale: { readonly paths: string[]; readonly reason: string } | undefined;
}

/** Receives the processes and files of a call that continues from its checkpoints. `CallStart` implements it. */
interface Listener {
  addProcess(pid: number | undefined): () => void;
  noteFiles(soFar: FilesSoFar): void;
}

/**
 * Records between `start` and `stop`; `remove` deletes the record after a success. The record is one line in a file
 * of its own. That file is replaced each time, because each version includes the one before.
 */
export class UnfinishedAttempt {
  readonly #session: SessionWatch;
  readonly #id: number;
  readonly #records: RunningRecords;
  #listener: Listener | undefined;
  #name: string | undefined;
  #trail: FunctionTrail | undefined;
  /** The trails of its processes that have answered or ended. */
  readonly #trails: string[] = [];

  constructor(
    session: SessionWatch,
    id: number,
    evaluate: (ofProcesses: readonly CallRecords[]) => ActivitySoFar | undefined,
  ) {
    this.#session = session;
    this.#id = id;
    this.#records = new RunningRecords((ofProcesses) => {
      const soFar = evaluate(ofProcesses);
      if (soFar !== undefined) this.#record(soFar);
      return soFar !== undefined;
    });
  }

  /** @param process - the one that runs the call, unless that is a program */
  start(recorder: NodeRecorder | undefined, process: ProcessWatch | undefined): void {
    const trails = trailsOf(this.#session);
    if (process !== undefined && recorder === undefined) trails.describePython(process);
    if (process !== undefined && recorder !== undefined) {
      const recordsSoFar = () => recorder.peekCall();
      this.#trail ??= new FunctionTrail(trails, { id: this.#id, process, recordsSoFar });
    }
    this.#records.start(recorder, (record, isAhead) => this.#trail?.note(record, isAhead));
  }

  /** The files of a program may come to hold what the function that starts it has read. */
  beforeProgram(): void {
    this.#trail?.extend();
  }

  /** Takes the records of a process that has answered or ended. They will be part of the attempt's line. */
  addRecords({ text, trails = [] }: CallRecords): void {
    this.#trails.push(...trails);
    this.#trail?.extend(text);
  }

  stop(): void {
    this.#records.stop();
    const own = this.#trail?.name;
    trailsOf(this.#session).release(own === undefined ? this.#trails : [...this.#trails, own]);
  }

  /** Reports the call's processes and files to the listener, and records without the usual initial delay. */
  reportTo(listener: Listener): void {
    this.#listener = listener;
    this.#records.quietMs = 0;
  }

  follow(pid: number | undefined, read: () => CallRecords): () => void {
    const unfollow = this.#records.follow(read);
    const removeProcess = this.#listener?.addProcess(pid);
    return () => {
      unfollow();
      removeProcess?.();
    };
  }

  writeNow(): void {
    this.#records.writeNow();
  }

  #record(soFar: ActivitySoFar): void {
    const { activity, process, stale, shownStale, declaresOutputs } = soFar;
    const written = activity.outputs.flatMap(([path, how]) => (how === "folder" ? [] : path));
    // Nothing can build on a call that has written only logs.
    if (this.#listener !== undefined || !written.every(isLog)) this.#write(soFar);
    this.#listener?.noteFiles({
      written,
      isObserved: activity.gaps.length + (process?.gaps.size ?? 0) === 0 || declaresOutputs,
      stale: stale[0] && { paths: shownStale, reason: stale[0].reason },
    });
  }

  #write({ activity, process, stale }: ActivitySoFar): void {
    const session = this.#session;
    const { folder, revision, cwd } = session.rules;
    const head = { state: "failed", i: this.#id, revision, cwd, t: Date.now() } as const;
    // A thread records these only once, so they must not be in a line that is replaced.
    const common = [...(process?.takeCommon(session) ?? []), ...session.newCommonEntries(activity)];
    if (common.length > 0) session.record({ ...head, common });
    session.write();
    const kept: readonly Dependency[] = process?.persistent.entries ?? [];
    const line: AttemptLine = {
      ...head,
      isUnfinished: true,
      used: [...kept, ...activity.used, ...activity.loaded],
      outputs: activity.outputs,
      gaps: [...new Set([...(process?.gaps ?? []), ...activity.gaps])],
      stale: stale.map(({ path }) => path),
    };
    this.#name ??= `2-${randomUUID()}.ndjson`;
    const draft = join(folder, `${this.#name}.draft`);
    makeSubfolder(folder);
    writeFileSync(draft, `${JSON.stringify(line)}\n`, { flush: true });
    renameSync(draft, join(folder, this.#name));
  }

  /** Deletes the line, once the attempt has a complete one. */
  remove(): void {
    if (this.#name !== undefined) cleanUpSync(join(this.#session.rules.folder, this.#name));
  }
}
