// The detached runs of this user that have not ended, known by their private folders below ACME_HOME.
// Asks no batch system, and reads no run folder.

import { join } from "node:path";
import { entriesIn } from "@acme/runtime/files";
import { type Request, readJson, requestPath } from "./records.js";
import { privateFolders } from "./submission.js";

/** @internal A detached run that has not ended. */
export interface UnendedRun {
  /** The names of all its clusters begin with this. */
  readonly cluster: string;
  /** Path of the run folder; null if the record of the run cannot be read. */
  readonly folder: string | null;
}

/** @internal @throws errors of the file system, since a run that is overlooked may lose its jobs */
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
