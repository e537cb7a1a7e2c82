// The format of a run's ownership tokens, and a reader for their heartbeat. This module loads very little,
// because every job of a detached run has a process that watches the heartbeat.

import { open, readdir } from "node:fs/promises";
import { join } from "node:path";
import { isGone } from "@acme/runtime/files";

export interface Token {
  /** Distinguishes this token from one with the same number in a recreated folder. Older tokens lack it. */
  readonly id?: string | undefined;
  readonly host: string;
  readonly pid: number;
  /** The namespace in which `pid` is valid, since OS containers may share a host name. Older tokens lack it. */
  readonly pidNamespace?: string | undefined;
  readonly started: string;
  /** The machine's boot id and the process's start time, which reveal a reused pid. */
  readonly birth: string;
  readonly released: boolean;
  /** The coordinator's batch job. Jobs can be suspended, so such an owner needs a heartbeat to count as alive. */
  readonly job?: string | undefined;
  /** The process id of the program that the owner serves, and outlives only to end its maps and jobs. */
  readonly program?: number | undefined;
}

export const tokenPath = (folder: string, number: number) => join(folder, `owner-${number}.json`);

const tokenName = /^owner-(\d+)\.json$/;

export const isTokenName = (name: string): boolean => tokenName.test(name);

/** @throws ENOENT if the folder is gone, which an empty list would hide */
export async function listTokenNumbers(folder: string): Promise<number[]> {
  const names = await readdir(folder);
  const numbers = names.flatMap((name) => {
    const digits = tokenName.exec(name)?.[1];
    return digits === undefined ? [] : [Number(digits)];
  });
  return numbers.sort((a, b) => a - b);
}

/** The current state of the newest token. */
export interface Heartbeat {
  /** The token's number, or 0 if the run has never had an owner. */
  readonly owner: number;
  /** Changes with each heartbeat; null if the run has been released. */
  readonly beat: string | null;
  /** The time of the last heartbeat, by the file system's clock. */
  readonly atMs?: number;
  readonly job?: string | undefined;
}

/**
 * Reads the current heartbeat, for a process that polls it and measures silence by its own clock.
 *
 * @throws errors of the file system
 */
export async function readHeartbeat(folder: string): Promise<Heartbeat> {
  const owner = (await listTokenNumbers(folder)).at(-1) ?? 0;
  if (owner === 0) return { owner, beat: null };
  try {
    await using handle = await open(tokenPath(folder, owner), "r");
    const { released, job } = JSON.parse(await handle.readFile("utf8")) as Token;
    const { mtimeMs: atMs } = await handle.stat();
    return released ? { owner, beat: null } : { owner, beat: `${owner} ${atMs}`, atMs, job };
  } catch (error) {
    if (error instanceof SyntaxError) return { owner, beat: null };
    // The next owner has just removed this token.
    if (isGone(error)) return { owner, beat: `${owner}` };
    throw error;
  }
}
