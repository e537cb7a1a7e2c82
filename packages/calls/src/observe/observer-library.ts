// Provides the library that records the file accesses of programs (`native/observe.c`) on this host.
//
// It is compiled once into the user's cache folder, from which nodes without a compiler take it. The wheel
// that contains Node also has a compiled one, as a last resort. Programs load a copy in local temporary
// space: a mapped file on NFS kills its programs if someone deletes it, and would cost a request to the
// server for each program that starts.
import { spawnSync } from "node:child_process";
import { hash, randomUUID } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { homedir, tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { containerVariables, observedPrograms } from "@acme/changes/records";
import {
  cleanUpSync,
  existsNow,
  namesInSync,
  systemErrorCode,
  tryLstat,
} from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { observerLimits } from "../limits.js";
import { RecordFile, removeAbandonedRecords } from "./record-file.js";

/**
 * Programs that pass their environment to other hosts, root folders, users or loaders. A `*` stands for
 * any text without a dot. Users' own programs start with the same words, as `flux_balance` does.
 */
const launchers: readonly string[] = [
  ...["srun", "sbatch", "salloc", "qsub", "qrsh", "qlogin", "pbsdsh", "bsub", "blaunch", "lsrun"],
  ...["msub", "oarsub", "oarsh", "ssh", "rsh", "rsh-redone-rsh", "pdsh", "clush"],
  ...["condor_submit", "condor_submit_dag", "condor_run", "condor_qsub", "condor_ssh_to_job"],
  ...["flux", "flux-broker", "flux-job", "flux-shell", "flux-start"],
  ...["mpirun", "mpirun.*", "mpirun-*", "mpirun_rsh", "mpiexec", "mpiexec.*", "mpiexec-*"],
  ...["mpiexec_mpt", "mpprun", "orterun", "orted", "prterun", "prte", "prted", "prun", "oshrun"],
  ...["hydra_pmi_proxy", "hydra_bstrap_proxy", "hydra_persist"],
  ...["ibrun", "aprun", "jsrun", "lrun", "charmrun"],
  ...["docker", "docker-compose", "udocker"],
  ...["podman", "podman-compose", "podman-hpc", "podman-remote", "nerdctl", "enroot", "enroot-*"],
  ...["shifter", "sarus", "ch-run", "ch-run-oci", "runc", "crun", "bwrap", "proot", "firejail"],
  ...["flatpak", "flatpak-spawn", "snap", "systemd-run", "systemd-nspawn"],
  ...["chroot", "schroot", "fakechroot", "unshare", "nsenter"],
  ...["su", "runuser", "setpriv", "tmux", "screen"],
  ...["qemu", "qemu-*", "wine", "wine64", "wine-stable", "wine64-stable", "wine-development"],
  ...["valgrind", "gdb", "gdb-multiarch", "rr"],
];

const compilerOptions = [
  ...["-std=gnu11", "-O1", "-s", "-shared", "-fPIC", "-fno-delete-null-pointer-checks"],
  // A thread that is cancelled in `open` unwinds through the library.
  "-fasynchronous-unwind-tables",
  // Lazy binding needs much stack, which a signal handler may lack.
  "-Wl,-z,now",
  `-DRECORD_BYTES=${observerLimits.recordBytes}`,
  `-DLAUNCHERS=${launchers.map((name) => `"${name}"`).join()}`,
  `-DOBSERVED_PROGRAMS=${observedPrograms.map((name) => `"${name}"`).join()}`,
  `-DCONTAINER_VARIABLES="${containerVariables}"`,
];

/**
 * The library must load with any glibc from 2.17 on, on other machines and in containers. Linking it to this
 * host's libc would demand this host's versions of symbols, and `dlsym` in libc, where it is only since 2.34.
 * So it names no versions, and needs only libdl, which needs libc.
 */
const glibcOptions = ["-nodefaultlibs", "-Wl,--no-as-needed", "-l:libdl.so.2", "-lgcc"];

export interface ObserverLibrary {
  readonly path: string;
  /** A private, local folder for record files. */
  readonly folder: string;
}

let cachedLibrary: ObserverLibrary | string | undefined;

/** Returns the library, or a phrase that says why programs cannot be observed on this host. Never throws. */
export function observerLibrary(): ObserverLibrary | string {
  try {
    // A script or a cleaning job may have removed the folder, and another user may have recreated it.
    if (
      typeof cachedLibrary === "object" &&
      !(isPrivate(cachedLibrary.folder) && existsSync(cachedLibrary.path))
    ) {
      cachedLibrary = undefined;
    }
    cachedLibrary ??= findLibrary();
  } catch (error) {
    cachedLibrary = `the library cannot be stored (${systemErrorCode(error) ?? error})`;
  }
  return cachedLibrary;
}

function findLibrary(): ObserverLibrary | string {
  if (process.platform !== "linux") return "that needs Linux";
  // TMPDIR comes late, because it may be on a shared file system, and scripts empty it.
  const tempFolders = new Set(["/tmp", "/dev/shm", tmpdir()]);
  const stem = libraryStem();
  const name = `${stem}-${libcIdentity()}.so`;
  let reason = "there is no temporary folder for the library";
  for (const location of tempFolders) {
    const folder = ensurePrivateFolder(location);
    if (folder === undefined) continue;
    const library = { path: join(folder, name), folder };
    removeAbandonedRecords(folder);
    if (existsSync(library.path)) return library;
    const failure = installLibrary(library.path, stem);
    if (failure === undefined && orElse(() => libraryLoads(library), false)) {
      copyAtomically(library.path, `${library.path}.without-libdl`, withoutLibdl);
      return library;
    }
    // The next place may work if this one is full, or mounted `noexec`. Only a library that loads may stay.
    cleanUpSync(library.path);
    reason = failure ?? "the library does not load";
  }
  return reason;
}

const sourceFile = (name: string): string =>
  join(dirname(createRequire(import.meta.url).resolve("@acme/calls/package.json")), "native", name);

const run = (program: string, args: readonly string[], env = process.env) =>
  spawnSync(program, args, { env, encoding: "utf8", timeout: observerLimits.commandMs });

function libraryStem(): string {
  const sources = [".", "containers"]
    .flatMap((folder) => namesInSync(sourceFile(folder)).map((name) => join(folder, name)))
    .filter((name) => /\.(?:c|h|ld|sh)$/.test(name))
    .sort()
    .map((name) => readFileSync(sourceFile(name), "utf8"));
  const digest = hash("sha256", JSON.stringify([sources, compilerOptions, glibcOptions])).slice(
    0,
    12,
  );
  return `observe-${digest}-${process.arch}`;
}

/** Tells apart the C libraries of containers that share a temporary folder, without starting a program. */
function libcIdentity(): string {
  const maps = orElse(() => readFileSync("/proc/self/maps", "utf8"), "");
  const stats = tryLstat(/\/\S*\/(?:libc[.-]|ld-musl)\S*/.exec(maps)?.[0] ?? process.execPath);
  return `${stats?.size}-${stats?.mtimeMs}`;
}

/** Names the C library by its version, so that all nodes with that version share one file in the cache. */
function libcName(): string {
  const version = /^glibc ([\d.]+)/.exec(run("getconf", ["GNU_LIBC_VERSION"]).stdout ?? "")?.[1];
  return version ? `glibc${version}` : "libc";
}

/** Whether the folder is this user's alone. Whoever can write to it can run code in our programs. */
function isPrivate(folder: string): boolean {
  const stats = tryLstat(folder);
  if (!stats?.isDirectory()) return false;
  return stats.uid === process.geteuid?.() && (stats.mode & 0o077) === 0;
}

function ensurePrivateFolder(location: string): string | undefined {
  const folder = resolve(location, `acme-observe-${process.geteuid?.()}`);
  // LD_PRELOAD has no way to quote these characters.
  if (/[\s:$]/.test(folder)) return undefined;
  orElse(() => mkdirSync(folder, { mode: 0o700 }), undefined);
  return orElse(() => isPrivate(folder), false) ? folder : undefined;
}

/** Puts the library at `path`, from the cache, the compiler or the wheel. Returns why that failed, if it did. */
function installLibrary(path: string, stem: string): string | undefined {
  const name = `${stem}-${libcName()}.so`;
  const cachePath = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "acme", name);
  if (existsNow(cachePath) && copyAtomically(cachePath, path)) return undefined;
  const failure = compile(path);
  if (failure !== undefined)
    return copyAtomically(sourceFile(portableName), path) ? undefined : failure;
  // Without a cache, as on a full quota, each node compiles for itself.
  copyAtomically(path, cachePath);
  return undefined;
}

