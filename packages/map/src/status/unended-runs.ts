// Lists this user's detached runs that have not ended, using only their private folders below ACME_HOME.

import { join } from "node:path";
import { entriesIn } from "@acme/runtime/files";
import { type DetachRequest, readJson, requestPath } from "./records.js";
import { privateFoldersRoot } from "./submission.js";

/** @internal A detached run that has not ended. */
export interface UnendedRun {
  /** The name prefix of the run's clusters. */
  readonly cluster: string;
  /** Path of the run folder; null if the record of the run cannot be read. */
  readonly folder: string | null;
}

/** @internal File system errors are thrown, not ignored, since the jobs of an overlooked run might be cancelled. */
export function unendedRuns(): UnendedRun[] {
  return listPrivateFolders().flatMap((cluster): UnendedRun[] => {
    try {
      const request = readJson<DetachRequest>(requestPath(join(privateFoldersRoot(), cluster)));
      return request === undefined ? [] : [{ cluster, folder: request.folder }];
    } catch {
      return [{ cluster, folder: null }];
    }
  });
}

function listPrivateFolders(): string[] {
  const entries = entriesIn(privateFoldersRoot());
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
}
