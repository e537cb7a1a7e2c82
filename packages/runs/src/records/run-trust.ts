// Detects names and symbolic links in a run folder that would redirect a write or deletion outside it. A
// run folder is untrusted, because another user may have written it.

import { join } from "node:path";
import { entriesIn, statCached, tryLstat } from "@acme/runtime/files";
import { RunFolderLinkError } from "../errors.js";
import { mainRecords, type RunPaths } from "./run-paths.js";

/** Whether a value can be the number of a call or of a revision, which become parts of paths. */
export const isNonNegativeInteger = (value: unknown): boolean =>
  Number.isSafeInteger(value) && (value as number) >= 0;

export const isLink = (path: string): boolean => tryLstat(path)?.isSymbolicLink() === true;

/** The paths of the links in a folder whose names start with `prefix`. */
function listLinks(folder: string, prefix = ""): string[] {
  if (!statCached(folder)?.isDirectory()) return [];
  return entriesIn(folder)
    .filter((entry) => entry.isSymbolicLink() && entry.name.startsWith(prefix))
    .map(({ name }) => join(folder, name));
}

/**
 * Returns a symbolic link through which acme would write or delete, if any. Results and the container may
 * be links, because they are only replaced or removed, which does not affect the link's target.
 */
function findUnsafeLink(paths: RunPaths): string | undefined {
  const { folder, records, payload, failures, logs, name } = paths;
  const main = mainRecords(folder);
  // The folder itself is the user's choice, and may be a link.
  const checkedPaths = [main, records, payload, failures].filter((path) => path !== folder);
  const recordLinks = [...new Set([main, records, logs, paths.observed, paths.sources])].flatMap(
    (one) => listLinks(one),
  );
  const logLinks = listLinks(folder, `ACME_${name}_`);
  const stagingLinks = listLinks(payload, `.${name}.next-`);
  return checkedPaths.find(isLink) ?? [...recordLinks, ...logLinks, ...stagingLinks][0];
}

/**
 * Checks for unsafe links. Call this before changing anything in a run folder.
 *
 * @throws RunFolderLinkError
 */
export function refuseLinks(paths: RunPaths): void {
  const link = findUnsafeLink(paths);
  if (link !== undefined) throw new RunFolderLinkError(link);
}