/** Returns why that failed, if it did. */
function compile(path: string): string | undefined {
  const outputPath = `${path}.${randomUUID()}`;
  // The cc of a conda environment builds for another C library.
  const compiler = existsSync("/usr/bin/cc") ? "/usr/bin/cc" : "cc";
  const versions = ["-Xlinker", `--version-script=${sourceFile("versions.ld")}`];
  const entry = JSON.stringify(readFileSync(sourceFile("containers/container-entry.sh"), "utf8"));
  const files = ["-o", outputPath, `-DCONTAINER_ENTRY=${entry}`, sourceFile("observe.c")];
  const libraries = libcName().startsWith("glibc") ? glibcOptions : ["-ldl"];
  const env = { PATH: `/usr/bin:/bin:${process.env.PATH}`, TMPDIR: dirname(path) };
  const args = [...compilerOptions, ...versions, ...files, ...libraries];
  const { status, error } = run(compiler, args, env);
  if (status !== 0) {
    cleanUpSync(outputPath);
    return systemErrorCode(error) === "ENOENT"
      ? "there is no C compiler"
      : "cc cannot compile the library";
  }
  renameSync(outputPath, path);
  return undefined;
}

const portableName = `observe-${process.arch}.so`;

/**
 * Compiles the library for `python/hatch_build.py`.
 *
 * @returns why that failed, if it did
 */
