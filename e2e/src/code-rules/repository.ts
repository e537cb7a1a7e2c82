// The repository as the tidy tests see it: its packages, and its files as text. Reads the working
// tree, not git, so that a file counts from the moment it is written.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, join, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";

export const repositoryRoot = fileURLToPath(new URL("../../..", import.meta.url)).replace(
  /[\\/]$/,
  "",
);

/** What an entry of `exports` gives to whom. */
export interface Entry {
  "@acme/source"?: string;
  module?: string;
  require?: { types: string; default: string };
  types?: string;
  default?: string;
}

/** What a package.json says that the rules look at. */
export interface Manifest {
  name: string;
  version?: string;
  private?: boolean;
  description?: string;
  license?: string;
  type?: string;
  publishConfig?: { access?: string };
  engines?: Record<string, string>;
  files?: string[];
  bin?: Record<string, string>;
  types?: string;
  typesVersions?: Record<string, Record<string, string[]>>;
  exports?: Record<string, string | Entry>;
  dependencies?: Record<string, string>;
  devDependencies?: Record<string, string>;
  peerDependencies?: Record<string, string>;
  optionalDependencies?: Record<string, string>;
}

export interface Package {
  /** Folder from the root, such as `packages/protocol`. */
  folder: string;
  /** Last part of the folder, such as `protocol`. */
  shortName: string;
  manifest: Manifest;
}

export interface SourceFile {
  /** Path from the root with forward slashes. */
  path: string;
  text: string;
  /** Tests, and what stands in fixtures: not built, not published. */
  isTest: boolean;
  /** Recorded data and programs that tests run; exempt from the rules of style. */
  isFixture: boolean;
}

const generated = new Set([
  ...["node_modules", "dist", ".git", "coverage", ".venv", ".vitest", "__pycache__"],
]);

/** Every folder that has its own package.json, except the root. */
export function listPackages(): Package[] {
  const folders = ["packages", "examples"].flatMap((parent) =>
    readdirSync(join(repositoryRoot, parent)).map((name) => `${parent}/${name}`),
  );
  return [...folders, "e2e"]
    .filter((folder) => existsSync(join(repositoryRoot, folder, "package.json")))
    .map((folder) => ({ folder, shortName: basename(folder), manifest: readManifest(folder) }));
}

export function readManifest(folder: string): Manifest {
  return JSON.parse(readFileSync(join(repositoryRoot, folder, "package.json"), "utf8"));
}

/** Paths of all files that belong to the project, sorted. */
export function listPaths(folder = ""): string[] {
  const paths: string[] = [];
  for (const entry of readdirSync(join(repositoryRoot, folder), { withFileTypes: true })) {
    if (generated.has(entry.name) || entry.name.startsWith("ACME_")) continue;
    const path = folder === "" ? entry.name : `${folder}/${entry.name}`;
    if (entry.isDirectory()) paths.push(...listPaths(path));
    else if (entry.isFile() && !/\.(log|tsbuildinfo)$/.test(entry.name)) paths.push(path);
  }
  return paths.sort();
}

export function readSource(path: string): SourceFile {
  const text = readFileSync(join(repositoryRoot, path), "utf8");
  return { ...describePath(path), text };
}

/** What a path alone tells about a file. */
function describePath(path: string): Pick<SourceFile, "path" | "isTest" | "isFixture"> {
  const isFixture = path.split("/").some((part) => /^(?:fixtures|__snapshots__)$/.test(part));
  return { path, isTest: isFixture || /\.test\.ts$/.test(path), isFixture };
}

export function fromRoot(absolutePath: string): string {
  return relative(repositoryRoot, absolutePath).split(sep).join("/");
}
