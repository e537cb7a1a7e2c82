// `expandGlob` expands a pattern as Python's `glob` and the C library's do. Workers and plans use this same function,
// so that a difference between their answers is a change of the files.
import { rerunLimits } from "../limits.js";

const wildcard = /[*?]|\[.+\]/;

export const escapeGlob = (text: string): string => text.replaceAll(/[*?[]/g, "[$&]");

function toRegExp(segment: string): RegExp {
  const source = segment.replaceAll(/\[!?\]?[^\]]*\]|[^\w]/gu, (token) => {
    if (token === "*") return ".*";
    if (token === "?") return ".";
    if (token[0] !== "[" || token.length < 3) return token.replace(/[$()+.[\\\]^{|}]/g, "\\$&");
    const members = token.slice(1, -1).replaceAll(/[\\\]^[]/g, "\\$&");
    return `[${members.replace(/^!/, "^")}]`;
  });
  try {
    return new RegExp(`^${source}(?<!/)/?$`, "su");
  } catch {
    // A range such as `[z-a]` matches nothing.
    return /(?!)/;
  }
}

/** The names that start with a prefix. A search keeps 10,000 patterns over one large folder quick. */
function withPrefix(sortedNames: readonly string[], prefix: string): readonly string[] {
  let [start, end] = [0, sortedNames.length];
  while (start < end) {
    const middle = (start + end) >>> 1;
    if ((sortedNames[middle] as string) < prefix) start = middle + 1;
    else end = middle;
  }
  while (sortedNames[end]?.startsWith(prefix)) end++;
  return sortedNames.slice(start, end);
}

/**
 * Returns the sorted paths that match an absolute pattern. Folders end in a slash.
 *
 * @param namesIn - gives the sorted entries of a folder, or its hidden ones; it is called for each folder that the
 *   pattern lists
 */
export function expandGlob(
  pattern: string,
  namesIn: (folder: string, isHidden: boolean) => readonly string[],
): string[] {
  const segments = pattern.split("/").filter((one) => one !== "");
  if (segments.at(-1) === "**") segments.push("*");
  const matching = (folder: string, regExp: RegExp, prefix: string) =>
    withPrefix(namesIn(folder.slice(0, -1) || "/", prefix.startsWith(".")), prefix).flatMap(
      (name) => (regExp.test(name) ? folder + name : []),
    );
  let paths = ["/"];
  for (const [at, segment] of segments.entries()) {
    const folders = paths.filter((path) => path.endsWith("/"));
    const unescaped = segment.replaceAll(/\[([*?[])\]/g, "_");
    if (segment === "**") {
      // The limit ends the search of a cycle of links.
      for (const folder of folders) {
        if (folders.length < rerunLimits.globFolders) folders.push(...matching(folder, /\/$/, ""));
      }
      paths = folders;
    } else if (!wildcard.test(unescaped) && at < segments.length - 1) {
      paths = folders.map((folder) => `${folder}${segment.replaceAll(/\[([*?[])\]/g, "$1")}/`);
    } else {
      const [regExp, prefix] = [toRegExp(segment), segment.replace(/[*?[].*/s, "")];
      paths = folders.flatMap((folder) => matching(folder, regExp, prefix));
    }
  }
  return [...new Set(paths)].filter((path) => !pattern.endsWith("/") || path.endsWith("/")).sort();
}
