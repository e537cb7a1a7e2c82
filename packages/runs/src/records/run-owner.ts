// Ensures that only one process, the owner, works on a run at a time. Ownership is recorded in numbered
// token files, `owner-<n>.json`, in the run's records folder.
//
// Invariants:
// - The token with the highest number identifies the owner.
// - A process claims the next number only if the owner has released the run, is known to be dead, or
//   has sent no heartbeat for `silentMs`. A live local process outside a batch job is never displaced.
// - An owner can hand over to a successor by its token's id. The run then has an owner at every moment.
// - A token is created with a hard link, which succeeds for only one of several competing processes.
// - The winner deletes the older tokens. A displaced owner notices this in `check` or `refresh`.
// - Files of a run are deleted through `delete`, which checks the token before each one.
// - Tokens are not flushed: a power failure ends their owner, whatever is left of them.
// - Numbers restart at 1 in a recreated folder, so an owner recognizes its token by a random id.
//
// Example: A holds `owner-1.json`, and its job is suspended. Two minutes later, B and C both find its
// heartbeat stale, and try to create `owner-2.json`. B succeeds and deletes `owner-1.json`. C tries again,
// finds B alive, and throws `RunInUseError`. When A wakes up, `check` returns `taken`, and A stops writing.
//
// Start at `OwnerToken.claim`. The functions after that class inspect a run's owner without claiming the run.

