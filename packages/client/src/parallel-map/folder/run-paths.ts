// The place of a run: where its files are, the making of that place, and who is working there. Names are
// ACME's; the records lie in a hidden folder beside the results, because people look for results. Owners
// are numbered tokens in the records, the highest of which counts. A number is made once, by a hard link
// that succeeds for one process only, and never again, so that of two who find a dead owner one wins.
import { createHash } from "node:crypto";
import {
  access,
  constants,
  type FileHandle,
  mkdir,
  open,
  readdir,
  readFile,
  rm,
  rmdir,
  stat,
} from "node:fs/promises";
import { hostname } from "node:os";
import { basename, join, resolve } from "node:path";
import { formatStamp, homeFolder } from "@acme/config";
import { makeFolder } from "@acme/credentials/process-space";
import { Hdf5Error, isTemporaryName, publishBytes } from "@acme/hdf5";
import { mapLimits, recordLimits } from "../../limits.js";
import type { FileOutputKind } from "../calls/result-values.js";
import {
  OutputFolderError,
  RunFolderLostError,
  RunInUseError,
  systemCodeOf,
} from "../map-errors.js";

/** The files of one run; all paths are absolute. */
export interface RunPaths {
  /** The function's name in file names. */
  readonly name: string;
  readonly folder: string;
  readonly container: string;
  /** Folder of the files of the calls. */
  readonly payload: string;
  /** The same as seen from the container. */
  readonly payloadName: string;
  /** `.acme`, or a folder in it for the second function whose results share a folder. */
  readonly records: string;
  readonly run: string;
  readonly inputs: string;
  /** What the calls were given, where the inputs could be read only once. */
  readonly taken: string;
  readonly attributes: string;
  readonly journal: string;
  readonly errors: string;
  /** What calls write; shared by all functions, whose names the files have. */
  readonly logs: string;
  /** Meant for people, so they are not hidden. */
  readonly provenance: string;
  readonly failures: string;
}

/** What decides where the files of a run are, besides its folder. */
export interface PlaceInFolder {
  readonly name: string;
  readonly kind?: FileOutputKind | undefined;
  /** Another function was in the folder first. */
  readonly isGuest?: boolean;
}

export function runPaths(folder: string, { name, kind, isGuest }: PlaceInFolder): RunPaths {
  const main = mainRecords(folder);
  const records = isGuest ? join(main, guestFolder(name)) : main;
  const payloadName = kind === "serialized" ? "." : `${name}_payload`;
  const shown = (title: string) => join(folder, `${title}${isGuest ? `_${name}` : ""}.json`);
  return {
    name,
    folder,
    container: join(folder, `${name}.h5`),
    payload: join(folder, payloadName),
    payloadName,
    records,
    run: join(records, "run.json"),
    inputs: join(records, "inputs.msgpack"),
    taken: join(records, "arguments.msgpack"),
    attributes: join(records, "attributes.msgpack"),
    journal: join(records, "manifest.ndjson"),
    errors: join(records, "errors"),
    logs: join(main, "logs"),
    provenance: shown("provenance"),
    failures: shown("failures"),
  };
}

/** The folder of the records of the function that was first here. */
export const mainRecords = (runFolder: string): string => join(runFolder, ".acme");

/** Folders in that of the records that belong to no function. */
const taken = ["errors", "logs"];

/** Of a function of such a name. */
const guestFolder = (name: string): string => (taken.includes(name) ? `${name}~` : name);

/** The function whose records are in a folder of that name; undefined: none. */
export const guestIn = (folder: string): string | undefined =>
  taken.includes(folder) ? undefined : folder.replace("~", "");

/** The function of the first so many hexadecimal digits of its hash. */
export const codePath = ({ records }: RunPaths, hash: string): string =>
  join(records, `code-${hash.slice(0, 16)}.msgpack`);

/** Names in a folder; none if it is not there. */
export async function namesIn(folder: string): Promise<string[]> {
  try {
    return await readdir(folder);
  } catch (error) {
    if (systemCodeOf(error) === "ENOENT") return [];
    throw error;
  }
}

/** Looks at files, a limited number at a time. */
export async function forEachFile<T>(
  files: Iterable<T>,
  look: (file: T) => Promise<void>,
): Promise<void> {
  const waiting = [...files];
  const lookOn = async () => {
    for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) await look(next);
  };
  await Promise.all(Array.from({ length: recordLimits.filesAtOnce }, lookOn));
}

