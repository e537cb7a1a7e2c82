// Resolves module specifiers for use in another process. Relative specifiers become file: URLs. Bare
// specifiers are kept, and the receiver resolves them from the original module.
//
// `resolveSpecifier` does this. `scriptUrl` and `filePath` convert between V8's script names, URLs and paths.
import { existsSync, statSync } from "node:fs";
import { fileURLToPath, pathToFileURL } from "node:url";
import { storedTexts } from "./stored-texts.js";

// TypeScript lets `./x.js` mean x.ts, and leaves extensions and index files to be guessed.
const rewrites: readonly (readonly [string, string])[] = [
  [".js", ".ts"],
  [".js", ".tsx"],
  [".mjs", ".mts"],
  [".cjs", ".cts"],
  ["", ".ts"],
  ["", ".tsx"],
  ["", ".js"],
  ["", ".mjs"],
  ["", ".cjs"],
  ["", ".json"],
  ["", "/index.ts"],
  ["", "/index.js"],
];

/** Converts a script name that is a path to a `file:` URL. Other names are unchanged. */
export function scriptUrl(url: string): string {
  const path = url.startsWith("/") ? url : tsxSourcePath(url);
  return path === undefined ? url : pathToFileURL(path).href;
}

/**
 * Returns the path of a CommonJS TypeScript module that tsx compiled for an `import`. Such a script's name
 * is a data URL that ends with the path.
 */
export function tsxSourcePath(url: string): string | undefined {
  const mark = "?filePath=";
  const at = url.startsWith("data:text/javascript,") ? url.lastIndexOf(mark) : -1;
  return at < 0 ? undefined : decodeURIComponent(url.slice(at + mark.length)).replace(/\?.*$/s, "");
}

/** The path of a file: URL without its query; undefined for other URLs. */
export function filePath(url: string): string | undefined {
  if (!url.startsWith("file:")) return undefined;
  return fileURLToPath(url.replace(/[?#].*$/, ""));
}

/** Resolves a specifier written in `moduleUrl` to a form that another process can import. */
export function resolveSpecifier(specifier: string, moduleUrl: string): string {
  if (specifier.startsWith("/@fs/")) return pathToFileURL(specifier.slice(4)).href;
  if (!/^\.{0,2}\//.test(specifier) || !moduleUrl.startsWith("file:")) return specifier;
  const url = new URL(specifier, moduleUrl);
  const file = existingFile(fileURLToPath(url));
  if (file !== undefined) {
    const resolved = pathToFileURL(file);
    resolved.search = url.search;
    return resolved.href;
  }
  return specifier.startsWith("/") ? resolveFromRoot(specifier, moduleUrl) : url.href;
}

// vite writes `/src/x.ts` relative to the project root, so try each ancestor folder.
function resolveFromRoot(specifier: string, moduleUrl: string): string {
  for (let folder = new URL(".", moduleUrl); ; folder = new URL("..", folder)) {
    const file = existingFile(fileURLToPath(new URL(`.${specifier}`, folder)));
    if (file !== undefined) return pathToFileURL(file).href;
    if (folder.pathname === "/") return pathToFileURL(specifier).href;
  }
}

function existingFile(path: string): string | undefined {
  if (isFile(path)) return path;
  for (const [extension, replacement] of rewrites) {
    if (!path.endsWith(extension)) continue;
    const candidate = `${path.slice(0, path.length - extension.length)}${replacement}`;
    if (isFile(candidate)) return candidate;
  }
  return undefined;
}

function isFile(path: string): boolean {
  return storedTexts.has(path) || (existsSync(path) && statSync(path).isFile());
}
