// `provenance.json`, for whoever finds the results in five years: who started the run, when, where,
// and with which versions and options. Nothing here decides whether a result is valid.

import { execFile } from "node:child_process";
import { createRequire } from "node:module";
import { hostname, userInfo } from "node:os";
import { type Attributes, publishBytes } from "@acme/hdf5";
import { readTextNow } from "@acme/runtime/files";
import { decodeValue } from "@acme/serialize";
import { readFrames } from "../files/frame-files.js";
import { recordLimits } from "../limits.js";
import type { RunFile, StoredRun } from "./run-file.js";
import type { RunPaths } from "./run-paths.js";

const require = createRequire(import.meta.url);

export const { version } = require("@acme/runs/package.json") as { version: string };

/** Where a session runs, known once its calls can be sent. */
export interface SessionFacts {
  /** Address of the scheduler. */
  readonly scheduler: string;
  /** Whose client it is, in words. */
  readonly origin?: string | undefined;
}

/** What is known when a session begins. */
export type SessionStart = Awaited<ReturnType<typeof sessionStart>>;

/** @param command - of a detached run, the one that submitted it */
export async function sessionStart(command: readonly string[] = process.argv) {
  return {
    user: userName(),
    host: hostname(),
    pid: process.pid,
    folder: process.cwd(),
    command: [...command],
    git: await currentCommit(process.cwd()),
    versions: {
      acme: version,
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

/** The commit of a folder; `modified`: there were changes that are in no commit. */
async function currentCommit(folder: string) {
  const args = ["status", "--porcelain=v2", "--branch", "--untracked-files=no"];
  const options = { cwd: folder, timeout: recordLimits.gitMs };
  const status = await new Promise<string>((resolve) => {
    execFile("git", args, options, (error, stdout) => resolve(error ? "" : stdout));
  });
  const commit = /^# branch.oid ([0-9a-f]+)$/m.exec(status)?.[1];
  return commit === undefined ? undefined : { commit, modified: /^[^#]/m.test(status) };
}

/** What an update changes. */
export const revisionAttributes = ({ code, inputs, revision }: RunFile): Attributes => ({
  code_hash: code.at(-1)?.sha256 ?? "",
  inputs_hash: inputs.sha256,
  ...(revision ? { inputs_revision: BigInt(revision) } : {}),
});

/** What the container says of the session that it was written by. */
export function provenanceAttributes(run: RunFile, start: SessionStart): Attributes {
  const { git, user, host, command } = start;
  return {
    run_id: run.runId,
    user,
    host,
    command: command.join(" "),
    ...revisionAttributes(run),
    run_seed: BigInt(run.seed ?? 0),
    ...(git === undefined ? {} : { git_commit: git.modified ? `${git.commit}+` : git.commit }),
  };
}

/** One session in `provenance.json`. */
interface SessionRecord {
  readonly session: number;
  readonly start: SessionStart;
  readonly where: SessionFacts | undefined;
  readonly options: unknown;
  readonly codeHash: string;
  /** Results of earlier sessions that were there at the start. */
  readonly found: number;
  /** What became of its calls, and where they ran. */
  readonly calls: object;
  readonly ended?: string;
  readonly outcome?: string;
}

/**
 * Writes `provenance.json` with this session in it; those of others stay.
 *
 * @param after - the file is replaced only once this has succeeded
 */
export async function writeProvenance(
  { run, paths }: Pick<StoredRun, "run" | "paths">,
  { where, start, ...session }: SessionRecord,
  after?: Promise<unknown>,
): Promise<void> {
  const { runId, name, count, created, resultShape, resultDtype, fsync, code, inputs } = run;
  const { function: title, output = "files", seed = 0 } = run;
  const storage = { output, resultShape, resultDtype, fsync };
  const what = { runId, function: title, name, count, created, seed, code, inputs, storage };
  const now = { ...session, ...start, scheduler: where?.scheduler, cluster: where?.origin };
  const others = (await sessionsIn(paths.provenance)).filter((one) => one.session !== now.session);
  const text = `${JSON.stringify({ ...what, sessions: [...others, now] }, null, 2)}\n`;
  await publishBytes(paths.provenance, [Buffer.from(text)], { replace: true, after });
}

/** What the user said of the run when it was begun, unless it is said anew. */
export async function earlierAttributes(path: string): Promise<Attributes> {
  try {
    const stored = await decodeValue(readFrames(path), { onlyData: true });
    const { git_commit: _, ...kept } = stored as Attributes;
    return kept;
  } catch {
    // They were never needed to go on.
    return {};
  }
}

interface StoredSession {
  readonly session?: unknown;
  /** The working directory. */
  readonly folder?: string;
  readonly command?: readonly unknown[];
  readonly options?: { readonly outputDir?: string; readonly container?: string };
}

/** None if the file is missing or damaged. */
export async function sessionsIn(path: string): Promise<StoredSession[]> {
  try {
    const { sessions } = JSON.parse(readTextNow(path) ?? "");
    return Array.isArray(sessions) ? sessions : [];
  } catch {
    return [];
  }
}

/** Whether the last start that said so has asked for a container of links. */
export async function wantsLinks({ provenance }: RunPaths): Promise<boolean> {
  const kinds = (await sessionsIn(provenance)).map(({ options }) => options?.container);
  return kinds.findLast(Boolean) === "linked";
}
