// Starts programs through the C library. On Linux, node copies the tables of its whole memory for each
// program, which takes several milliseconds, and more if the worker holds much; `posix_spawn` takes one. It
// is called through koffi; where that is missing, or the library is older than glibc 2.29, node does it.
import { existsSync, openSync, readSync } from "node:fs";
import { Socket } from "node:net";
import { constants } from "node:os";
import { join, resolve } from "node:path";
import type { Readable } from "node:stream";
import { getSystemErrorName } from "node:util";
import {
  give,
  handleOf,
  type Listener,
  type ProgramEnd,
  type ProgramStart,
  type RunningProgram,
  type StartProgram,
  startByNode,
} from "./start-program.js";

/** The best way that there is here. */
export function programStarter(): Promise<StartProgram> {
  starter ??= loadLibc().catch(() => startByNode);
  return starter;
}

let starter: Promise<StartProgram> | undefined;

type Memory = ArrayBufferView | null;
type Words = readonly (string | null)[];
type Call<A extends readonly unknown[]> = (...args: A) => number;

/** Functions of the C library; most give 0, or the number of an error. */
interface Libc {
  /** Node warns of files that it closes in a thread and has not opened. */
  readonly close: Call<[fd: number]>;
  readonly poll: Call<[fds: Memory, count: number, timeoutMs: number]>;
  readonly pipe2: Call<[fds: Memory, flags: number]>;
  readonly wait4: Call<[pid: number, status: Memory, options: number, usage: Memory]>;
  readonly posix_spawn: Call<
    [pid: Memory, path: string, actions: Memory, attributes: Memory, argv: Words, envp: Words]
  >;
  readonly posix_spawnattr_init: Call<[attributes: Memory]>;
  readonly posix_spawnattr_setflags: Call<[attributes: Memory, flags: number]>;
  readonly posix_spawnattr_setsigdefault: Call<[attributes: Memory, signals: Memory]>;
  readonly posix_spawnattr_setsigmask: Call<[attributes: Memory, signals: Memory]>;
  readonly posix_spawn_file_actions_init: Call<[actions: Memory]>;
  readonly posix_spawn_file_actions_destroy: Call<[actions: Memory]>;
  readonly posix_spawn_file_actions_adddup2: Call<[actions: Memory, fd: number, as: number]>;
  readonly posix_spawn_file_actions_addchdir_np: Call<[actions: Memory, folder: string]>;
}

const parameters: Readonly<Record<keyof Libc, string>> = {
  close: "int fd",
  poll: "void *fds, unsigned long count, int timeout",
  pipe2: "void *fds, int flags",
  wait4: "int pid, void *status, int options, void *usage",
  posix_spawn: "void *pid, str path, void *actions, void *attributes, str *argv, str *envp",
  posix_spawnattr_init: "void *attributes",
  posix_spawnattr_setflags: "void *attributes, short flags",
  posix_spawnattr_setsigdefault: "void *attributes, void *signals",
  posix_spawnattr_setsigmask: "void *attributes, void *signals",
  posix_spawn_file_actions_init: "void *actions",
  posix_spawn_file_actions_destroy: "void *actions",
  posix_spawn_file_actions_adddup2: "void *actions, int fd, int as",
  posix_spawn_file_actions_addchdir_np: "void *actions, str folder",
};

/** More than any library needs for its own structures. */
const structBytes = 1024;
const signalSetBytes = 128;
const closeOnExec = 0o2000000;
/** SETSIGDEF, SETSIGMASK and SETSID: no signal is ignored or blocked, and the group is its own. */
const spawnFlags = 0x04 | 0x08 | 0x80;
const noHang = 1;

/** What starts programs by the C library. @throws Error where that cannot be done */
async function loadLibc(): Promise<StartProgram> {
  if (process.platform !== "linux") throw new Error("elsewhere node starts programs well");
  const loaded = await import("koffi");
  const koffi = (loaded as unknown as { default?: typeof loaded }).default ?? loaded;
  const library = koffi.load(null);
  const libc = Object.fromEntries(
    Object.entries(parameters).map(([name, list]) => [name, library.func(`int ${name}(${list})`)]),
  ) as unknown as Libc;
  const attributes = Buffer.alloc(structBytes);
  libc.posix_spawnattr_init(attributes);
  libc.posix_spawnattr_setflags(attributes, spawnFlags);
  libc.posix_spawnattr_setsigdefault(attributes, Buffer.alloc(signalSetBytes, 0xff));
  libc.posix_spawnattr_setsigmask(attributes, Buffer.alloc(signalSetBytes));
  const nothing = openSync("/dev/null", "r+");
  return async (start) => startByLibc({ libc, attributes, nothing }, start);
}

