// Hashes module files, so that a client and a worker can verify that they have the same code. Each file's
// hash is fixed when this process first sees it, because that is the version it loads.
//
// The file has three parts: the hash of one file (`firstSeenHash`), the sender's list of all files and packages
// that a function imports (`neededModules`), and the receiver's check of that list (`checkVersions`).

import { hash as digest } from "node:crypto";
import { existsSync, readFileSync, statSync } from "node:fs";
import { hostname } from "node:os";
import { dirname, join } from "node:path";
import { performance } from "node:perf_hooks";
import { fileURLToPath, pathToFileURL } from "node:url";
import { getOrInsert, orElse } from "@acme/runtime/values";
import { serializeLimits } from "../limits.js";
import { LruMap } from "../lru-map.js";
import { FunctionShipError } from "../ship-error.js";
import { localUrl } from "./installed-here.js";
import { filePath, resolveSpecifier } from "./specifiers.js";
import { storedText } from "./stored-texts.js";

const firstHashes = new Map<string, string>();

/** Hash of the file behind a URL as this process first saw it; undefined when there is none. */
export function firstSeenHash(url: string): string | undefined {
  const path = filePath(url);
  if (path === undefined) return undefined;
  let hash = firstHashes.get(path);
  if (hash === undefined) {
    hash = currentHash(path);
    if (hash !== undefined) firstHashes.set(path, hash);
  }
  return hash;
}

/**
 * Like {@link firstSeenHash}, but detects edits made after loading. If a JavaScript file is newer than this
 * process and differs from the loaded `source`, the source is hashed instead.
 */
export function loadedHash(url: string, source: string): string | undefined {
  const path = filePath(url);
  if (path === undefined || firstHashes.has(path)) return firstSeenHash(url);
  if (!/\.[cm]?js$/.test(path)) return firstSeenHash(url);
  try {
    const text = readFileSync(path, "utf8");
    const edited = statSync(path).mtimeMs > performance.timeOrigin;
    if (text !== source && edited && !source.includes("sourceMappingURL=data:")) {
      firstHashes.set(path, digest("sha256", source));
    }
  } catch {
    // The file no longer exists, which the receiver will report.
    return undefined;
  }
  return firstSeenHash(url);
}

/**
 * Records the version of a module that this process will load, regardless of the file's content.
 *
 * @throws FunctionShipError if this process has already seen another version
 */
export function expectVersion(path: string, sha256: string): void {
  if (getOrInsert(firstHashes, path, () => sha256) === sha256) return;
  throw new FunctionShipError("MODULE_OUTDATED", {
    what: `this process has loaded another version of ${path} than the one that was submitted`,
    hint: "start this process again, so that it loads the submitted one",
    location: path,
  });
}

/** Hash of a file as it is now. */
function currentHash(path: string): string | undefined {
  // Missing or unreadable: there is nothing to compare.
  return orElse(() => digest("sha256", readFileSync(path)), undefined);
}

/** A module's imports: files as URLs, and packages as name and version. */
export interface ModuleNames {
  readonly urls: readonly string[];
  readonly packages: readonly string[];
}

export interface NeededModules {
  /** URL and SHA-256 of the user's own files, in the order of their URLs. */
  readonly sources: readonly (readonly [url: string, sha256: string])[];
  readonly packages: readonly string[];
}

const quotedPattern = "([\"'`])([^\"'`\\s$]+)\\1";
const specifierPattern = new RegExp(
  `(?:\\bfrom\\s*|\\bimport\\s*\\(?\\s*|\\brequire\\s*\\(\\s*)${quotedPattern}`,
  "g",
);
const typeImportPattern = new RegExp(
  `\\b(?:import|export)\\s+type\\s+(?:\\{[^}]*\\}|\\*\\s*as\\s+[\\w$]+|[\\w$]+)\\s*from\\s*${quotedPattern}`,
  "g",
);

/** Finds the literal specifiers of imports and require calls. False matches in comments are harmless. */
export function specifiersIn(text: string): string[] {
  const matches = text.replace(typeImportPattern, "").matchAll(specifierPattern);
  return [...new Set(Array.from(matches, ([, , specifier]) => specifier as string))];
}

