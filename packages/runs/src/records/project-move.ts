// Finds a project that was renamed or copied with its run folder, and translates the paths that the
// run has recorded. Whether the files there are the same is checked by others.

import { existsSync, realpathSync } from "node:fs";
import { basename, dirname, relative, resolve, sep } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { namesInSync } from "@acme/runtime/files";

/** Where a run was started. */
export interface RunPlace {
  /** The working directory, from which calls read relative paths. */
  readonly cwd: string;
  /** The run's folder. */
  readonly folder: string;
}

export const placeOf = (cwd: string, folder: string): RunPlace => ({
  cwd,
  folder: existsSync(folder) ? realpathSync(folder) : folder,
});

/** The working directory of a run that is resumed from its folder, which may have moved. */
export function workingFolder(before: RunPlace | undefined, folder: string): string {
  if (before === undefined) return process.cwd();
  const isThere = existsSync(before.cwd);
  const now = placeOf(before.cwd, folder);
  if (now.folder === before.folder) return isThere ? before.cwd : process.cwd();
  const beside = resolve(now.folder, relative(before.folder, before.cwd));
  if (!existsSync(beside)) return isThere ? before.cwd : process.cwd();
  return !isThere || isCopy(beside, before.cwd, now.folder) ? beside : before.cwd;
}

/** False if the run has stayed where it was, and is only started from some other directory. */
export function isSameProject(before: RunPlace | undefined, now: RunPlace): boolean {
  if (before === undefined || before.cwd === now.cwd) return true;
  return (
    before.folder !== now.folder ||
    !existsSync(before.cwd) ||
    isCopy(now.cwd, before.cwd, now.folder)
  );
}

/** Tells a copy of the project from a place to which only the results were moved. */
function isCopy(candidate: string, original: string, folder: string): boolean {
  const [top] = relative(candidate, folder).split(sep);
  const names = namesInSync(candidate).filter((name) => name !== top);
  const common = names.filter((name) => existsSync(resolve(original, name)));
  return common.length > 0 && 2 * common.length >= names.length;
}

/** Gives an absolute path or a file URL its new place; any other text stays as it is. */
export type Move = (text: string) => string;

/**
 * What was below the working directory has moved with it. What was beside it has moved too if it is
 * found at the new place; that holds for installed packages as well, which a copy may lack.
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
    const isOwn = (path + sep).startsWith(from + sep) && !path.includes("/node_modules/");
    const isFound = () => existsSync(moved) || (!existsSync(path) && existsSync(dirname(moved)));
    return isOwn || isFound() ? moved : path;
  };
  const oldUrl = `${pathToFileURL(oldTop).href}/`;
  return (text) =>
    text.startsWith(oldUrl) ? pathToFileURL(movePath(fileURLToPath(text))).href : movePath(text);
}
