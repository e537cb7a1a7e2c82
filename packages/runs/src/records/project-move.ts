// Detects that a project was renamed or copied along with its run folder, and translates the paths that the
// run has recorded.
//
// `workingFolder` chooses where a resumed run works, `isSameProject` checks whether that is the same project, and
// `moveBetween` returns the translation.

import { existsSync, realpathSync } from "node:fs";
import { basename, dirname, relative, resolve, sep } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { namesInSync } from "@acme/runtime/files";

/** Where a run was started. */
export interface RunLocation {
  /** The working directory, from which calls read relative paths. */
  readonly cwd: string;
  /** The run's folder. */
  readonly folder: string;
}

export const placeOf = (cwd: string, folder: string): RunLocation => ({
  cwd,
  folder: existsSync(folder) ? realpathSync(folder) : folder,
});

/** The working directory of a run that is resumed from its folder, which may have moved. */
export function workingFolder(previous: RunLocation | undefined, folder: string): string {
  if (previous === undefined) return process.cwd();
  const exists = existsSync(previous.cwd);
  const current = placeOf(previous.cwd, folder);
  if (current.folder === previous.folder) return exists ? previous.cwd : process.cwd();
  const movedCwd = resolve(current.folder, relative(previous.folder, previous.cwd));
  if (!existsSync(movedCwd)) return exists ? previous.cwd : process.cwd();
  return !exists || isCopy(movedCwd, previous.cwd, current.folder) ? movedCwd : previous.cwd;
}

/**
 * Whether a run is being resumed in the same project, possibly moved. False if only the working directory
 * differs.
 */
export function isSameProject(previous: RunLocation | undefined, current: RunLocation): boolean {
  if (previous === undefined || previous.cwd === current.cwd) return true;
  return (
    previous.folder !== current.folder ||
    !existsSync(previous.cwd) ||
    isCopy(current.cwd, previous.cwd, current.folder)
  );
}

/** Whether `candidate` is a copy of the project, rather than a folder to which only the results were moved. */
function isCopy(candidate: string, original: string, folder: string): boolean {
  const [topFolder] = relative(candidate, folder).split(sep);
  const names = namesInSync(candidate).filter((name) => name !== topFolder);
  const commonNames = names.filter((name) => existsSync(resolve(original, name)));
  // It counts as a copy if at least half of its entries also exist in the original.
  return commonNames.length > 0 && 2 * commonNames.length >= names.length;
}

/** Translates an absolute path or file URL to its new location. Returns other strings unchanged. */
export type Move = (text: string) => string;

/**
 * Returns the path translation for a project that has moved. Paths inside the working directory always
 * move. Paths next to it, and installed packages, which a copy may lack, move only if they are found at the
 * new location.
 *
 * @returns undefined if nothing has moved
 */
export function moveBetween(from: string | undefined, to: string): Move | undefined {
  if (from === undefined || from === to) return undefined;
  let oldTop = from;
  let newTop = to;
  while (basename(oldTop) === basename(newTop))
    [oldTop, newTop] = [dirname(oldTop), dirname(newTop)];
  const movePath = (path: string): string => {
    if (path !== oldTop && !path.startsWith(oldTop + sep)) return path;
    const moved = newTop + path.slice(oldTop.length);
    const isInsideCwd = (path + sep).startsWith(from + sep) && !path.includes("/node_modules/");
    const existsAtNewPath = () =>
      existsSync(moved) || (!existsSync(path) && existsSync(dirname(moved)));
    return isInsideCwd || existsAtNewPath() ? moved : path;
  };
  const oldUrl = `${pathToFileURL(oldTop).href}/`;
  return (text) =>
    text.startsWith(oldUrl) ? pathToFileURL(movePath(fileURLToPath(text))).href : movePath(text);
}
