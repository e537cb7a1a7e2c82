// Starts a program in a group of its own and tells how it ends. Knows nothing of calls, and does not
// care how long it runs. This is node's way; `posix-spawn.ts` has a quicker one for Linux.
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Readable, Writable } from "node:stream";
import type { CallUsage } from "@acme/runs";

/** What is to be started, where, and with what. */
export interface ProgramStart {
  readonly program: string;
  readonly args: readonly string[];
  readonly folder: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Undefined: there is nothing to read. */
  readonly stdin: string | undefined;
  /** Gets what it writes to its standard output. */
  readonly onOutput: Listener;
  /** Gets what it writes to its standard error. */
  readonly onError: Listener;
}

export type Listener = (chunk: Uint8Array) => void;

/** How a program ended: one of the two is undefined. */
export interface ProgramEnd {
  readonly exitCode: number | undefined;
  readonly signal: string | undefined;
  /** As the system has counted it, with the children that it has waited for. */
  readonly usage?: CallUsage | undefined;
}

export interface RunningProgram {
  /** Also that of its group. */
  readonly pid: number;
  readonly ended: Promise<ProgramEnd>;
  /** Its end will not tell what it has used. */
  readonly lacksUsage?: true;
  /** Resolves when nobody has its streams any more, as others may that it has started. */
  readonly closed: Promise<unknown>;
  /** Closes them here. */
  letGo(): void;
}

/** Rejects with the system's error if there is no such program, or it cannot be started. */
export type StartProgram = (start: ProgramStart) => Promise<RunningProgram>;

export async function startByNode(start: ProgramStart): Promise<RunningProgram> {
  const { program, args, folder, env, stdin, onOutput, onError } = start;
  const child = spawn(program, args, {
    cwd: folder,
    env,
    detached: true,
    stdio: [stdin === undefined ? "ignore" : "pipe", "pipe", "pipe"],
  });
  const { pid } = child;
  if (pid === undefined) throw (await once(child, "error"))[0];
  if (child.stdin !== null) give(child.stdin, stdin);
  const ended = once(child, "exit").then(([exitCode, signal]) => ({
    exitCode: exitCode ?? undefined,
    signal: signal ?? undefined,
  }));
  const { stdout, stderr } = child;
  stdout?.on("data", onOutput);
  stderr?.on("data", onError);
  const streams = [stdout, stderr].filter((stream) => stream !== null);
  return { pid, ended, lacksUsage: true, ...handleOf(streams) };
}

export const handleOf = (
  streams: readonly Readable[],
): Pick<RunningProgram, "closed" | "letGo"> => ({
  closed: Promise.all(
    streams.map((stream) => new Promise((resolve) => stream.once("close", resolve))),
  ),
  letGo() {
    for (const stream of streams) stream.destroy();
  },
});

/** A program need not read what it is given. */
export function give(stream: Writable, text: string | undefined): void {
  stream.on("error", () => {});
  stream.end(text);
}
