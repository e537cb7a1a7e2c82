// Reads and writes `provenance.json`, the long-term record of who started a run, when, where, and with
// which versions and options. It has no effect on whether results are valid.
//
// A session describes itself with `sessionStart` and `readGitState`, and is stored by `writeProvenance`. `sessionsIn`
// reads the sessions back. The `…Attributes` functions provide the same facts for the HDF5 container.

import { execFile } from "node:child_process";
import { hostname, userInfo } from "node:os";
import { dirname, join } from "node:path";
import type { Attributes } from "@acme/hdf5";
import { release } from "@acme/protocol";
import { publicCommandLine } from "@acme/runtime";
import { readTextNow, tryLstat } from "@acme/runtime/files";
import { decodeValue } from "@acme/serialize";
import { publishRecord, readFrames } from "../files/frame-files.js";
import { recordLimits } from "../limits.js";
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
export function sessionStart(command: readonly string[] = publicCommandLine()) {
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
    command: command.join(" "),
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
  const otherSessions = (await sessionsIn(paths.provenance)).filter(
    (one) => one.session !== currentSession.session,
  );
  const text = `${JSON.stringify({ ...runInfo, sessions: [...otherSessions, currentSession] }, null, 2)}\n`;
  // If a power failure undoes the entry of the end, the journal still has it.
  const syncsFolder = session.ended === undefined || session.outcome === "detached";
  await publishRecord(paths.provenance, [Buffer.from(text)], { replace: true, after, syncsFolder });
}

/** Reads the container attributes of earlier sessions, which apply unless this session overrides them. */
export async function earlierAttributes(path: string): Promise<Attributes> {
  try {
    const stored = await decodeValue(readFrames(path), { onlyData: true });
    // Earlier releases stored the commit here too.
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
  readonly command?: readonly unknown[];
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

/** Whether the latest session that set the `container` option asked for links. */
export async function wantsLinks({ provenance }: RunPaths): Promise<boolean> {
  const kinds = (await sessionsIn(provenance)).map(({ options }) => options?.container);
  return kinds.findLast(Boolean) === "linked";
}
