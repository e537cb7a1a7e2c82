// The files of a run's owners, and how to read their heartbeat. It loads very little, since
// each job of a detached run has a process that watches it.

import { open, readdir } from "node:fs/promises";
import { join } from "node:path";
import { isGone } from "@acme/runtime/files";

export interface Token {
  /** Tells this token from one of the same number in a folder that was created again. Not in older ones. */
  readonly id?: string | undefined;
  readonly host: string;
  readonly pid: number;
  /** In which `pid` is valid: containers share the name of their host. Not in older tokens. */
  readonly pidNamespace?: string | undefined;
  readonly started: string;
  /** Tells a process from a later one with its id, and a machine from itself before a restart. */
  readonly birth: string;
  readonly released: boolean;
  /** The batch job of a coordinator. Jobs may be suspended, so a process that exists is not enough. */
  readonly job?: string | undefined;
}

export const tokenPath = (folder: string, number: number) => join(folder, `owner-${number}.json`);

/** @throws ENOENT if the folder is gone, which an empty list would hide */
export async function numbersIn(folder: string): Promise<number[]> {
  const names = await readdir(folder);
  const numbers = names.flatMap((name) => {
    const digits = /^owner-(\d+)\.json$/.exec(name)?.[1];
    return digits === undefined ? [] : [Number(digits)];
  });
  return numbers.sort((a, b) => a - b);
}

/** The newest token as it is now. */
export interface Heartbeat {
  /** Counts the owners; 0 if there was none. */
  readonly owner: number;
  /** Changes with each heartbeat; null if the run has been released. */
  readonly beat: string | null;
  /** By the clock of the file system. */
  readonly atMs?: number;
  readonly job?: string | undefined;
}

/** For a process that watches the owner by its own clock. @throws errors of the file system */
export async function heartbeatOf(folder: string): Promise<Heartbeat> {
  const owner = (await numbersIn(folder)).at(-1) ?? 0;
  if (owner === 0) return { owner, beat: null };
  try {
    await using handle = await open(tokenPath(folder, owner), "r");
    const { released, job } = JSON.parse(await handle.readFile("utf8")) as Token;
    const { mtimeMs: atMs } = await handle.stat();
    return released ? { owner, beat: null } : { owner, beat: `${owner} ${atMs}`, atMs, job };
  } catch (error) {
    if (error instanceof SyntaxError) return { owner, beat: null };
    // Its successor has just removed it.
    if (isGone(error)) return { owner, beat: `${owner}` };
    throw error;
  }
}