/**
 * A function's name as it may stand in file names; `anonymous` for one without. Names that differ stay
 * different: where characters were replaced or left out, the end is made of all of them.
 */
export function fileNameOf(fn: { readonly name: string }): string {
  const name = plainFileNameOf(fn);
  // Names with spaces are ordinary, as those that `bind` gives.
  const isItself = name === fn.name.replaceAll(" ", "_") || fn.name === "";
  return isItself ? name : markedFileNameOf(fn);
}

/** The same without a mark, as earlier versions had it: `größe` and `grüße` are one. */
export function plainFileNameOf(fn: { readonly name: string }): string {
  const name = fn.name.replaceAll(/[^A-Za-z0-9_.-]/g, "_").slice(0, mapLimits.nameChars);
  // A leading dot would hide the files, a leading dash looks like an option.
  return name.replace(/^[.-]/, "_") || "anonymous";
}

/** The same with a mark that no other name has. */
export function markedFileNameOf(fn: { readonly name: string }): string {
  const mark = createHash("sha256").update(fn.name).digest("hex").slice(0, mapLimits.markChars);
  return `${plainFileNameOf(fn).slice(0, mapLimits.nameChars - mark.length - 1)}-${mark}`;
}

/**
 * What a crash left in a folder where nobody else writes now.
 *
 * @param of - only what would have become one of these files: others may use the folder too
 */
export async function removeTemporaries(folder: string, of?: readonly string[]): Promise<void> {
  const ours = of?.map((path) => `.${basename(path)}.`);
  for (const name of await namesIn(folder)) {
    if (!isTemporaryName(name)) continue;
    if (ours === undefined || ours.some((start) => name.startsWith(start))) {
      await rm(join(folder, name), { force: true });
    }
  }
}

/**
 * Makes the folder of a run, unless it is there; that of its results is made with its records.
 *
 * @param outputDir - relative to the working folder of this process; undefined: `./ACME_<stamp>`
 * @throws OutputFolderError if it cannot be made, or written to
 */
export const makeRunFolder = (outputDir: string | undefined): Promise<string> =>
  outputDir === undefined ? makeStamped() : makeGiven(outputDir);

/** Removes an empty payload folder, and a run folder that was made for it. */
export async function discardRunFolder(
  { folder, payload, container }: RunPaths,
  { withContainer }: { readonly withContainer: boolean },
): Promise<void> {
  if (withContainer) await rm(container, { force: true });
  // Others may have put files there meanwhile; then it stays.
  if (payload !== folder) await rmdir(payload).catch(unlessFilled);
  await removeIfEmpty(folder);
}

/** Removes a run folder that was made for a run and holds nothing. */
export async function removeIfEmpty(folder: string): Promise<void> {
  if (isRunFolderName(basename(folder))) await rmdir(folder).catch(unlessFilled);
}

/** Whether we made up this name: what others call `ACME_…` is theirs. */
export const isRunFolderName = (name: string): boolean => /^ACME_\d{8}-\d{6}-\d{6}$/.test(name);

function unlessFilled(error: unknown): void {
  if (systemCodeOf(error) !== "ENOTEMPTY" && systemCodeOf(error) !== "ENOENT") throw error;
}

/** Absolute; `~` is the home folder, as shells have it. */
export const givenFolder = (path: string): string =>
  resolve(path.replace(/^~(?=\/|$)/, homeFolder()));

async function makeGiven(outputDir: string): Promise<string> {
  const folder = givenFolder(outputDir);
  try {
    makeFolder(folder, 0o777);
    await access(folder, constants.W_OK);
    return folder;
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new OutputFolderError(folder, why, error);
  }
}

async function makeStamped(): Promise<string> {
  for (let tries = 1; ; tries++) {
    const path = resolve(
      `ACME_${preciseStamp(new Date(), Math.floor(performance.now() * 1000) % 1000)}`,
    );
    try {
      await mkdir(path);
      return path;
    } catch (error) {
      if (systemCodeOf(error) !== "EEXIST" || tries === mapLimits.namesTried) throw error;
    }
  }
}

/** `20260131-142501-123456`: local time down to the microsecond. */
function preciseStamp(now: Date, micros: number): string {
  const pad = (value: number) => String(value).padStart(3, "0");
  return `${formatStamp(now)}-${pad(now.getMilliseconds())}${pad(micros)}`;
}

interface Token {
  readonly host: string;
  readonly pid: number;
  readonly started: string;
  /** Tells a process from a later one with its id, and a machine from itself before a restart. */
  readonly birth: string;
  readonly released: boolean;
}

