// Starts programs with `posix_spawn`, called through koffi. On Linux, Node copies all its page tables for each
// child process, which takes several milliseconds, and more in a large worker; `posix_spawn` takes about one. Falls
// back to Node's `spawn` if koffi is missing or glibc is older than 2.29. Start at `loadSpawner`; `spawnWithLibc`
// starts one program.
import { existsSync, openSync, readSync } from "node:fs";
import { Socket } from "node:net";
import { constants } from "node:os";
import { join, resolve } from "node:path";
import type { Readable } from "node:stream";
import { getSystemErrorName } from "node:util";
import { sharedThreadSlot } from "@acme/runtime/task";
import {
  createStreamsHandle,
  give,
  type Listener,
  type ProgramEnd,
  type ProgramStart,
  type RunningProgram,
  type StartProgram,
  spawnWithNode,
} from "./start-program.js";

/** Returns the fastest function for starting programs that works on this machine. */
export function loadSpawner(): Promise<StartProgram> {
  spawnerPromise ??= loadLibc().catch(() => spawnWithNode);
  return spawnerPromise;
}

let spawnerPromise: Promise<StartProgram> | undefined;

type Pointer = ArrayBufferView | null;
type CStringArray = readonly (string | null)[];
type LibcFunction<A extends readonly unknown[]> = (...args: A) => number;

/** Functions of the C library. Most return 0 or an error number. */
interface Libc {
  /** Used instead of `closeSync`, which warns in a thread about descriptors that Node did not open. */
  readonly close: LibcFunction<[fd: number]>;
  readonly poll: LibcFunction<[fds: Pointer, count: number, timeoutMs: number]>;
  readonly pipe2: LibcFunction<[fds: Pointer, flags: number]>;
  readonly wait4: LibcFunction<[pid: number, status: Pointer, options: number, usage: Pointer]>;
  readonly posix_spawn: LibcFunction<
    [
      pid: Pointer,
      path: string,
      actions: Pointer,
      attributes: Pointer,
      argv: CStringArray,
      envp: CStringArray,
    ]
  >;
  readonly posix_spawnattr_init: LibcFunction<[attributes: Pointer]>;
  readonly posix_spawnattr_setflags: LibcFunction<[attributes: Pointer, flags: number]>;
  readonly posix_spawnattr_setsigdefault: LibcFunction<[attributes: Pointer, signals: Pointer]>;
  readonly posix_spawnattr_setsigmask: LibcFunction<[attributes: Pointer, signals: Pointer]>;
  readonly posix_spawn_file_actions_init: LibcFunction<[actions: Pointer]>;
  readonly posix_spawn_file_actions_destroy: LibcFunction<[actions: Pointer]>;
  readonly posix_spawn_file_actions_adddup2: LibcFunction<
    [actions: Pointer, fd: number, as: number]
  >;
  readonly posix_spawn_file_actions_addchdir_np: LibcFunction<[actions: Pointer, folder: string]>;
}

