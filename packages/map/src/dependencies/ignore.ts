// Matches paths against the `ignore` option, in this process and on workers.
import { isAbsolute } from "node:path";
import { displayPath, type Evidence } from "@acme/changes";
import picomatch from "picomatch";

type Ignore = string | readonly string[] | undefined;

/** As in `.gitignore`, a pattern without a slash matches at any depth, and a folder matches all below it. */
function ignoreGlobs(ignore: Ignore): string[] {
  return [ignore ?? []]
    .flat()
    .map((pattern) => pattern.replace(/\/+$/, ""))
    .map((pattern) => (pattern.includes("/") ? pattern.replace(/^\.\//, "") : `**/${pattern}`))
    .flatMap((glob) => [glob, `${glob}/**`]);
}

export function ignoreMatcher(ignore: Ignore, cwd: string): Evidence["isIgnored"] {
  const globs = ignoreGlobs(ignore);
  if (globs.length === 0) return () => false;
  const matches = picomatch(globs, { dot: true });
  return (path) => matches(displayPath(path, cwd)) || (globs.some(isAbsolute) && matches(path));
}

/** Returns the patterns as the sources of regular expressions, which can be sent to workers. */
export const ignoreExpressions = (ignore: Ignore): string[] =>
  ignoreGlobs(ignore).map((glob) => picomatch.makeRe(glob, { dot: true }).source);
