// Detects that a program's script was edited after submission, and keeps calls from running the edited
// version. Scripts cannot be copied as modules are, because they refer to each other by path.
import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import {
  type FileStamp,
  hasSameSizeAndTime,
  isUntouched,
  rerunLimits,
  stampOf,
  statOf,
} from "@acme/changes/records";
import { orElse } from "@acme/runtime/values";
import { ScriptEditedError } from "../errors.js";
import { scriptLimits } from "../limits.js";

/** The scripts of a program as they were submitted. */
export interface SubmittedScripts {
  readonly files: readonly (readonly [path: string, FileStamp])[];
  /** The project folder. `lookedMs` is when its files were checked. */
  readonly cwd: string;
  readonly lookedMs: number;
  /** For how long calls wait for an edit to be undone. */
  readonly waitMs: number;
}

const stickyBit = 0o1000;
const executableBits = 0o111;

/** Scripts that the program itself turned out to save, keyed by the run's submission time and the path. */
const savedByProgram = new Set<string>();

/** Checks the scripts repeatedly, either for the calls of one task or for a whole run. */
export class ScriptWatch {
  readonly #submitted: SubmittedScripts;
  /** For each file, the latest stamp (size and times) at which its content matched the submitted version. */
  readonly #verifiedStamps: Map<string, FileStamp>;
  /** The scripts' stamps when the current call started. */
  #stampsAtStart: (FileStamp | undefined)[] = [];
  #hasOverlapped = false;
  /** The number of consecutive attempts during which a script was saved but ended up unchanged. */
  #saveStreak = 0;

  constructor(submitted: SubmittedScripts) {
    this.#submitted = submitted;
    this.#verifiedStamps = new Map(submitted.files);
  }

  /** Returns the first script whose content has changed. Touching a file or saving it unchanged does not count. */
  edited(stamps = this.#readStamps()): string | undefined {
    const { files } = this.#submitted;
    return files.find(([path, before], at) => !this.#isUnchanged(path, before, stamps[at]))?.[0];
  }

  #readStamps(): (FileStamp | undefined)[] {
    return this.#submitted.files.map(([path]) => stampOf(path));
  }

  #isUnchanged(path: string, before: FileStamp, currentStamp: FileStamp | undefined): boolean {
    if (isUntouched(this.#verifiedStamps.get(path) as FileStamp, currentStamp)) return true;
    if (currentStamp === undefined || currentStamp.bytes !== before.bytes)
      return this.#isHostSpecific(path, currentStamp);
    const isSame =
      before.sha256 === undefined
        ? hasSameSizeAndTime(before, currentStamp)
        : orElse(() => hash("sha256", readFileSync(path)), "") === before.sha256;
    if (isSame) this.#verifiedStamps.set(path, currentStamp);
    return isSame || this.#isHostSpecific(path, currentStamp);
  }

  /**
   * Whether a file differs because of this host's installation rather than an edit. A node may have another
   * `/usr/bin/python3` or lack a program, and waiting would not help.
   */
  #isHostSpecific(path: string, currentStamp: FileStamp | undefined): boolean {
    const { cwd, lookedMs } = this.#submitted;
    if (path.startsWith(`${cwd}/`)) return false;
    const sinceMs = lookedMs - rerunLimits.clockSkewMs;
    if (currentStamp !== undefined) return (currentStamp.ctimeMs ?? 0) < sinceMs;
    let folder = dirname(path);
    while (statOf(folder) === undefined && folder !== dirname(folder)) folder = dirname(folder);
    // A recent removal shows in the folder's mtime. Ignore sticky folders such as /tmp, which change all
    // the time.
    const { mtimeMs = 0, mode = 0 } = statOf(folder) ?? {};
    return mtimeMs < sinceMs || (mode & stickyBit) !== 0;
  }

  /**
   * Waits until all scripts have their submitted content, so that a call may start.
   *
   * @param beforeWaiting - called once if the call has to wait
   * @throws ScriptEditedError if the edit is not undone in time, or the signal's abort reason
   */
  async begin(signal: AbortSignal | undefined, beforeWaiting: () => Promise<void>): Promise<void> {
    const untilMs = performance.now() + this.#submitted.waitMs;
    this.#hasOverlapped = false;
    for (let checkCount = 0; ; checkCount++) {
      signal?.throwIfAborted();
      this.#stampsAtStart = this.#readStamps();
      const path = this.edited(this.#stampsAtStart);
      if (path === undefined) return;
      if (performance.now() >= untilMs) throw new ScriptEditedError(path);
      if (checkCount === 0) await beforeWaiting();
      await sleep(scriptLimits.scriptCheckMs, undefined, { signal });
    }
  }

  /**
   * Whether the call that has just ended may have run edited code. A script that was saved during the call
   * counts even if it is unchanged now, since it may have been edited and restored. To rule that out, every
   * worker would have to poll the file server.
   */
  hasOverlapped(call: { warn(text: string): void }): boolean {
    if (this.#hasOverlapped) return true;
    const { files, lookedMs } = this.#submitted;
    const stamps = this.#readStamps();
    const savedPaths = files.flatMap(([path], at) => {
      const isSavedByProgram = savedByProgram.has(`${lookedMs} ${path}`);
      return !isSavedByProgram && wasSaved(path, this.#stampsAtStart[at], stamps[at]) ? path : [];
    });
    const isEdited = this.edited(stamps) !== undefined;
    this.#saveStreak = isEdited || savedPaths.length === 0 ? 0 : this.#saveStreak + 1;
    if (this.#saveStreak > scriptLimits.repeatsAfterSaving) {
      this.#saveStreak = 0;
      for (const path of savedPaths) savedByProgram.add(`${lookedMs} ${path}`);
      call.warn(
        `the program seems to save ${savedPaths[0]} itself: a brief edit of it goes unnoticed`,
      );
    }
    this.#hasOverlapped = isEdited || this.#saveStreak > 0;
    return this.#hasOverlapped;
  }
}

function wasSaved(
  path: string,
  before: FileStamp | undefined,
  currentStamp: FileStamp | undefined,
): boolean {
  if (before === undefined || currentStamp === undefined) return before !== currentStamp;
  if (!hasSameSizeAndTime(before, currentStamp) || before.ino !== currentStamp.ino) return true;
  // Moving a file away and back changes only its ctime. Ignore this for executables, as many programs run
  // `chmod +x`.
  return (
    before.ctimeMs !== currentStamp.ctimeMs && ((statOf(path)?.mode ?? 0) & executableBits) === 0
  );
}
