// Tests of paths for the code that searches scripts for the files they name.

import { homedir } from "node:os";
import { basename, dirname } from "node:path";
import { knownFolders } from "../exemptions/index.js";
import { acmePackageOf } from "../records/acme-packages.js";
import { stampOf, statOf } from "../today/file-stamp.js";

/** Marks a part of a name that is known only at run time. A real path cannot contain NUL. */
export const runtimeMarker = "\0";

export const isFolder = (path: string): boolean => statOf(path)?.isDirectory() === true;

export const isFile = (path: string): boolean => stampOf(path) !== undefined;

/**
 * Whether a file belongs to acme, the system or an environment, as `~/.bashrc` and `venv/bin/activate` do.
 *
 * @param cwd - the project folder, which may itself be inside a system folder
 */
export function isInstalled(path: string, cwd: string): boolean {
  const { packages, system } = knownFolders.scriptMentions;
  if (packages.test(path) || acmePackageOf(path) !== undefined) return true;
  if (dirname(path) === homedir() && basename(path).startsWith(".")) return true;
  return system.test(path) && !path.startsWith(`${cwd}/`);
}
