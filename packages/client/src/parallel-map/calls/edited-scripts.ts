// Notices on a worker that a script of a program is not the one that was submitted.
// Does not know which files are scripts.
import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { type FileStamp, isUntouched, stampOf } from "@acme/runs/write";
import { ScriptEditedError } from "../errors/map-errors.js";

/** A file that was only touched or saved again is the same. @throws ScriptEditedError */
export function refuseEdited(scripts: readonly (readonly [string, FileStamp])[] | undefined): void {
  if (scripts === undefined) return;
  for (const [path, before] of scripts) {
    const now = stampOf(path);
    if (isUntouched(before, now)) continue;
    const mayBeSame = before.sha256 !== undefined && now?.bytes === before.bytes;
    if (!mayBeSame || hash("sha256", readFileSync(path)) !== before.sha256)
      throw new ScriptEditedError(path);
  }
}
