// Records the folders that `fs.glob` lists and the paths that it tests. They are worked out from the
// pattern, because Node's own calls for it cannot be traced to a caller.
import fs from "node:fs";
import { basename, resolve } from "node:path";
import { statCached } from "@acme/runtime/files";
import type { FileUses } from "./node-file-uses.js";

type Glob = (pattern: string, options: object) => string[];

const hasWildcard = (text: string): boolean => /[*?[{(\\]/.test(text);

export function recordGlob(uses: FileUses, pattern: string, cwd: string): void {
  // Alternatives that contain a slash prevent splitting the pattern, so expand them first.
  const alternatives = /\{([^{}]*,[^{}]*)\}/.exec(pattern);
  if (alternatives && /\{[^}]*\/|\{.*\{.*\/.*\}/.test(pattern)) {
    for (const one of (alternatives[1] as string).split(",")) {
      const expanded = pattern.replace(alternatives[0], () => one);
      recordGlob(uses, expanded, cwd);
    }
    return;
  }
  const parts = pattern.split("/");
  const first = parts.findIndex(hasWildcard);
  if (first < 0) {
    uses.test(resolve(cwd, pattern));
    return;
  }
  const { globSync } = fs as unknown as { globSync: Glob };
  const exclude = (path: string) => basename(path) === "node_modules";
  for (let at = first; at < parts.length; at++) {
    const prefix = parts.slice(0, parts[at] === "**" ? at + 1 : at).join("/");
    const literal = prefix === "" && pattern.startsWith("/") ? "/" : prefix;
    if (at === first)
      uses.list(resolve(cwd, parts[at] === "**" ? literal.slice(0, -"**".length) : literal));
    for (const match of hasWildcard(prefix) ? globSync(prefix, { cwd, exclude }) : []) {
      const path = resolve(cwd, match);
      if (statCached(path)?.isDirectory()) uses.list(path);
    }
  }
}