import { randomUUID } from "node:crypto";
import { closeSync, openSync, readFileSync, readlinkSync, renameSync, writeSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { hostname } from "node:os";
import { basename, dirname, join, relative } from "node:path";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { Hdf5Error, publishBytes } from "@acme/hdf5";
import { processExists, processStat } from "@acme/runtime";
import {
  cleanUpIfEmpty,
  cleanUpSync,
  existsNow,
  isGone,
  isOutOfSpace,
  namesIn,
  readFileClock,
  removeFile,
  statNow,
  tryLstat,
} from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { RunFolderLostError, RunInUseError } from "../errors.js";
import { publishRecord } from "../files/frame-files.js";
import { recordLimits } from "../limits.js";
import { listTokenNumbers, readHeartbeat, type Token, tokenPath } from "./owner-files.js";
import { isLink } from "./run-trust.js";

/** What a process knows when it claims a run. */
export interface ClaimOptions {
  /** The batch job in which it runs. */
  readonly job?: string | undefined;
  /** A job that is known to have ended. Its token can be taken over without waiting for the heartbeat to expire. */
  readonly endedJob?: string | undefined;
  /** The id of a token whose owner is handing the run over to this process. */
  readonly predecessor?: string | undefined;
}

/** Set in `acme serve`. */
let servedProgram: number | undefined;

/** Says that this process will give up its runs once the process `pid` has ended, so that claims wait for that. */
export function ownRunsFor(pid: number): void {
  servedProgram = pid;
}

/** The part of the token that code working on a run needs. */
export type Ownership = Omit<OwnerToken, "id" | "moveRun">;

/** This process's ownership of a run. */
export class OwnerToken {
  /** True if the previous owner was only silent, not known to be dead, and so may still wake up. */
  hasDisplaced = false;
  #folder: string;
  readonly #number: number;
  readonly #token: Token;
  #heartbeat: NodeJS.Timeout | undefined;

  private constructor(folder: string, number: number, token: Token) {
    this.#folder = folder;
    this.#number = number;
    this.#token = token;
  }

  /**
   * Makes this process the owner of a run that has no live owner.
   *
   * @param folder - the run's records folder
   * @throws RunInUseError if the current owner is alive
   */
  static async claim(folder: string, { job, ...known }: ClaimOptions = {}): Promise<OwnerToken> {
    const started = new Date().toISOString();
    const birth = readProcessIdentity(process.pid);
    const location = { host: hostname(), pid: process.pid, pidNamespace: ownPidNamespace() };
    const purpose = { job, program: servedProgram };
    const token = { id: randomUUID(), ...location, started, birth, released: false, ...purpose };
    const check = { ...known, waitUntilMs: performance.now() + recordLimits.endingOwnerMs };
    for (let tries = 1; tries <= recordLimits.claims; tries++) {
      const numbers = await listTokenNumbers(folder);
      const newest = numbers.at(-1) ?? 0;
      const previousOwnerState =
        newest > 0 ? await assertOwnerGone(folder, newest, check) : "ended";
      const ownerToken = new OwnerToken(folder, newest + 1, token);
      ownerToken.hasDisplaced = previousOwnerState === "silent";
      if (!(await ownerToken.#publish())) continue;
      // Start the heartbeat now, because opening a large run may take longer than the heartbeat timeout.
      const beat = () => ownerToken.refresh().catch(() => {});
      const intervalMs = job === undefined ? recordLimits.heartbeatMs : recordLimits.jobHeartbeatMs;
      ownerToken.#heartbeat = setInterval(beat, intervalMs).unref();
      return ownerToken;
    }
    throw new RunFolderLostError(
      folder,
      "other processes keep locking it: run this again when they are done",
    );
  }

  /** What a successor gives as its `predecessor`. */
  get id(): string | undefined {
    return this.#token.id;
  }

  /** Creates the token file. Returns false if another process won the race. */
  async #publish(): Promise<boolean> {
    const path = tokenPath(this.#folder, this.#number);
    try {
      const { published } = await publishRecord(path, [this.#encodeToken(false)], {
        syncsFile: false,
      });
      if (!published) return false;
    } catch (error) {
      // The winner's cleanup has deleted our temporary file.
      if (error instanceof Hdf5Error && isGone(error.cause)) return false;
      throw error;
    }
    const numbers = await listTokenNumbers(this.#folder);
    // Our number may have been free only because a later owner deleted its token. That owner wins.
    if (numbers.at(-1) !== this.#number) {
      await removeFile(path);
      return false;
    }
    for (const number of numbers.slice(0, -1)) {
      await removeFile(tokenPath(this.#folder, number));
    }
    return true;
  }

  /**
   * Checks whether this process still owns the run. Synchronous, so that a write can follow without
   * yielding.
   *
   * @returns `taken` if another process has taken the run over, `gone` if its folder was moved, deleted or
   *   replaced
   */
  check(): "held" | "taken" | "gone" {
    try {
      // NFS answers `stat` from its cache, but asks the server on `open`.
      return this.#isOwnToken(readFileSync(tokenPath(this.#folder, this.#number), "utf8"))
        ? "held"
        : "gone";
    } catch (error) {
      // A temporary file server error does not mean that ownership was lost.
      if (!isGone(error)) return "held";
      return existsNow(this.#folder) ? "taken" : "gone";
    }
  }

  /** @throws RunFolderLostError unless this process still owns the run */
  readonly refuseUnlessHeld = (): void => {
    const state = this.check();
    if (state === "held") return;
    const reason =
      state === "taken" ? "another process has taken the run over" : "it was deleted or moved";
    throw new RunFolderLostError(this.#folder, reason);
  };

  /**
   * Deletes a file or folder of the run as far as possible. Ownership is checked before every file, since
   * this process may be suspended and displaced at any time, and the next owner reuses the names.
   *
   * @returns whether it is gone
   * @throws RunFolderLostError
   */
  async delete(path: string): Promise<boolean> {
    if (orElse(() => tryLstat(path)?.isDirectory(), false)) {
      for (const name of await namesIn(path).catch(() => [])) await this.delete(join(path, name));
      this.refuseUnlessHeld();
      await cleanUpIfEmpty(path);
      return !existsNow(path);
    }
    // Yield, so that the heartbeat continues while many files are deleted.
    await nextTurn();
    this.refuseUnlessHeld();
    return cleanUpSync(path);
  }

  /** Renames the run folder, and stays its owner. @throws RunFolderLostError */
  moveRun(from: string, to: string): void {
    this.refuseUnlessHeld();
    renameSync(from, to);
    this.#folder = join(to, relative(from, this.#folder));
  }

  /** Ends the ownership without leaving a token, so that the records folder can be removed. */
  async deleteToken(): Promise<void> {
    await this.abandon();
    await this.delete(tokenPath(this.#folder, this.#number));
  }

  #isOwnToken(text: string): boolean {
    return text.includes(`"id":"${this.#token.id}"`);
  }

  /**
   * Renews the heartbeat.
   *
   * @throws RunFolderLostError if the token or the folder is gone
   */
  async refresh(): Promise<void> {
    if (this.#heartbeat !== undefined) await this.#rewrite(false);
  }

  /** Stops the heartbeat without changing the token. Used when the folder is gone or has been taken over. */
  async abandon(): Promise<void> {
    clearInterval(this.#heartbeat);
    this.#heartbeat = undefined;
  }

  async release(): Promise<void> {
    await this.abandon();
    await this.#rewrite(true);
  }

  /**
   * Overwrites the token in place with the same length. Readers thus never see a partial token, the write
   * works on a full disk, and the file server's clock sets the timestamp. The write is synchronous, so a
   * heartbeat cannot undo the release.
   */
  async #rewrite(released: boolean): Promise<void> {
    try {
      const file = openSync(tokenPath(this.#folder, this.#number), "r+");
      try {
        if (!this.#isOwnToken(readFileSync(file, "utf8"))) {
          const reason = "it was deleted or moved, and holds another run now";
          throw new RunFolderLostError(this.#folder, reason);
        }
        const bytes = this.#encodeToken(released);
        writeSync(file, bytes, 0, bytes.length, 0);
      } finally {
        closeSync(file);
      }
    } catch (error) {
      if (!isGone(error)) throw error;
      const hasTokens = (await listTokenNumbers(this.#folder).catch(() => [])).length > 0;
      const reason = hasTokens
        ? "another process has taken the run over"
        : "it was deleted or moved";
      throw new RunFolderLostError(this.#folder, reason, error);
    }
  }

  #encodeToken(released: boolean): Buffer {
    const text = JSON.stringify({ ...this.#token, released });
    return Buffer.from(`${text}${released ? " " : ""}\n`);
  }
}

interface OwnerCheckOptions extends Omit<ClaimOptions, "job"> {
  /** Whether a temporary file may be made in the folder, to read the clock of its file system. */
  readonly mayWrite?: boolean;
  /** How long to wait for an owner that is ending, by `performance.now`. */
  readonly waitUntilMs?: number;
}

/** Whether the run with this records folder has a live owner. */
export const isOwned = async (folder: string, options?: OwnerCheckOptions): Promise<boolean> =>
  (await ownerOf(folder, options)) !== undefined;

/** @throws RunInUseError if the run with this records folder has a live owner */
export async function assertUnowned(folder: string, options?: OwnerCheckOptions): Promise<void> {
  const newest = (await listTokenNumbers(folder)).at(-1);
  if (newest === undefined) return;
  await assertOwnerGone(folder, newest, options);
  // A successor may have deleted that token since it was listed.
  if ((await listTokenNumbers(folder)).at(-1) !== newest) await assertUnowned(folder, options);
}

/** Returns the live owner of the run with this records folder, if any. */
export async function ownerOf(
  folder: string,
  options?: OwnerCheckOptions,
): Promise<Pick<RunInUseError, "host" | "pid"> | undefined> {
  try {
    await assertUnowned(folder, options);
    return undefined;
  } catch (error) {
    if (error instanceof RunInUseError) return { host: error.host, pid: error.pid };
    if (isGone(error)) return undefined;
    throw error;
  }
}

/** Whether a folder's owner is known to have died, or has been silent for `silentMs` on another host. */
export async function isAbandoned(folder: string, silentMs: number): Promise<boolean> {
  const { owner, beat } = await readHeartbeat(folder);
  const token = statNow(tokenPath(folder, owner));
  if (token === undefined) return false;
  const state = await assertOwnerGone(folder, owner, { mayWrite: false }).catch(() => undefined);
  // A token that cannot be read may be about to be written.
  if (state === "ended" && beat !== null) return true;
  return state !== undefined && Date.now() - token.mtimeMs > silentMs;
}

/**
 * Releases the token of an owner that is known to have exited, so that the next owner need not wait for a
 * timeout.
 */
export async function releaseDead(
  folder: string,
  { host, pid }: Partial<Pick<Token, "host" | "pid">>,
): Promise<void> {
  const path = tokenPath(folder, (await listTokenNumbers(folder)).at(-1) ?? 0);
  const token = await readFile(path, "utf8")
    .then(JSON.parse)
    .catch(() => undefined);
  if (token === undefined || token.host !== host || token.pid !== pid) return;
  if (isLocal(token) && isAliveLocally(token)) return;
  // Replace the file instead of writing in place, because it may be a link.
  const releasedBytes = Buffer.from(JSON.stringify({ ...token, released: true }));
  await publishBytes(path, [releasedBytes], { replace: true });
}

/**
 * Returns whether a token's owner is known to have ended or is only silent.
 *
 * @throws RunInUseError if the owner is alive
 */
async function assertOwnerGone(
  folder: string,
  number: number,
  options?: OwnerCheckOptions,
): Promise<"ended" | "silent"> {
  const path = tokenPath(folder, number);
  let token: Token;
  try {
    token = JSON.parse(await readFile(path, "utf8")) as Token;
  } catch (error) {
    // The token was just deleted, or was emptied by a power failure that also killed its owner.
    if (error instanceof SyntaxError || isGone(error)) return "ended";
    // Any other read error is no evidence that the owner is dead.
    throw error;
  }
  if (token.released || (token.job !== undefined && token.job === options?.endedJob))
    return "ended";
  if (token.id !== undefined && token.id === options?.predecessor) return "ended";
  const isOnThisHost = isLocal(token);
  if (isOnThisHost && !isAliveLocally(token)) return "ended";
  const isEnding =
    isOnThisHost &&
    token.program !== undefined &&
    !isAliveLocally({ pid: token.program, birth: "" });
  if (isEnding && performance.now() < (options?.waitUntilMs ?? 0)) {
    await sleep(recordLimits.endingOwnerCheckMs);
    return assertOwnerGone(folder, number, options);
  }
  const isAlive =
    (isOnThisHost && token.job === undefined) || hasRecentHeartbeat(folder, path, options);
  if (isAlive) throw new RunInUseError(folder, token);
  return "silent";
}

/** Returns this process's pid namespace, or undefined if the system does not report it. */
const ownPidNamespace = (): string | undefined =>
  orElse(() => readlinkSync("/proc/self/ns/pid"), undefined);

/** Whether this process can look up the owner by its process id. */
const isLocal = ({ host, pidNamespace }: Token): boolean =>
  host === hostname() && (pidNamespace === undefined || pidNamespace === ownPidNamespace());

function isAliveLocally({ pid, birth }: Pick<Token, "pid" | "birth">): boolean {
  // Some containers never reap a process whose parent was killed with it.
  if (!processExists(pid) || processStat(pid)?.state === "Z") return false;
  const currentBirth = readProcessIdentity(pid);
  return currentBirth === "" || birth === "" || currentBirth === birth;
}

/** Whether the heartbeat is recent. Uses the file system's clock, because the hosts' clocks may differ from it. */
function hasRecentHeartbeat(
  folder: string,
  path: string,
  { mayWrite = true }: OwnerCheckOptions = {},
): boolean {
  const isLinked =
    isLink(folder) || (basename(dirname(folder)) === ".acme" && isLink(dirname(folder)));
  let nowMs = Date.now();
  try {
    if (mayWrite && !isLinked) nowMs = readFileClock(folder).fileMs;
  } catch (error) {
    // If the quota leaves no room for the probe file, use this host's clock.
    if (!isGone(error) && !isOutOfSpace(error)) throw error;
  }
  const token = statNow(path);
  return token !== undefined && nowMs - token.mtimeMs < recordLimits.silentMs;
}

/** Returns the machine's boot id and a process's start time, or an empty string if they are unavailable. */
function readProcessIdentity(pid: number): string {
  const boot = orElse(() => readFileSync("/proc/sys/kernel/random/boot_id", "utf8"), undefined);
  const stat = processStat(pid);
  return boot === undefined || stat === undefined ? "" : `${boot.trim()} ${stat.startTicks}`;
}
