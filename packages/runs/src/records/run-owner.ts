// Who is working on a run. Owners are numbered tokens in its records, the highest of which counts. A number
// is made once, by a hard link that succeeds for one process only, and never again, so that of two who
// find a dead owner one wins.

import { randomUUID } from "node:crypto";
import { closeSync, existsSync, openSync } from "node:fs";
import { type FileHandle, open, readFile, rm, stat } from "node:fs/promises";
import { hostname } from "node:os";
import { basename, dirname, join } from "node:path";
import { Hdf5Error, publishBytes } from "@acme/hdf5";
import { processExists, processStat } from "@acme/runtime";
import { RunFolderLostError, RunInUseError, systemCodeOf } from "../errors.js";
import { recordLimits } from "../limits.js";
import { numbersIn, type Token, tokenPath } from "./owner-files.js";
import { isLink } from "./run-trust.js";

/** The batch job that claims a run. */
export interface ClaimingJob {
  readonly job?: string | undefined;
  /** A job that is known to have ended, so that nobody has to wait for its silence. */
  readonly endedJob?: string | undefined;
}

/** What those who work on a run need of its token. */
export type Ownership = Pick<
  OwnerToken,
  "check" | "hasDisplaced" | "refresh" | "abandon" | "release"
>;

/** What this process holds while it works on a run. */
export class OwnerToken {
  /** The owner before had only fallen silent, and may wake up. */
  hasDisplaced = false;
  readonly #folder: string;
  readonly #number: number;
  readonly #token: Token;
  #heartbeat: NodeJS.Timeout | undefined;
  /** A heartbeat that is under way must not undo the release. */
  #writing: Promise<unknown> = Promise.resolve();

  private constructor(folder: string, number: number, token: Token) {
    this.#folder = folder;
    this.#number = number;
    this.#token = token;
  }

