// A run records the installed software that its calls used, to notice when that changes. `softwareOf` finds the
// package or program that a file belongs to, and `softwareVersion` reads its version. Workers and plans use the
// same functions, so a difference between their answers means another installation.

import { hash } from "node:crypto";
import { closeSync, openSync, readFileSync, readlinkSync, readSync, realpathSync } from "node:fs";
import { basename, delimiter, dirname, join } from "node:path";
import { entriesIn, isSameFile, namesInSync } from "@acme/runtime/files";
import { addTo, orElse } from "@acme/runtime/values";
import { knownFolders } from "../exemptions/index.js";
import { activityLimits } from "../limits.js";
import { statOf } from "./file-stamp.js";

const { systemPrograms, pythonPackages } = knownFolders.unversioned;

/**
 * Matches the folder of the installed package that a file belongs to, and captures its name. No name begins with a
 * dot: such folders hold generated code, or the linked packages in an archive of `acme spark pack`.
 */
export const installedPattern = /^.*\/node_modules\/((?:@[^/]+\/)?[^./][^/]*)(?=\/)/;

/** Returns the path that stands for the package or program, or undefined if its version does not count. */
export function softwareOf(
  path: string,
  { isExecuted }: { isExecuted: boolean },
): string | undefined {
  if (/\/node_modules\/@acme\//.test(path)) return undefined;
  const [, site, name] =
    /^(.*\/(?:site|dist)-packages)\/(?:__pycache__\/)?(\w+)(?:\/|\.(?:.*\.)?(?:pyc?|so)$)/.exec(
      path,
    ) ?? [];
  if (name !== undefined) return pythonPackages.test(name) ? undefined : `${site}/${name}`;
  const npmFolder = installedPattern.exec(path)?.[0];
  if (npmFolder !== undefined) return stableNpmFolder(npmFolder);
  const rFolder = /^(.*)\/Meta\/nsInfo\.rds$/.exec(path)?.[1];
  const isVersioned = isExecuted && path !== process.execPath && !systemPrograms.test(path);
  return rFolder ?? (isVersioned ? path : undefined);
}

/** pnpm's folders have the version in their names, and stay for days after an upgrade. Its links move at once. */
function stableNpmFolder(folder: string): string {
  const link = folder.replace(/\/\.pnpm\/[^/]+\/node_modules\//, "/.pnpm/node_modules/");
  return link !== folder && isSameFile(link, folder) ? link : folder;
}

const readText = (path: string): string => orElse(() => readFileSync(path, "utf8"), "");

export const isPythonPackage = (path: string): boolean =>
  /\/(?:site|dist)-packages$/.test(dirname(path));

/** What `pythonFilesHash` returns for a package that it does not read. */
export const tooManyFiles = "#large";

/** Hashes the sources of a small Python package or a single module. Returns "" if there are none. */
export function pythonFilesHash(path: string): string {
  const names = [".py", ""];
  for (const name of names) {
    const entries = name.endsWith(".py") ? [] : orElse(() => entriesIn(path + name), []);
    for (const entry of entries) {
      const isFolder = entry.isDirectory() && entry.name !== "__pycache__";
      if (isFolder || entry.name.endsWith(".py")) names.push(`${name}/${entry.name}`);
    }
    if (names.length > activityLimits.packageFiles) return tooManyFiles;
  }
  const texts = names.sort().map((name) => [name, readText(path + name)]);
  if (texts.every(([, text]) => text === "")) return "";
  return `#${hash("sha256", JSON.stringify(texts)).slice(0, 16)}`;
}

/** Returns a name and version such as `numpy 2.1.0`, a hash that starts with `#`, or "" if nothing is there. */
export function softwareVersion(path: string): string {
  if (isPythonPackage(path)) return pythonVersion(path) || pythonFilesHash(path);
  const stats = statOf(path);
  if (stats === undefined) return "";
  if (stats.isFile()) return programHash(path, stats.size);
  const { name, version } = orElse(() => JSON.parse(readText(join(path, "package.json"))), {});
  const rVersion = /^Version:\s*(\S+)/m.exec(readText(join(path, "DESCRIPTION")))?.[1];
  return (version ?? rVersion)
    ? `${name ?? basename(path)} ${version ?? rVersion}`
    : moduleHash(path);
}

/** Returns the first bytes of a file, with zeros for what cannot be read. */
export function readStart(path: string, bytes: number): Buffer {
  const start = Buffer.alloc(bytes);
  orElse(() => {
    const file = openSync(path, "r");
    try {
      return readSync(file, start);
    } finally {
      closeSync(file);
    }
  }, 0);
  return start;
}

/** A program's start has its build id. Its time would not do, since a reinstallation renews that. */
function programHash(path: string, bytes: number): string {
  const start = readStart(path, Math.min(bytes, activityLimits.programBytes));
  return `#${bytes} ${hash("sha256", start).slice(0, 16)}`;
}

/** Which version an environment module loads depends on those that exist, and on the site's default. */
function moduleHash(folder: string): string {
  const defaults = [".version", ".modulerc", ".modulerc.lua"].map((name) =>
    readText(join(folder, name)),
  );
  const link = orElse(() => readlinkSync(join(folder, "default")), "");
  const names = orElse(() => namesInSync(folder), []).sort();
  return `#${hash("sha256", JSON.stringify([names, link, defaults])).slice(0, 16)}`;
}

/** The cached contents of a Python `site-packages` folder. */
interface Site {
  readonly changedMs: number;
  /** The folders of metadata, by the normalized name of their distribution. */
  readonly infos: ReadonlyMap<string, string>;
  owners?: ReadonlyMap<string, readonly string[]>;
}

const sites = new Map<string, Site>();

function siteAt(folder: string): Site {
  const changedMs = statOf(folder)?.mtimeMs ?? 0;
  const known = sites.get(folder);
  if (known?.changedMs === changedMs) return known;
  const names = orElse(() => namesInSync(folder), []).filter((name) =>
    /\.(?:dist|egg)-info$/.test(name),
  );
  const infos = new Map(names.sort().map((name) => [name.replace(/-.*/, "").toLowerCase(), name]));
  const site = { changedMs, infos };
  sites.set(folder, site);
  return site;
}

function pythonVersion(path: string): string {
  const [folder, name] = [dirname(path), basename(path)];
  const site = siteAt(folder);
  const namesake = site.infos.get(name.toLowerCase());
  if (namesake === undefined) site.owners ??= findOwners(folder, site);
  const infos = namesake === undefined ? (site.owners?.get(name) ?? []) : [namesake];
  return infos
    .map((info) => info.replace(/(?:-py[\d.]+)?\.\w+-info$/, "").replace("-", " "))
    .join(", ");
}

/** Finds the distributions whose packages have other names, as `sklearn` is scikit-learn's. */
function findOwners(folder: string, { infos }: Site): Map<string, string[]> {
  const owners = new Map<string, string[]>();
  const packages = new Set(orElse(() => namesInSync(folder), []));
  for (const [name, info] of infos) {
    const listed = readText(join(folder, info, "top_level.txt"));
    // The list of all files is long, and is not needed for a distribution that has its namesake.
    const text = listed || (packages.has(name) ? "" : readText(join(folder, info, "RECORD")));
    for (const owned of new Set(text.match(/^\w+(?=\/|\.py,|\.\S*so,|\r?$)/gm)))
      addTo(owners, owned, info);
  }
  return owners;
}

/** Returns the file that a search path gives for a program's name, without links to its folder. */
export function findProgram(name: string, searchPath: string): string | undefined {
  const isProgram = (folder: string) => {
    const stats = folder.startsWith("/") ? statOf(join(folder, name)) : undefined;
    return stats?.isFile() === true && (stats.mode & 0o111) !== 0;
  };
  const folder = searchPath.split(delimiter).find(isProgram);
  return (
    folder &&
    join(
      orElse(() => realpathSync(folder), folder),
      name,
    )
  );
}

/** Whether it matters which file a name on the PATH stands for. One `cat` is as good as another. */
export const isChosenByPath = (path: string): boolean =>
  !systemPrograms.test(path) ||
  /^(?:python[\d.]*|Rscript|R|julia|node|perl|ruby|java|octave)$/.test(basename(path));