interface Prepared {
  readonly libc: Libc;
  readonly attributes: Memory;
  /** An open file that gives nothing and keeps nothing. */
  readonly nothing: number;
}

function startByLibc(prepared: Prepared, start: ProgramStart): RunningProgram {
  const { libc, nothing } = prepared;
  const { stdin, onOutput, onError } = start;
  const opened = new Set<number>();
  const pipe = () => {
    const ends = new Int32Array(2);
    if (libc.pipe2(ends, closeOnExec) !== 0) throw systemError(start, -constants.errno.EMFILE);
    for (const end of ends) opened.add(end);
    return { from: ends[0] as number, to: ends[1] as number };
  };
  const keep = (end: number) => {
    opened.delete(end);
    return end;
  };
  try {
    const input = stdin === undefined ? undefined : pipe();
    const output = pipe();
    const errors = pipe();
    const theirs = [input?.from ?? nothing, output.to, errors.to];
    const pid = spawnFound(prepared, start, theirs);
    for (const end of theirs.filter((each) => opened.delete(each))) libc.close(end);
    const sources: Source[] = [
      { end: errors.from, listener: onError },
      { end: output.from, listener: onOutput },
    ];
    if (input !== undefined) give(new Socket({ fd: keep(input.to), readable: false }), stdin);
    const open = input === undefined ? readSoon(libc, sources) : sources;
    const handle = handleOf(open.map(({ end, listener }) => streamFrom(keep(end), listener)));
    const ended = endOf(libc, pid, open.length === 0 ? undefined : handle.closed);
    return { pid, ended, ...handle };
  } finally {
    for (const end of opened) libc.close(end);
  }
}

/** Where what a program writes comes out. */
interface Source {
  readonly end: number;
  readonly listener: Listener;
}

function streamFrom(end: number, listener: Listener): Readable {
  const stream = new Socket({ fd: end, readable: true, writable: false });
  // It closes then, which is all that matters.
  return stream.on("error", () => {}).on("data", listener);
}

/** A thread waits so long for its program: most of those that run by the thousand have ended then. */
const soonMs = 2;
const pollIn = 1;
/** Copied from at once, since a piece of a larger buffer would hold all of that. */
const chunk = Buffer.allocUnsafe(2 ** 16);

/** Reads without the event loop, which takes longer than a short program. @returns what is still open */
function readSoon(libc: Libc, sources: readonly Source[]): readonly Source[] {
  const untilMs = performance.now() + soonMs;
  let open = sources;
  for (let leftMs = soonMs; open.length > 0 && leftMs > 0; leftMs = untilMs - performance.now()) {
    const polled = Int32Array.from(open.flatMap(({ end }) => [end, pollIn]));
    if (libc.poll(polled, open.length, Math.ceil(leftMs)) <= 0) break;
    // The upper half of a word says what has happened.
    open = open.filter((source, at) => (polled[2 * at + 1] as number) >> 16 === 0 || read(source));
  }
  return open;
}

/** @returns false at its end */
function read({ end, listener }: Source): boolean {
  // With all arguments: once graceful-fs has patched it, it reads nothing without them.
  const bytes = readSync(end, chunk, 0, chunk.length, null);
  if (bytes > 0) listener(Buffer.from(chunk.subarray(0, bytes)));
  return bytes > 0;
}

function systemError({ program }: ProgramStart, number: number): Error {
  const code = getSystemErrorName(number);
  return Object.assign(new Error(`spawn ${program} ${code}`), { code });
}

/** Where the system looks without a `PATH`. */
const defaultPath = "/bin:/usr/bin";

/**
 * Looks for the program where `execvp` would, which knows only the `PATH` of this process.
 *
 * @param streams - its standard input, output and error
 * @returns its pid
 */