/** Sorts specifiers into files and packages, dropping Node's built-in modules. */
export function classifySpecifiers(names: readonly string[], parentUrl: string): ModuleNames {
  const urls: string[] = [];
  const packages: string[] = [];
  for (const name of names) {
    const url = resolveSpecifier(name, parentUrl).replace(/[?#].*$/, "");
    const isFile = url.startsWith("file:");
    const packageId = isFile ? packageIdForFile(url) : packageIdForSpecifier(name, parentUrl);
    if (packageId !== undefined) packages.push(packageId);
    else if (isFile) urls.push(url);
  }
  return { urls, packages };
}

const importsCache = new Map<string, ModuleNames>();

/** Returns a file's imports, cached from the first read. */
export function importsOf(url: string): ModuleNames {
  return getOrInsert(importsCache, url, () =>
    classifySpecifiers(specifiersIn(readModuleText(url)), url),
  );
}

const neededModulesCache = new LruMap<string, NeededModules>(serializeLimits.packedCode);

/** Returns these modules and their transitive imports. */
export function neededModules({ urls, packages }: ModuleNames): NeededModules {
  const key = [...urls, "", ...packages].join("\n");
  const cached = neededModulesCache.get(key);
  if (cached !== undefined) return cached;
  const files = new Set(urls);
  const versions = new Set(packages);
  for (const url of files) {
    const imports = importsOf(url);
    for (const other of imports.urls) files.add(other);
    for (const other of imports.packages) versions.add(other);
  }
  const sources = [...files].sort().flatMap((url) => {
    const sha256 = firstSeenHash(url);
    return sha256 === undefined ? [] : [[url, sha256] as const];
  });
  const needed = { sources, packages: [...versions].sort() };
  neededModulesCache.set(key, needed);
  return needed;
}

function readModuleText(url: string): string {
  const path = filePath(url);
  if (path === undefined || !/\.[cm]?[jt]sx?$/.test(path)) return "";
  // A missing file is reported when it is imported.
  return storedText(path) ?? orElse(() => readFileSync(path, "utf8"), "");
}

const packagePathPattern = /^(.*\/node_modules\/(?:@[^/]+\/)?[^/]+)\//;

/** Name and version of the installed package that a file belongs to. */
function packageIdForFile(url: string): string | undefined {
  const folder = packagePathPattern.exec(url)?.[1];
  return folder === undefined ? undefined : packageIdInFolder(fileURLToPath(folder));
}

function packageIdForSpecifier(specifier: string, parentUrl: string): string | undefined {
  const name = /^(?:@[\w.-]+\/)?[\w.-]+(?=\/|$)/.exec(specifier)?.[0];
  if (name === undefined || !parentUrl.startsWith("file:")) return undefined;
  for (let folder = dirname(fileURLToPath(parentUrl)); ; folder = dirname(folder)) {
    const version = packageIdInFolder(join(folder, "node_modules", name));
    if (version !== undefined || folder === dirname(folder)) return version;
  }
}

const packageIdCache = new Map<string, string | undefined>();

function packageIdInFolder(folder: string): string | undefined {
  if (!packageIdCache.has(folder))
    packageIdCache.set(folder, readPackageId(join(folder, "package.json")));
  return packageIdCache.get(folder);
}

/**
 * Rewrites the `name@version` of an acme package to what the earliest run folders recorded, so that upgrading acme
 * does not count as a code change. In those folders, `calls`, `futures`, `map` and `tables` are part of the client.
 */
export const pinAcmeVersion = (id: string) =>
  id
    .replace(/^@acme\/(?:calls|futures|map|tables)@/, "@acme/client@")
    .replace(/^(@acme\/.+)@.*/, "$1@0.1.0");

function readPackageId(path: string): string | undefined {
  if (!existsSync(path)) return undefined;
  try {
    const { name, version } = JSON.parse(readFileSync(path, "utf8")) as Record<string, unknown>;
    return pinAcmeVersion(`${name}@${version}`);
  } catch {
    // Identify an unreadable package by its path.
    return pathToFileURL(path).href;
  }
}

/** URL and SHA-256 of files, as the sender has loaded them. */
export type SentVersions = readonly (readonly [url: string, sha256: string])[];

/** Records the hashes of a module and its imports just before it is imported, so that later edits are detected. */
export function recordVersions(specifier: string, parentUrl: string): void {
  neededModules(classifySpecifiers([specifier], parentUrl));
}

/** Validates a list of versions received from another process. */
export const areVersions = (sent: unknown): sent is SentVersions =>
  Array.isArray(sent) &&
  sent.every(
    (one) => Array.isArray(one) && typeof one[0] === "string" && typeof one[1] === "string",
  );

/** Whether the local files match the sender's. Missing files pass, and fail later on import. */
export function matchesLocalFiles(sent: SentVersions): boolean {
  return sent.every(([url, sha256]) => (firstSeenHash(localUrl(url)) ?? sha256) === sha256);
}

/** @throws FunctionShipError that names the first file that differs */
export function checkVersions(sent: SentVersions): void {
  for (const [sentUrl, sha256] of sent) {
    const url = localUrl(sentUrl);
    const path = filePath(url);
    if (path === undefined || !existsSync(path)) continue;
    checkVersion(url, sha256, `the function needs the module ${path}`);
  }
}

/** @throws FunctionShipError unless this process has the file that the sender has */
export function checkVersion(url: string, sha256: string, messagePrefix: string): void {
  if (firstSeenHash(url) === sha256) return;
  const location = filePath(url) ?? url;
  if (currentHash(location) === sha256) {
    throw new FunctionShipError("MODULE_OUTDATED", {
      what: `${messagePrefix}: the file ${location} was edited after this process had loaded it`,
      hint: "start this process again, so that it loads the new one",
      location,
    });
  }
  throw new FunctionShipError("MODULE_MISMATCH", {
    what:
      `${messagePrefix}: the file ${location} on ${hostname()} is not the one ` +
      "the client has loaded (it was edited, or the folders differ)",
    hint: "restart the client if the file was edited; all hosts need the same files",
    location,
  });
}