export const compilePortableLibrary = (folder: string): string | undefined =>
  compile(join(folder, portableName));

/**
 * Makes the library need libc in place of libdl. That is an empty file since glibc 2.34, so an image that has
 * only what its programs need lacks it.
 */
function withoutLibdl(bytes: Buffer): Buffer {
  const at = bytes.indexOf("\0libdl.so.2\0");
  if (at >= 0) bytes.write("\0libc.so.6\0", at);
  return bytes;
}

/** Copies a file so that no other process sees a part of it. Returns whether that succeeded. */
function copyAtomically(from: string, to: string, change = (bytes: Buffer) => bytes): boolean {
  const tempPath = `${to}.${randomUUID()}`;
  try {
    mkdirSync(dirname(to), { recursive: true });
    // `copyFileSync` would keep the owner, but the library checks that its file is the user's.
    writeFileSync(tempPath, change(readFileSync(from)), { mode: 0o755 });
    renameSync(tempPath, to);
    return true;
  } catch {
    cleanUpSync(tempPath);
    return false;
  }
}

const libraryLoads = (library: ObserverLibrary): boolean =>
  checkProgram(library, { program: "/bin/sh" }).includes("G none\0");

interface ProgramCheck {
  readonly program: string;
  /** Only those of Docker and Podman are examined. */
  readonly args?: readonly string[] | undefined;
  readonly cwd?: string;
  readonly searchPath?: string | undefined;
}

/**
 * Asks the library whether a program can be observed.
 *
 * @returns the records of that check; empty if the library did not load
 * @throws errors of the file system
 */
export function checkProgram(
  { path, folder }: ObserverLibrary,
  { program, args = [], cwd, searchPath }: ProgramCheck,
): string {
  const records = new RecordFile(folder);
  const env = {
    PATH: searchPath,
    LD_PRELOAD: path,
    ACME_FILE_RECORDS: records.path,
    ACME_CHECK_PROGRAM: program,
  };
  const timeout = observerLimits.commandMs;
  try {
    const { status } = spawnSync("/bin/sh", ["-c", ":", ...args], {
      env,
      cwd,
      timeout,
      stdio: "ignore",
    });
    return status === 0 ? records.read() : "";
  } finally {
    records.close();
  }
}
