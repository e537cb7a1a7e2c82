// Reads and writes `provenance.json`, the long-term record of who started a run, when, where, and with
// which versions and options. It has no effect on whether results are valid.
//
// A session describes itself with `sessionStart` and `readGitState`, and is stored by `writeProvenance`. `sessionsIn`
// reads the sessions back, and `fullSessions` adds what is kept in a private file. The `…Attributes` functions provide
// the same facts for the HDF5 container.

import { execFile } from "node:child_process";
import { hostname, userInfo } from "node:os";
import { dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { Attributes, PublishOptions } from "@acme/hdf5";
import { release } from "@acme/protocol";
import { recordedCommandLine } from "@acme/runtime";
import { readTextNow, tryLstat } from "@acme/runtime/files";
import { decodeValue } from "@acme/serialize";
import { publishRecord, readFrames } from "../files/frame-files.js";
import { recordLimits } from "../limits.js";
import { isOtherUsers, privateFile } from "./private-files.js";
import { isPrivateOption, publicCommand } from "./private-values.js";
import type { RunFile, StoredRun } from "./run-file.js";
import type { RunPaths } from "./run-paths.js";

/** Where a session runs, known once its calls can be sent. */
export interface SessionLocation {
  /** Address of the scheduler. */
  readonly scheduler: string;
  /** A human-readable description of where the cluster came from. */
  readonly origin?: string | undefined;
}

/** The commit of a git checkout, and whether there are uncommitted changes. */
export interface GitState {
  readonly commit: string;
  readonly modified: boolean;
}

/** How a session began. `git` is added once git has answered. */
export type SessionStart = ReturnType<typeof sessionStart> & {
  readonly git?: GitState | undefined;
};

/** @param command - the command line; for a detached run, the one that submitted it */
export function sessionStart(command: readonly string[] = recordedCommandLine()) {
  return {
    user: userName(),
    host: hostname(),
    pid: process.pid,
    folder: process.cwd(),
    command: [...command],
    versions: {
      acme: release,
      node: process.versions.node,
      platform: `${process.platform} ${process.arch}`,
    },
    jobId: process.env.SLURM_JOB_ID ?? process.env.PBS_JOBID ?? process.env.JOB_ID,
    started: new Date().toISOString(),
  };
}

/** A process in a container may run as a user without a name. */
function userName(): string {
  try {
    return userInfo().username;
  } catch {
    return String(process.getuid?.() ?? "unknown");
  }
}

/** Returns the state of the checkout that contains the folder, or undefined if git reports none. */
export async function readGitState(folder: string): Promise<GitState | undefined> {
  if (process.env.GIT_DIR === undefined && !isInCheckout(folder)) return undefined;
  const args = ["status", "--porcelain=v2", "--branch", "--untracked-files=no"];
  const options = { cwd: folder, timeout: recordLimits.gitMs };
  const status = await new Promise<string>((resolve) => {
    execFile("git", args, options, (error, stdout) => resolve(error ? "" : stdout));
  }).catch(() => "");
  const commit = /^# branch.oid ([0-9a-f]+)$/m.exec(status)?.[1];
  return commit === undefined ? undefined : { commit, modified: /^[^#]/m.test(status) };
}

/** Much cheaper than starting git to find out. */
const isInCheckout = (folder: string): boolean =>
  tryLstat(join(folder, ".git")) !== undefined ||
  (dirname(folder) !== folder && isInCheckout(dirname(folder)));

/** Returns the container attribute that names the commit. */
export const gitAttributes = (git: GitState | undefined): Attributes =>
  git ? { git_commit: `${git.commit}${git.modified ? "+" : ""}` } : {};

/** Returns the container attributes that an update can change. */
export const revisionAttributes = ({ code, inputs, revision }: RunFile): Attributes => ({
  code_hash: code.at(-1)?.sha256 ?? "",
  inputs_hash: inputs.sha256,
  ...(revision ? { inputs_revision: BigInt(revision) } : {}),
});

/** Returns the container attributes that describe the session which writes it. */
export function provenanceAttributes(run: RunFile, start: SessionStart): Attributes {
  const { user, host, command } = start;
  return {
    run_id: run.runId,
    user,
    host,
    command: publicCommand(command).join(" "),
    ...revisionAttributes(run),
    run_seed: BigInt(run.seed ?? 0),
  };
}

/** A change despite which the user has kept results. */
export interface AcceptedChange {
  readonly at: string;
  readonly change: string;
  readonly calls: readonly number[];
}

/** One session in `provenance.json`. */
interface SessionRecord {
  readonly session: number;
  readonly start: SessionStart;
  readonly where: SessionLocation | undefined;
  readonly options: unknown;
  /** Those of all sessions, since one that makes no call leaves no entry. */
  readonly accepted: readonly AcceptedChange[];
  readonly codeHash: string;
  /** The number of results that already existed when the session started. */
  readonly found: number;
  /** The outcomes of the session's calls, and where they ran. */
  readonly calls: object;
  readonly ended?: string;
  readonly outcome?: string;
}

/**
 * Adds or updates this session in `provenance.json`, and keeps the other sessions.
 *
 * @param after - the file is replaced only once this promise has resolved
 */
export async function writeProvenance(
  { run, paths }: Pick<StoredRun, "run" | "paths">,
  { where, start, accepted, ...session }: SessionRecord,
  after?: Promise<unknown>,
): Promise<void> {
  const { runId, name, count, created, resultShape, resultDtype, fsync, code, inputs } = run;
  const { function: functionName, output = "files", seed = 0 } = run;
  const storage = { output, resultShape, resultDtype, fsync };
  const runInfo = {
    runId,
    function: functionName,
    name,
    count,
    created,
    seed,
    code,
    inputs,
    storage,
    ...(accepted.length > 0 && { accepted }),
  };
  const currentSession = {
    ...session,
    ...start,
    scheduler: where?.scheduler,
    cluster: where?.origin,
  };
  const otherSessions = (await sessionsToKeep(paths)).filter(
    (one) => one.session !== currentSession.session,
  );
  // If a power failure undoes the entry of the end, the journal still has it.
  const syncsFolder = session.ended === undefined || session.outcome === "detached";
  const sessions = [...otherSessions, currentSession as StoredSession];
  await publishProvenance(paths, { ...runInfo, sessions }, { after, syncsFolder });
}

/** A file that this user writes counts as theirs, so the sessions in it that others have recorded are marked. */
async function sessionsToKeep(paths: RunPaths): Promise<StoredSession[]> {
  if (![paths.provenance, paths.privateSessions].some(isOtherUsers)) return fullSessions(paths);
  const sessions = await sessionsIn(paths.provenance);
  return sessions.map((one) => ({ ...publicSession(one), isAdopted: true }));
}

function publicSession(session: StoredSession): StoredSession {
  const { command, options } = session;
  const entries = Object.entries(options ?? {}).filter((entry) => !isPrivateOption(...entry));
  return {
    ...session,
    ...(Array.isArray(command) && { command: publicCommand(command.map(String)) }),
    ...(options && { options: Object.fromEntries(entries) }),
  };
}

const hasPrivateValues = ({ command, options }: StoredSession): boolean =>
  Object.entries(options ?? {}).some((entry) => isPrivateOption(...entry)) ||
  !isDeepStrictEqual(command, publicSession({ command }).command);

async function publishProvenance(
  paths: RunPaths,
  provenance: { readonly sessions: readonly StoredSession[] },
  options: PublishOptions,
): Promise<void> {
  const bytesOf = (value: object) => [Buffer.from(`${JSON.stringify(value, null, 2)}\n`)];
  const sessions = provenance.sessions
    .filter(hasPrivateValues)
    .map(({ session, command, options }) => ({ session, command, options }));
  // Another user's file is emptied, or its values would count as those of this user's provenance.
  const privatePart =
    sessions.length > 0 || tryLstat(paths.privateSessions) !== undefined
      ? publishRecord(paths.privateSessions, bytesOf({ sessions }), { ...options, ...privateFile })
      : options.after;
  const shown = { ...provenance, sessions: provenance.sessions.map(publicSession) };
  await publishRecord(paths.provenance, bytesOf(shown), {
    ...options,
    replace: true,
    after: privatePart,
  });
}

/** Whether `provenance.json` shows private values. `closeRecords` removes them. */
export const showsPrivateValues = async ({ provenance }: RunPaths): Promise<boolean> =>
  (await sessionsIn(provenance)).some(hasPrivateValues);

/** Moves them to the private file. */
export async function hidePrivateValues(paths: RunPaths, guard: () => void): Promise<void> {
  const provenance = JSON.parse(readTextNow(paths.provenance) ?? "");
  await publishProvenance(paths, { ...provenance, sessions: await fullSessions(paths) }, { guard });
}

/** Reads the container attributes of earlier sessions, which apply unless this session overrides them. */
export async function earlierAttributes(path: string): Promise<Attributes> {
  try {
    const stored = await decodeValue(readFrames(path), { onlyData: true });
    // Stored attributes may have the commit too.
    const { git_commit: _, ...attributes } = stored as Attributes;
    return attributes;
  } catch {
    // A run can be resumed without them.
    return {};
  }
}

interface StoredSession {
  readonly session?: unknown;
  /** The working directory. */
  readonly folder?: string;
  readonly command?: readonly unknown[] | undefined;
  /** Set if another user had recorded the session. */
  readonly isAdopted?: boolean;
  readonly git?: GitState;
  readonly options?: { readonly outputDir?: string; readonly container?: string };
}

/** Returns the recorded sessions, or an empty list if the file is missing or damaged. */
export async function sessionsIn(path: string): Promise<StoredSession[]> {
  try {
    const { sessions } = JSON.parse(readTextNow(path) ?? "");
    return Array.isArray(sessions) ? sessions : [];
  } catch {
    return [];
  }
}

/** Returns the sessions with their private values, if this user can read those. */
export async function fullSessions(paths: RunPaths): Promise<StoredSession[]> {
  const parts = new Map((await sessionsIn(paths.privateSessions)).map((one) => [one.session, one]));
  return (await sessionsIn(paths.provenance)).map((one) => ({ ...one, ...parts.get(one.session) }));
}

/** Whether the latest session that set the `container` option asked for links. */
export async function wantsLinks({ provenance }: RunPaths): Promise<boolean> {
  const kinds = (await sessionsIn(provenance)).map(({ options }) => options?.container);
  return kinds.findLast(Boolean) === "linked";
}