const tokenPath = (folder: string, number: number) => join(folder, `owner-${number}.json`);

/** What this process holds while it works on a run. */
export class OwnerToken {
  readonly #folder: string;
  readonly #number: number;
  readonly #token: Token;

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
  static async claim(folder: string): Promise<OwnerToken> {
    const started = new Date().toISOString();
    const birth = await birthOf(process.pid);
    const token = { host: hostname(), pid: process.pid, started, birth, released: false };
    for (let tries = 1; tries <= recordLimits.claims; tries++) {
      const numbers = await numbersIn(folder);
      const newest = numbers.at(-1) ?? 0;
      if (newest > 0) await refuseLiving(folder, newest);
      const mine = new OwnerToken(folder, newest + 1, token);
      if (await mine.#publish()) return mine;
    }
    throw new RunFolderLostError(
      folder,
      "others keep taking it: run this again when they are done",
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
   * Says that the owner is alive.
   *
   * @throws RunFolderLostError if the token, or the folder, is gone
   */
  async refresh(): Promise<void> {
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

/** Whether a living process works on the run with these records. */
export const isOwned = async (folder: string): Promise<boolean> =>
  (await ownerOf(folder)) !== undefined;

/** The living process that works on the run with these records. */
export async function ownerOf(
  folder: string,
): Promise<Pick<RunInUseError, "host" | "pid"> | undefined> {
  try {
    const newest = (await numbersIn(folder)).at(-1);
    if (newest !== undefined) await refuseLiving(folder, newest);
    return undefined;
  } catch (error) {
    if (error instanceof RunInUseError) return { host: error.host, pid: error.pid };
    if (systemCodeOf(error) === "ENOENT") return undefined;
    throw error;
  }
}

async function numbersIn(folder: string): Promise<number[]> {
  const names = await readdir(folder);
  const numbers = names.flatMap((name) => {
    const digits = /^owner-(\d+)\.json$/.exec(name)?.[1];
    return digits === undefined ? [] : [Number(digits)];
  });
  return numbers.sort((a, b) => a - b);
}

async function refuseLiving(folder: string, number: number): Promise<void> {
  const path = tokenPath(folder, number);
  let token: Token;
  try {
    token = JSON.parse(await readFile(path, "utf8")) as Token;
  } catch {
    // Gone meanwhile, or emptied by a loss of power, of which its owner died.
    return;
  }
  if (token.released) return;
  const lives =
    token.host === hostname() ? await livesHere(token) : await spokeLately(folder, path);
  if (lives) throw new RunInUseError(folder, token);
}

async function livesHere({ pid, birth }: Token): Promise<boolean> {
  try {
    process.kill(pid, 0);
  } catch (error) {
    if (systemCodeOf(error) === "ESRCH") return false;
  }
  const now = await birthOf(pid);
  return now === "" || birth === "" || now === birth;
}

/** Measured by the file system's own clock, which hosts need not agree with. */
async function spokeLately(folder: string, path: string): Promise<boolean> {
  const probe = join(folder, `.probe.${process.pid}.0.tmp`);
  try {
    await (await open(probe, "w")).close();
    const [now, then] = [await stat(probe), await stat(path)];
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
  try {
    const boot = await readFile("/proc/sys/kernel/random/boot_id", "utf8");
    const line = await readFile(`/proc/${pid}/stat`, "utf8");
    const fields = line.slice(line.lastIndexOf(")") + 2).split(" ");
    return `${boot.trim()} ${fields[19]}`;
  } catch {
    return "";
  }
}

/**
 * Looks after the folder of a run while it goes on: says to others that its owner is alive, and to the run
 * that the folder is gone or in other hands.
 */
export class FolderWatch {
  readonly #owner: OwnerToken;
  readonly #payload: string;
  readonly #controller = new AbortController();
  readonly #timer: NodeJS.Timeout;
  #soon: NodeJS.Timeout | undefined;
  #looking: Promise<void> = Promise.resolve();

  constructor(owner: OwnerToken, payload: string) {
    this.#owner = owner;
    this.#payload = payload;
    this.#timer = setInterval(() => this.#look(), recordLimits.heartbeatMs).unref();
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
        await stat(this.#payload);
      } catch (error) {
        if (error instanceof RunFolderLostError) this.#controller.abort(error);
        else if (systemCodeOf(error) === "ENOENT") {
          this.#controller.abort(
            new RunFolderLostError(this.#payload, "it was deleted or moved", error),
          );
        }
        // A full disk or a server that is away for a moment ends no run.
      }
    });
  }
}
