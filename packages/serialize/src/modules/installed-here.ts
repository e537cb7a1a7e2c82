// Finds a sender's module on a machine that does not share its folders: in a local installation of the same
// package, or in an archive of the program. The caller verifies the content.
//
// `localUrl` does this. `findAcmeModule` handles a related case: a stored function from another release of acme.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { orElse } from "@acme/runtime/values";
import { filePath } from "./specifiers.js";
import { isLoadable } from "./stored-texts.js";

const require = createRequire(import.meta.url);
const localUrls = new Map<string, string>();

/** Returns the URL of the module's local copy. The URL is unchanged if its file exists or no copy is found. */
export function localUrl(url: string): string {
  const cached = localUrls.get(url);
  if (cached !== undefined) return cached;
  const path = filePath(url);
  if (path === undefined || isLoadable(path)) return url;
  const candidate = candidatePaths(path).find((each) => existsSync(each));
  if (candidate === undefined) return url;
  const local = pathToFileURL(candidate).href;
  localUrls.set(url, local);
  return local;
}

/** The packages that hold the code of one that stored functions name, and that now only exports. */
const successors: Readonly<Record<string, readonly string[]>> = {
  "@acme/client": ["@acme/map", "@acme/futures"],
};

/**
 * Finds the module that now defines a function which was stored as part of one of our bundles. Each release
 * names the parts of its bundles differently, and may have moved the function into a dependency of its package.
 *
 * @param from - URL of the module from which our packages are resolved
 */
export function findAcmeModule(url: string, name = "", from = url): string | undefined {
  const packageName = /.*\/(@acme\/[^/]+)\/dist\/bundle\//.exec(url)?.[1];
  if (packageName === undefined) return undefined;
  const manifests = (successors[packageName] ?? [packageName]).flatMap(
    (each) => resolveManifest(each, from) ?? [],
  );
  const dependencies = manifests.flatMap((manifest) =>
    Object.keys(require(manifest).dependencies ?? {})
      .filter((each) => each.startsWith("@acme/"))
      .flatMap((each) => resolveManifest(each, manifest) ?? []),
  );
  const definitionPattern = new RegExp(
    `^(async )?(function\\*?|var) ${name}\\b[^]*^  ${name},?$`,
    "m",
  );
  const file = [...new Set([...manifests, ...dependencies])]
    .flatMap(bundleFiles)
    .find((path) => definitionPattern.test(readFileSync(path, "utf8")));
  return file && pathToFileURL(file).href;
}

function resolveManifest(packageName: string, from: string): string | undefined {
  return orElse(() => createRequire(from).resolve(`${packageName}/package.json`), undefined);
}

function bundleFiles(manifest: string): string[] {
  const folder = join(manifest, "../dist/bundle");
  return orElse(() => readdirSync(folder), []).map((file) => join(folder, file));
}

function candidatePaths(path: string): string[] {
  const folders = require.resolve.paths("any") ?? [];
  const packagePath = /.*\/node_modules\/(.+)$/.exec(path)?.[1];
  if (packagePath !== undefined) {
    return folders.map((folder) => join(folder, packagePath));
  }
  // `acme spark pack` stores the program's files under their full paths, beside node_modules.
  const archivePaths = folders.map((folder) => join(dirname(folder), "program", path));
  // The sender may run from a checkout of acme, whose packages are siblings outside node_modules.
  const bundlePath = /\/([^/]+\/dist\/bundle\/[^/]+)$/.exec(path)?.[1];
  if (bundlePath === undefined) return archivePaths;
  return [join(dirname(dirname(require.resolve("@acme/serialize/package.json"))), bundlePath)];
}
