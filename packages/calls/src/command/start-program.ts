// Starts a program in its own process group with Node's `spawn`, and reports how it exits. `posix-spawn.ts`
// has a faster implementation for Linux.
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Readable, Writable } from "node:stream";
import type { CallUsage } from "@acme/runs";

/** The options for starting a program. */
export interface ProgramStart {
  readonly program: string;
  readonly args: readonly string[];
  readonly folder: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The text for standard input, if any. */
  readonly stdin: string | undefined;
  /** Receives the program's standard output. */
  readonly onOutput: Listener;
  /** Receives the program's standard error. */
  readonly onError: Listener;
}

export type Listener = (chunk: Uint8Array) => void;

/** How a program ended: with either an exit code or a signal. */
export interface ProgramEnd {
  readonly exitCode: number | undefined;
  readonly signal: string | undefined;
  /** Resource usage as reported by the system, including the children that the program has waited for. */
  readonly usage?: CallUsage | undefined;
}

export interface RunningProgram {
  /** The process id, which is also the id of its process group. */
  readonly pid: number;
  readonly ended: Promise<ProgramEnd>;
  /** Set if `ended` will not include resource usage. */
  readonly hasNoUsage?: true;
  /** Resolves when the output streams close. Child processes may keep them open after the program exits. */
  readonly closed: Promise<unknown>;
  /** Closes our end of the output streams. */
  closeStreams(): void;
}

/** Rejects with the system's error if there is no such program, or it cannot be started. */
export type StartProgram = (start: ProgramStart) => Promise<RunningProgram>;

export async function spawnWithNode(start: ProgramStart): Promise<RunningProgram> {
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
  return { pid, ended, hasNoUsage: true, ...createStreamsHandle(streams) };
}

export const createStreamsHandle = (
  streams: readonly Readable[],
): Pick<RunningProgram, "closed" | "closeStreams"> => ({
  closed: Promise.all(
    streams.map((stream) => new Promise((resolve) => stream.once("close", resolve))),
  ),
  closeStreams() {
    for (const stream of streams) stream.destroy();
  },
});

/** Writes a program's standard input. Errors are ignored, because a program need not read its input. */
export function give(stream: Writable, text: string | undefined): void {
  stream.on("error", () => {});
  stream.end(text);
}