const libcSignatures: Readonly<Record<keyof Libc, string>> = {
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

/** Large enough for the opaque structures of any C library. */
const structBytes = 1024;
const signalSetBytes = 128;
const closeOnExec = 0o2000000;
/** SETSIGDEF, SETSIGMASK and SETSID: the child ignores and blocks no signals, and leads a new process group. */
const spawnFlags = 0x04 | 0x08 | 0x80;
const noHang = 1;

/**
 * Returns a function that starts programs through the C library.
 *
 * @throws Error if this system does not support that
 */
async function loadLibc(): Promise<StartProgram> {
  if (process.platform !== "linux") throw new Error("posix_spawn is only used on Linux");
  const koffiModule = await import("koffi");
  const koffi = (koffiModule as unknown as { default?: typeof koffiModule }).default ?? koffiModule;
  const library = koffi.load(null);
  const libc = Object.fromEntries(
    Object.entries(libcSignatures).map(([name, list]) => [
      name,
      library.func(`int ${name}(${list})`),
    ]),
  ) as unknown as Libc;
  const attributes = Buffer.alloc(structBytes);
  libc.posix_spawnattr_init(attributes);
  libc.posix_spawnattr_setflags(attributes, spawnFlags);
  libc.posix_spawnattr_setsigdefault(attributes, Buffer.alloc(signalSetBytes, 0xff));
  libc.posix_spawnattr_setsigmask(attributes, Buffer.alloc(signalSetBytes));
  const devNull = openSync("/dev/null", "r+");
  return async (start) => spawnWithLibc({ libc, attributes, devNull }, start);
}

interface SpawnSetup {
  readonly libc: Libc;
  readonly attributes: Pointer;
  /** A file descriptor for `/dev/null`. */
  readonly devNull: number;
}

function spawnWithLibc(setup: SpawnSetup, start: ProgramStart): RunningProgram {
  const { libc, devNull } = setup;
  const { stdin, onOutput, onError } = start;
  const ownedFds = new Set<number>();
  const pipe = () => {
    const ends = new Int32Array(2);
    if (libc.pipe2(ends, closeOnExec) !== 0) throw systemError(start, -constants.errno.EMFILE);
    for (const end of ends) ownedFds.add(end);
    return { from: ends[0] as number, to: ends[1] as number };
  };
  const releaseFd = (end: number) => {
    ownedFds.delete(end);
    return end;
  };
  try {
    const input = stdin === undefined ? undefined : pipe();
    const output = pipe();
    const errors = pipe();
    const childFds = [input?.from ?? devNull, output.to, errors.to];
    const pid = spawnFromPath(setup, start, childFds);
    for (const end of childFds.filter((each) => ownedFds.delete(each))) libc.close(end);
    const sources: OutputPipe[] = [
      { end: errors.from, listener: onError },
      { end: output.from, listener: onOutput },
    ];
    if (input !== undefined) give(new Socket({ fd: releaseFd(input.to), readable: false }), stdin);
    // In a shared thread, waiting would hold up the other slots.
    const mayBlock = input === undefined && sharedThreadSlot() === undefined;
    const openSources = mayBlock ? readBriefly(libc, sources) : sources;
    const handle = createStreamsHandle(
      openSources.map(({ end, listener }) => streamFrom(releaseFd(end), listener)),
    );
    const ended = waitForExit(libc, pid, openSources.length === 0 ? undefined : handle.closed);
    return { pid, ended, ...handle };
  } finally {
    for (const end of ownedFds) libc.close(end);
  }
}

/** The read end of a program's output pipe, and the listener for its data. */
interface OutputPipe {
  readonly end: number;
  readonly listener: Listener;
}

function streamFrom(end: number, listener: Listener): Readable {
  const stream = new Socket({ fd: end, readable: true, writable: false });
  // Errors can be ignored, because the stream closes after one.
  return stream.on("error", () => {}).on("data", listener);
}

/** How long the thread blocks for its program. Programs that are run by the thousand mostly exit this quickly. */
const briefWaitMs = 2;
const pollIn = 1;
/** A reusable read buffer. Data is copied out of it, because a slice would keep a whole buffer alive. */
const chunk = Buffer.allocUnsafe(2 ** 16);

/**
 * Reads output synchronously for a moment, because using the event loop takes longer than a short program
 * runs.
 *
 * @returns the sources that are still open
 */
function readBriefly(libc: Libc, sources: readonly OutputPipe[]): readonly OutputPipe[] {
  const untilMs = performance.now() + briefWaitMs;
  let openSources = sources;
  for (
    let leftMs = briefWaitMs;
    openSources.length > 0 && leftMs > 0;
    leftMs = untilMs - performance.now()
  ) {
    const pollFds = Int32Array.from(openSources.flatMap(({ end }) => [end, pollIn]));
    if (libc.poll(pollFds, openSources.length, Math.ceil(leftMs)) <= 0) break;
    // The upper 16 bits are `revents` of `struct pollfd`.
    openSources = openSources.filter(
      (source, at) => (pollFds[2 * at + 1] as number) >> 16 === 0 || readChunk(source),
    );
  }
  return openSources;
}

/** Passes one chunk to the listener. Returns false at the end of the stream. */
function readChunk({ end, listener }: OutputPipe): boolean {
  // Pass all arguments: without them, the `readSync` that graceful-fs installs reads nothing.
  const bytes = readSync(end, chunk, 0, chunk.length, null);
  if (bytes > 0) listener(Buffer.from(chunk.subarray(0, bytes)));
  return bytes > 0;
}

function systemError({ program }: ProgramStart, errno: number): Error {
  const code = getSystemErrorName(errno);
  return Object.assign(new Error(`spawn ${program} ${code}`), { code });
}

/** The system's search path when `PATH` is not set. */
const defaultPath = "/bin:/usr/bin";

/**
 * Finds a program in its own `PATH` and starts it. `execvp` would search this process's `PATH` instead.
 *
 * @param streams - the program's standard input, output and error
 * @returns the process id
 */
function spawnFromPath(setup: SpawnSetup, start: ProgramStart, streams: readonly number[]): number {
  const { program, args, folder, env } = start;
  const variables: string[] = [];
  for (const name in env) if (env[name] !== undefined) variables.push(`${name}=${env[name]}`);
  const spawn = (file: string, argv: readonly string[]) =>
    spawnFile(setup, { file, argv, variables, folder, streams });
  const folders = (env.PATH ?? defaultPath).split(":");
  const files = program.includes("/") ? [program] : folders.map((each) => join(each, program));
  let pidOrErrno = -constants.errno.ENOENT;
  for (const file of files.filter((each) => existsSync(resolve(folder, each)))) {
    pidOrErrno = spawn(file, [program, ...args]);
    // Run a script without a shebang line through the shell.
    if (pidOrErrno === -constants.errno.ENOEXEC)
      pidOrErrno = spawn("/bin/sh", ["/bin/sh", file, ...args]);
    if (pidOrErrno > 0) return pidOrErrno;
  }
  throw systemError(start, pidOrErrno);
}

interface SpawnRequest {
  readonly file: string;
  readonly argv: readonly string[];
  /** Environment variables, each as `name=value`. */
  readonly variables: readonly string[];
  readonly folder: string;
  readonly streams: readonly number[];
}

/** Returns the process id, or a negated error number. */
function spawnFile({ libc, attributes }: SpawnSetup, spawn: SpawnRequest): number {
  const pid = new Int32Array(1);
  const actions = Buffer.alloc(structBytes);
  libc.posix_spawn_file_actions_init(actions);
  for (const [targetFd, end] of spawn.streams.entries()) {
    libc.posix_spawn_file_actions_adddup2(actions, end, targetFd);
  }
  libc.posix_spawn_file_actions_addchdir_np(actions, spawn.folder);
  const argv = [...spawn.argv, null];
  const variables = [...spawn.variables, null];
  const errno = libc.posix_spawn(pid, spawn.file, actions, attributes, argv, variables);
  libc.posix_spawn_file_actions_destroy(actions);
  return errno === 0 ? (pid[0] as number) : -errno;
}

/** Polling interval for programs that close their streams early, or whose children keep the streams open. */
const pollMs = 100;
const pauseMs = 0.05;
const sleepCell = new Int32Array(new SharedArrayBuffer(4));

/**
 * Waits for a process to exit. A Node thread gets no notification of that, so this function checks when the
 * process's streams close, and also polls.
 *
 * @param closed - resolves when the streams close; undefined if they are already closed
 */
function waitForExit(
  libc: Libc,
  pid: number,
  closed: Promise<unknown> | undefined,
): Promise<ProgramEnd> {
  const earlyExit = closed === undefined ? waitBriefly(libc, pid) : undefined;
  if (earlyExit !== undefined) return Promise.resolve(earlyExit);
  return new Promise((resolve) => {
    let hasExited = false;
    const reportEnd = (end: ProgramEnd | undefined) => {
      if (end === undefined) return;
      hasExited = true;
      clearInterval(timer);
      resolve(end);
    };
    const timer = setInterval(() => reportEnd(pollExit(libc, pid)), pollMs);
    void closed?.then(() => hasExited || reportEnd(waitBriefly(libc, pid)));
  });
}

/** Blocks for up to `briefWaitMs` until the process exits. Returns undefined if it is still running. */
function waitBriefly(libc: Libc, pid: number): ProgramEnd | undefined {
  const untilMs = performance.now() + briefWaitMs;
  let end = pollExit(libc, pid);
  while (end === undefined && performance.now() < untilMs) {
    Atomics.wait(sleepCell, 0, 0, pauseMs);
    end = pollExit(libc, pid);
  }
  return end;
}

/** `struct rusage`, whose fields are all of the type `long`. */
const rusage = /64|390x/.test(process.arch) ? new BigInt64Array(18) : new Int32Array(18);

function pollExit(libc: Libc, pid: number): ProgramEnd | undefined {
  const status = new Int32Array(1);
  const reapedPid = libc.wait4(pid, status, noHang, rusage);
  if (reapedPid === 0) return undefined;
  // Other code in this process has already reaped the child.
  if (reapedPid !== pid) return { exitCode: undefined, signal: undefined };
  const [userS = 0, userUs = 0, systemS = 0, systemUs = 0, peakKiB = 0] = Array.from(
    rusage,
    Number,
  );
  // A child inherits its parent's peak memory, so the figure is meaningful only if it exceeds ours.
  const peakBytes = peakKiB > process.resourceUsage().maxRSS ? peakKiB * 1_024 : undefined;
  const cpuMs = (userS + systemS) * 1e3 + (userUs + systemUs) / 1e3;
  return { ...decodeWaitStatus(status[0] as number), usage: { cpuMs, peakBytes } };
}

function decodeWaitStatus(status: number): ProgramEnd {
  const signalNumber = status & 0x7f;
  if (signalNumber === 0) return { exitCode: (status >> 8) & 0xff, signal: undefined };
  const [signal = `signal ${signalNumber}`] =
    Object.entries(constants.signals).find(([, each]) => each === signalNumber) ?? [];
  return { exitCode: undefined, signal };
}
