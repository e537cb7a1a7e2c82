// Who is working on a run. Owners are numbered tokens in its records, the highest of which counts. A number
// is made once, by a hard link that succeeds for one process only, and never again, so that of two who
// find a dead owner one wins. Numbers start again at 1 in a folder that was deleted and created anew, so an
// owner recognizes its own token by a random id.

import { randomUUID } from "node:crypto";
import { readFileSync, readlinkSync } from "node:fs";
import { open, readFile } from "node:fs/promises";
import { hostname } from "node:os";
import { basename, dirname } from "node:path";
import { Hdf5Error, publishBytes } from "@acme/hdf5";
import { processExists, processStat } from "@acme/runtime";
import {
  existsNow,
  isGone,
  isOutOfSpace,
  readFileClock,
  removeFile,
  statNow,
} from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { RunFolderLostError, RunInUseError } from "../errors.js";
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
    const place = { host: hostname(), pid: process.pid, pidNamespace: ownPidNamespace() };
    const token = { id: randomUUID(), ...place, started, birth, released: false, job };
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
      if (error instanceof Hdf5Error && isGone(error.cause)) return false;
      throw error;
    }
    const numbers = await numbersIn(this.#folder);
    // A number is free again once its owner's successor has tidied up: then that one counts.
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
   * Whether this process still owns the run. Synchronous, so that nothing comes between it and a write.
   *
   * @returns `taken` if another process has taken the run over, `gone` if its folder was moved, deleted
   *   or replaced
   */
  check(): "held" | "taken" | "gone" {
    try {
      // NFS answers `stat` from its cache, but asks the server on `open`.
      return this.#isOwn(readFileSync(tokenPath(this.#folder, this.#number), "utf8"))
        ? "held"
        : "gone";
    } catch (error) {
      // A server that is away for a moment says nothing about the owner.
      if (!isGone(error)) return "held";
      return existsNow(this.#folder) ? "taken" : "gone";
    }
  }

  #isOwn(text: string): boolean {
    return text.includes(`"id":"${this.#token.id}"`);
  }

  /**
   * Says that the owner is alive.
   *
   * @throws RunFolderLostError if the token, or the folder, is gone
   */
  refresh(): Promise<void> {
    const writing = this.#writing.then(() => this.#heartbeat && this.#rewrite(false));
    this.#writing = writing.catch(() => {});
    return writing;
  }

  /** Stops the heartbeat, and leaves the token as it is: for a folder that is gone or in other hands. */
  async abandon(): Promise<void> {
    clearInterval(this.#heartbeat);
    this.#heartbeat = undefined;
    await this.#writing;
  }

  async release(): Promise<void> {
    await this.abandon();
    await this.#rewrite(true);
  }

  /**
   * In place and with the same length: readers never see half a token, a full disk has room for it, and the
   * server's clock dates it.
   */
  async #rewrite(released: boolean): Promise<void> {
    try {
      await using handle = await open(tokenPath(this.#folder, this.#number), "r+");
      if (!this.#isOwn(await handle.readFile("utf8"))) {
        throw new RunFolderLostError(
          this.#folder,
          "it was deleted or moved, and holds another run now",
        );
      }
      await handle.write(this.#bytes(released), 0, undefined, 0);
      if (released) await handle.sync();
    } catch (error) {
      if (!isGone(error)) throw error;
      const isThere = (await numbersIn(this.#folder).catch(() => [])).length > 0;
      const why = isThere ? "another process has taken the run over" : "it was deleted or moved";
      throw new RunFolderLostError(this.#folder, why, error);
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
    if (isGone(error)) return undefined;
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
  if (isLocal(token) && (await livesHere(token))) return;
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
    if (error instanceof SyntaxError || isGone(error)) return "ended";
    // A token that cannot be read just now says nothing of its owner.
    throw error;
  }
  if (token.released || (token.job !== undefined && token.job === look?.endedJob)) return "ended";
  const isHere = isLocal(token);
  if (isHere && !(await livesHere(token))) return "ended";
  const lives = (isHere && token.job === undefined) || spokeLately(folder, path, look);
  if (lives) throw new RunInUseError(folder, token);
  return "silent";
}

/** Undefined where the system does not tell. */
const ownPidNamespace = (): string | undefined =>
  orElse(() => readlinkSync("/proc/self/ns/pid"), undefined);

/** Whether this process can look up the owner by its process id. */
const isLocal = ({ host, pidNamespace }: Token): boolean =>
  host === hostname() && (pidNamespace === undefined || pidNamespace === ownPidNamespace());

async function livesHere({ pid, birth }: Token): Promise<boolean> {
  if (!processExists(pid)) return false;
  const now = await birthOf(pid);
  return now === "" || birth === "" || now === birth;
}

/** Measured by the file system's own clock, which hosts need not agree with. */
function spokeLately(folder: string, path: string, { mayWrite = true }: Look = {}): boolean {
  const isLinked =
    isLink(folder) || (basename(dirname(folder)) === ".acme" && isLink(dirname(folder)));
  let nowMs = Date.now();
  try {
    if (mayWrite && !isLinked) nowMs = readFileClock(folder).fileMs;
  } catch (error) {
    // With a full quota of files, this host's clock has to do.
    if (!isGone(error) && !isOutOfSpace(error)) throw error;
  }
  const token = statNow(path);
  return token !== undefined && nowMs - token.mtimeMs < recordLimits.silentMs;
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
        if (this.#payload !== undefined && statNow(this.#payload) === undefined) {
          throw new RunFolderLostError(this.#payload, "it was deleted or moved");
        }
      } catch (error) {
        if (error instanceof RunFolderLostError) this.#controller.abort(error);
        // A full disk or a server that is away for a moment ends no run.
      }
    });
  }
}
