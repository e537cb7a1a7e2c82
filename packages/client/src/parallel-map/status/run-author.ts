// Which user a run belongs to, and the question before another user's code is executed.
// Which process is working on a run is the job of `run-owner.ts`.

import { execFileSync } from "node:child_process";
import { codePath, recordLimits, type StoredRun } from "@acme/runs";
import { standardError } from "@acme/runtime";
import { entryAt } from "@acme/runtime/files";
import { askUser, hasTerminal } from "../../ask-user.js";
import { OtherUsersRunError } from "../errors/map-errors.js";
import { messageLimits } from "../report/limits.js";

/**
 * The name of the first other user who owns one of these files. The file system is asked, because a
 * record could claim anything.
 */
export function otherOwnerOf(files: readonly string[]): string | undefined {
  const own = process.getuid?.();
  if (own === undefined) return undefined;
  const uid = files.map((file) => entryAt(file)?.uid ?? own).find((one) => one !== own);
  if (uid === undefined) return undefined;
  try {
    // Node knows only its own user, and /etc/passwd lacks the users of a directory service.
    const options = { encoding: "utf8", stdio: "pipe", timeout: recordLimits.userNameMs } as const;
    return execFileSync("id", ["-nu", String(uid)], options).trim();
  } catch {
    return `user ${uid}`;
  }
}

/** The other user who has written what a resume would execute: function, inputs or options. */
export function otherAuthorOf({ run, paths }: StoredRun): string | undefined {
  const { sha256 = "", stored = sha256 } = run.code.at(-1) ?? {};
  return otherOwnerOf([paths.run, codePath(paths, stored), paths.inputs, paths.provenance]);
}

/** Runs that the user was told of, with their owners: one command may open a run twice. */
const accepted = new Set<string>();

/** Names the owner of another user's run, and asks on a terminal. @throws OtherUsersRunError */
export async function confirmOthersCode(
  storedRun: StoredRun,
  isInteractive: boolean,
): Promise<void> {
  const { folder, records } = storedRun.paths;
  const owner = otherAuthorOf(storedRun);
  if (owner === undefined || accepted.has(`${owner} ${records}`)) return;
  standardError.write(
    `acme: WARNING: the run in ${folder} belongs to ${owner}: resuming it executes their code ` +
      "with your permissions\n",
  );
  if (isInteractive && hasTerminal()) {
    const text = `acme: execute the code of ${owner}, [y]es or [n]o?`;
    const answer = await askUser({ text, answers: ["n", "y"], waitMs: messageLimits.answerMs });
    if (answer === "n") throw new OtherUsersRunError(folder, owner, "it was not resumed");
  }
  accepted.add(`${owner} ${records}`);
}
