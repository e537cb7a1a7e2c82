// Formats paths for messages, and for the states that must stay the same when a project moves.

import { relative } from "node:path";

/** Returns a path relative to `cwd`, or unchanged if it lies outside `cwd`. */
export function displayPath(path: string, cwd: string): string {
  const relativePath = relative(cwd, path) || ".";
  return relativePath.startsWith("..") ? path : relativePath;
}
