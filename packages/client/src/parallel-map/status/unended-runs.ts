// Lists this user's detached runs that have not ended, using only their private folders below ACME_HOME.

import { join } from "node:path";
import { entriesIn } from "@acme/runtime/files";
import { type Request, readJson, requestPath } from "./records.js";
import { privateFolders } from "./submission.js";

/** @internal A detached run that has not ended. */
export interface UnendedRun {
  /** The name prefix of the run's clusters. */
  readonly cluster: string;
  /** Path of the run folder; null if the record of the run cannot be read. */
  readonly folder: string | null;
}

/** @internal File system errors are thrown, not ignored, since the jobs of an overlooked run might be cancelled. */
export function unendedRuns(): UnendedRun[] {
  return privateNames().flatMap((cluster): UnendedRun[] => {
    try {
      const request = readJson<Request>(requestPath(join(privateFolders(), cluster)));
      return request === undefined ? [] : [{ cluster, folder: request.folder }];
    } catch {
      return [{ cluster, folder: null }];
    }
  });
}

function privateNames(): string[] {
  const entries = entriesIn(privateFolders());
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
}
