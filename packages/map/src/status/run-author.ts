// Determines which user a run belongs to, and asks for confirmation before another user's code is executed.
// For the process that owns a run, see `run-owner.ts`.

import { execFileSync } from "node:child_process";
import { accessSync, constants } from "node:fs";
import { askUser, hasTerminal } from "@acme/futures";
import { codePath, recordLimits, type StoredRun } from "@acme/runs";
import { standardError } from "@acme/runtime";
import { tryLstat } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { OtherUsersRunError } from "../errors/map-errors.js";
import { messageLimits } from "../report/limits.js";

/**
 * Returns the name of the first other user who owns one of these files. Uses file ownership, since records
 * can be forged.
 */
export function findOtherOwner(files: readonly string[]): string | undefined {
  const currentUid = process.getuid?.();
  if (currentUid === undefined) return undefined;
  const uid = files
    .map((file) => tryLstat(file)?.uid ?? currentUid)
    .find((one) => one !== currentUid);
  if (uid === undefined) return undefined;
  try {
    // Node knows only its own user, and /etc/passwd lacks the users of a directory service.
    const options = { encoding: "utf8", stdio: "pipe", timeout: recordLimits.userNameMs } as const;
    return execFileSync("id", ["-nu", String(uid)], options).trim();
  } catch {
    return `user ${uid}`;
  }
}

/** Returns the other user, if any, who owns the files that a resume would execute: function, inputs or options. */
export function findOtherAuthor(storedRun: StoredRun): string | undefined {
  const { run, inputs, provenance, privateSessions } = storedRun.paths;
  return findOtherOwner([run, latestCodePath(storedRun), inputs, provenance, privateSessions]);
}

function latestCodePath({ run, paths }: StoredRun): string {
  const { sha256 = "", stored = sha256 } = run.code.at(-1) ?? {};
  return codePath(paths, stored);
}

/**
 * The owner and path of each run that has been confirmed, so that a command which opens a run twice asks
 * only once.
 */
const confirmedRuns = new Set<string>();

interface Consent {
  readonly trust?: boolean | undefined;
  readonly interactive?: boolean | undefined;
  /** The function that is used in place of the stored one. */
  readonly fn?: unknown;
}

/**
 * Throws unless the run is this user's, or they agree to execute its code: beforehand, or on a terminal.
 *
 * @throws OtherUsersRunError
 */
export async function confirmOtherUsersCode(
  storedRun: StoredRun,
  { trust = false, interactive = true, fn }: Consent,
): Promise<void> {
  const { folder, records } = storedRun.paths;
  const owner = findOtherAuthor(storedRun);
  if (owner === undefined || confirmedRuns.has(`${owner} ${records}`)) return;
  const ownCopy = "run your own copy of its program or command, with this output folder";
  if (fn === undefined && !isReadable(latestCodePath(storedRun)))
    throw new OtherUsersRunError(folder, owner, `only they can read its function; ${ownCopy}`);
  if (trust) return;
  if (!interactive || !hasTerminal()) {
    const reason = `resuming it executes their code; if you trust them, give --trust (trust: true), or else ${ownCopy}`;
    throw new OtherUsersRunError(folder, owner, reason);
  }
  standardError.write(
    `acme: WARNING: the run in ${folder} belongs to ${owner}: resuming it executes their code ` +
      "with your permissions\n",
  );
  const text = `acme: execute the code of ${owner}, [y]es or [n]o?`;
  const answer = await askUser({ text, answers: ["n", "y"], waitMs: messageLimits.answerMs });
  if (answer !== "y") throw new OtherUsersRunError(folder, owner, "it was not resumed");
  confirmedRuns.add(`${owner} ${records}`);
}

const isReadable = (path: string): boolean =>
  orElse(() => accessSync(path, constants.R_OK) === undefined, false);