  /**
   * Takes a run over from whoever has let it go, or is dead.
   *
   * @param folder - the folder of its records
   * @throws RunInUseError if its owner lives
   */
  static async claim(folder: string, { job, endedJob }: ClaimingJob = {}): Promise<OwnerToken> {
    const started = new Date().toISOString();
    const birth = await birthOf(process.pid);
    const token = { host: hostname(), pid: process.pid, started, birth, released: false, job };
    for (let tries = 1; tries <= recordLimits.claims; tries++) {
      const numbers = await numbersIn(folder);
      const newest = numbers.at(-1) ?? 0;
      const before = newest > 0 ? await refuseLiving(folder, newest, { endedJob }) : "ended";
      const mine = new OwnerToken(folder, newest + 1, token);
      mine.hasDisplaced = before === "silent";
      if (!(await mine.#publish())) continue;
      // From now on, since opening a large run may take longer than others wait for a sign of life.
      const beat = () => mine.refresh().catch(() => {});
      const everyMs = job === undefined ? recordLimits.heartbeatMs : recordLimits.jobHeartbeatMs;
      mine.#heartbeat = setInterval(beat, everyMs).unref();
      return mine;
    }
    throw new RunFolderLostError(
      folder,
      "other processes keep locking it: run this again when they are done",
    );
  }

  /** True if nobody was faster. */
  async #publish(): Promise<boolean> {
    const path = tokenPath(this.#folder, this.#number);
    try {
      if (!(await publishBytes(path, [this.#bytes(false)])).published) return false;
    } catch (error) {
      // Whoever was faster has tidied up, and taken what we were writing along.
      if (error instanceof Hdf5Error && error.fields.systemCode === "ENOENT") return false;
      throw error;
    }
    const numbers = await numbersIn(this.#folder);
    // A number is free again once its owner's successor has tidied up: then that one counts.
    if (numbers.at(-1) !== this.#number) {
      await rm(path, { force: true });
      return false;
    }
    for (const number of numbers.slice(0, -1)) {
      await rm(tokenPath(this.#folder, number), { force: true });
    }
    return true;
  }

  /**
   * Whether this process still owns the run. Synchronous, so that nothing comes between it and a write.
   *
   * @returns `taken` if another process has taken the run over, `gone` if its folder was moved or deleted
   */
  check(): "held" | "taken" | "gone" {
    try {
      // NFS answers `stat` from its cache, but asks the server on `open`.
      closeSync(openSync(tokenPath(this.#folder, this.#number), "r"));
      return "held";
    } catch (error) {
      // A server that is away for a moment says nothing about the owner.
      if (!["ENOENT", "ESTALE"].includes(String(systemCodeOf(error)))) return "held";
      return existsSync(this.#folder) ? "taken" : "gone";
    }
  }

  /**
   * Says that the owner is alive.
   *
   * @throws RunFolderLostError if the token, or the folder, is gone
   */
  refresh(): Promise<void> {
    const writing = this.#writing.then(() => this.#heartbeat && this.#writeAlive());
    this.#writing = writing.catch(() => {});
    return writing;
  }

  /** Stops the heartbeat, and leaves the token as it is: for a folder that is gone or in other hands. */
  async abandon(): Promise<void> {
    clearInterval(this.#heartbeat);
    this.#heartbeat = undefined;
    await this.#writing;
  }

  async #writeAlive(): Promise<void> {
    let handle: FileHandle;
    try {
      handle = await open(tokenPath(this.#folder, this.#number), "r+");
    } catch (error) {
      if (systemCodeOf(error) !== "ENOENT") throw error;
      const isThere = (await numbersIn(this.#folder).catch(() => [])).length > 0;
      const why = isThere ? "another process has taken the run over" : "it was deleted or moved";
      throw new RunFolderLostError(this.#folder, why, error);
    }
    try {
      // The same bytes in the same place: readers never see half of it, and the server's clock ticks.
      await handle.write(this.#bytes(false), 0, undefined, 0);
    } finally {
      await handle.close();
    }
  }

  async release(): Promise<void> {
    await this.abandon();
    // In place and as long as before, since there may be no room on the disk for anything new.
    const handle = await open(tokenPath(this.#folder, this.#number), "r+");
    try {
      await handle.write(this.#bytes(true), 0, undefined, 0);
      await handle.sync();
    } finally {
      await handle.close();
    }
  }

  #bytes(released: boolean): Buffer {
    const text = JSON.stringify({ ...this.#token, released });
    return Buffer.from(`${text}${released ? " " : ""}\n`);
  }
}

interface Look {
  /** Whether a temporary file may be made in the folder, to read the clock of its file system. */
  readonly mayWrite?: boolean;
  readonly endedJob?: string | undefined;
}

/** Whether a living process works on the run with these records. */
export const isOwned = async (folder: string, look?: Look): Promise<boolean> =>
  (await ownerOf(folder, look)) !== undefined;

/** The living process that works on the run with these records. */
export async function ownerOf(
  folder: string,
  look?: Look,
): Promise<Pick<RunInUseError, "host" | "pid"> | undefined> {
  try {
    const newest = (await numbersIn(folder)).at(-1);
    if (newest !== undefined) await refuseLiving(folder, newest, look);
    return undefined;
  } catch (error) {
    if (error instanceof RunInUseError) return { host: error.host, pid: error.pid };
    if (systemCodeOf(error) === "ENOENT") return undefined;
    throw error;
  }
}

/** Saves the next owner from waiting for the silence of one that is known to have ended. */
export async function releaseDead(
  folder: string,
  { host, pid }: Partial<Pick<Token, "host" | "pid">>,
): Promise<void> {
  const path = tokenPath(folder, (await numbersIn(folder)).at(-1) ?? 0);
  const token = await readFile(path, "utf8")
    .then(JSON.parse)
    .catch(() => undefined);
  if (token === undefined || token.host !== host || token.pid !== pid) return;
  if (host === hostname() && (await livesHere(token))) return;
  // Replaced, not written in place: it may be a link.
  const released = Buffer.from(JSON.stringify({ ...token, released: true }));
  await publishBytes(path, [released], { replace: true });
}

/** @returns whether its owner is known to have ended, or has only fallen silent @throws RunInUseError */
async function refuseLiving(
  folder: string,
  number: number,
  look?: Look,
): Promise<"ended" | "silent"> {
  const path = tokenPath(folder, number);
  let token: Token;
  try {
    token = JSON.parse(await readFile(path, "utf8")) as Token;
  } catch (error) {
    // Gone meanwhile, or emptied by a loss of power, of which its owner died.
    if (error instanceof SyntaxError || systemCodeOf(error) === "ENOENT") return "ended";
    // A token that cannot be read just now says nothing of its owner.
    throw error;
  }
  if (token.released || (token.job !== undefined && token.job === look?.endedJob)) return "ended";
  const isHere = token.host === hostname();
  if (isHere && !(await livesHere(token))) return "ended";
  const lives = (isHere && token.job === undefined) || (await spokeLately(folder, path, look));
  if (lives) throw new RunInUseError(folder, token);
  return "silent";
}

async function livesHere({ pid, birth }: Token): Promise<boolean> {
  if (!processExists(pid)) return false;
  const now = await birthOf(pid);
  return now === "" || birth === "" || now === birth;
}

/** Measured by the file system's own clock, which hosts need not agree with. */
async function spokeLately(
  folder: string,
  path: string,
  { mayWrite = true }: Look = {},
): Promise<boolean> {
  const isLinked =
    isLink(folder) || (basename(dirname(folder)) === ".acme" && isLink(dirname(folder)));
  if (!mayWrite || isLinked) return Date.now() - (await stat(path)).mtimeMs < recordLimits.silentMs;
  // A new file, so that no link of that name is followed.
  const probe = join(folder, `.probe.${process.pid}.${randomUUID()}.tmp`);
  try {
    await (await open(probe, "wx")).close();
    const now = await stat(probe);
    const then = await stat(path);
    return now.mtimeMs - then.mtimeMs < recordLimits.silentMs;
  } catch (error) {
    if (systemCodeOf(error) === "ENOENT") return false;
    throw error;
  } finally {
    await rm(probe, { force: true });
  }
}

/** When a process and its machine were started; empty where the system does not tell. */
async function birthOf(pid: number): Promise<string> {
  const boot = await readFile("/proc/sys/kernel/random/boot_id", "utf8").catch(() => undefined);
  const stat = processStat(pid);
  return boot === undefined || stat === undefined ? "" : `${boot.trim()} ${stat.startTicks}`;
}

/**
 * Looks after the folder of a run while it goes on: tells the run that the folder is gone or in other
 * hands.
 */
export class FolderWatch {
  readonly #owner: Ownership;
  /** Undefined until the folder of the results has been made. */
  #payload: string | undefined;
  readonly #controller = new AbortController();
  readonly #timer: NodeJS.Timeout;
  #soon: NodeJS.Timeout | undefined;
  #looking: Promise<void> = Promise.resolve();

  constructor(owner: Ownership) {
    this.#owner = owner;
    this.#timer = setInterval(() => this.#look(), recordLimits.heartbeatMs).unref();
  }

  /** Looks after the folder of the results too. */
  add(payload: string): void {
    this.#payload = payload;
  }

  /** Aborted once, with the error to throw. */
  get lost(): AbortSignal {
    return this.#controller.signal;
  }

  /** Looks soon, once for all who ask. */
  lookSoon(): void {
    this.#soon ??= setTimeout(() => {
      this.#soon = undefined;
      this.#look();
    }, recordLimits.lookMs).unref();
  }

  /** Looks at once. */
  async lookNow(): Promise<void> {
    this.#look();
    await this.#looking;
  }

  /** Looks a last time. */
  async end(): Promise<void> {
    clearInterval(this.#timer);
    clearTimeout(this.#soon);
    await this.lookNow();
  }

  #look(): void {
    this.#looking = this.#looking.then(async () => {
      if (this.lost.aborted) return;
      try {
        await this.#owner.refresh();
        if (this.#payload !== undefined) await stat(this.#payload);
      } catch (error) {
        if (error instanceof RunFolderLostError) this.#controller.abort(error);
        else if (systemCodeOf(error) === "ENOENT") {
          this.#controller.abort(
            new RunFolderLostError(this.#payload ?? "", "it was deleted or moved", error),
          );
        }
        // A full disk or a server that is away for a moment ends no run.
      }
    });
  }
}