function spawnFound(prepared: Prepared, start: ProgramStart, streams: readonly number[]): number {
  const { program, args, folder, env } = start;
  const variables: string[] = [];
  for (const name in env) if (env[name] !== undefined) variables.push(`${name}=${env[name]}`);
  const spawn = (file: string, argv: readonly string[]) =>
    spawnFile(prepared, { file, argv, variables, folder, streams });
  const folders = (env.PATH ?? defaultPath).split(":");
  const files = program.includes("/") ? [program] : folders.map((each) => join(each, program));
  let found = -constants.errno.ENOENT;
  for (const file of files.filter((each) => existsSync(resolve(folder, each)))) {
    found = spawn(file, [program, ...args]);
    // A script that names no interpreter.
    if (found === -constants.errno.ENOEXEC) found = spawn("/bin/sh", ["/bin/sh", file, ...args]);
    if (found > 0) return found;
  }
  throw systemError(start, found);
}

interface Spawn {
  readonly file: string;
  readonly argv: readonly string[];
  /** Each as `name=value`. */
  readonly variables: readonly string[];
  readonly folder: string;
  readonly streams: readonly number[];
}

/** @returns its pid, or below 0 the number of an error */
function spawnFile({ libc, attributes }: Prepared, spawn: Spawn): number {
  const pid = new Int32Array(1);
  const actions = Buffer.alloc(structBytes);
  libc.posix_spawn_file_actions_init(actions);
  for (const [as, end] of spawn.streams.entries()) {
    libc.posix_spawn_file_actions_adddup2(actions, end, as);
  }
  libc.posix_spawn_file_actions_addchdir_np(actions, spawn.folder);
  const argv = [...spawn.argv, null];
  const variables = [...spawn.variables, null];
  const problem = libc.posix_spawn(pid, spawn.file, actions, attributes, argv, variables);
  libc.posix_spawn_file_actions_destroy(actions);
  return problem === 0 ? (pid[0] as number) : -problem;
}

/** For those that close their streams and go on, or leave them to others. */
const lookMs = 100;
const pauseMs = 0.05;
const neverWoken = new Int32Array(new SharedArrayBuffer(4));

/**
 * Nothing tells a thread of node that a process has ended, but its streams close when it does.
 *
 * @param closed - undefined: they have
 */
function endOf(libc: Libc, pid: number, closed: Promise<unknown> | undefined): Promise<ProgramEnd> {
  const known = closed === undefined ? lookSoon(libc, pid) : undefined;
  if (known !== undefined) return Promise.resolve(known);
  return new Promise((resolve) => {
    let isKnown = false;
    const tell = (end: ProgramEnd | undefined) => {
      if (end === undefined) return;
      isKnown = true;
      clearInterval(timer);
      resolve(end);
    };
    const timer = setInterval(() => tell(look(libc, pid)), lookMs);
    void closed?.then(() => isKnown || tell(lookSoon(libc, pid)));
  });
}

/** Undefined: it has not ended yet. */
function lookSoon(libc: Libc, pid: number): ProgramEnd | undefined {
  const untilMs = performance.now() + soonMs;
  let end = look(libc, pid);
  while (end === undefined && performance.now() < untilMs) {
    Atomics.wait(neverWoken, 0, 0, pauseMs);
    end = look(libc, pid);
  }
  return end;
}

/** `struct rusage`, whose fields are all of the type `long`. */
const rusage = /64|390x/.test(process.arch) ? new BigInt64Array(18) : new Int32Array(18);

function look(libc: Libc, pid: number): ProgramEnd | undefined {
  const status = new Int32Array(1);
  const found = libc.wait4(pid, status, noHang, rusage);
  if (found === 0) return undefined;
  // Somebody else in this process has asked before us.
  if (found !== pid) return { exitCode: undefined, signal: undefined };
  const [userS = 0, userUs = 0, systemS = 0, systemUs = 0, peakKiB = 0] = Array.from(
    rusage,
    Number,
  );
  // A program inherits the peak of the process that starts it, so only a higher one is its own.
  const peakBytes = peakKiB > process.resourceUsage().maxRSS ? peakKiB * 1_024 : undefined;
  const cpuMs = (userS + systemS) * 1e3 + (userUs + systemUs) / 1e3;
  return { ...endFrom(status[0] as number), usage: { cpuMs, peakBytes } };
}

function endFrom(status: number): ProgramEnd {
  const number = status & 0x7f;
  if (number === 0) return { exitCode: (status >> 8) & 0xff, signal: undefined };
  const [signal = `signal ${number}`] =
    Object.entries(constants.signals).find(([, each]) => each === number) ?? [];
  return { exitCode: undefined, signal };
}
