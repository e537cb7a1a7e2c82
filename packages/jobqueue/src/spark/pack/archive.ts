// Implements `acme spark pack`, which writes an archive with Node, a program and its packages, for Spark
// nodes that do not have them.

import {
  createReadStream,
  createWriteStream,
  existsSync,
  readFileSync,
  realpathSync,
  statSync,
} from "node:fs";
import { rename } from "node:fs/promises";
import { createRequire } from "node:module";
import { basename, dirname, join, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import { constants, createGzip } from "node:zlib";
import { commandText } from "@acme/runtime";
import { cleanUp, isOutOfSpace } from "@acme/runtime/files";
import { type Pack, pack } from "tar-stream";
import { PackError } from "../errors.js";
import {
  findModulesFolder,
  type PackedEntry,
  packedModules,
  programModules,
} from "./packed-modules.js";
import { type PackedNode, withNode } from "./packed-node.js";

export interface SparkPackFlags {
  from: string;
  node?: string;
}

/** @throws PackError */
export async function sparkPack(
  archive: string,
  { from, node: nodeSpec }: SparkPackFlags,
  print: (text: string) => void,
): Promise<void> {
  checkTarget(archive);
  const folder = resolve(from);
  const modules = findModules(folder);
  const program = programModules(realpathSync(folder));
  await withNode(nodeSpec, async (node) => {
    const entries = [...packedModules(modules, locateAcmePackages(modules)), ...program];
    await writeArchive(archive, [{ path: "node/bin/node", file: node.file }, ...entries]);
    print(summaryText(archive, modules, node, entries));
  });
}

function checkTarget(archive: string): void {
  // Spark determines the archive format from the file name.
  if (!/\.(tar\.gz|tgz)$/.test(archive)) {
    throw new PackError(`${archive} would not be unpacked by Spark: call it acme-node.tar.gz`);
  }
  if (existsSync(archive)) {
    throw new PackError(`${archive} already exists: remove it, or give another name`);
  }
  if (!existsSync(dirname(resolve(archive)))) {
    throw new PackError(`${archive}: there is no folder ${dirname(archive)}`);
  }
}

function findModules(folder: string): string {
  const modules = findModulesFolder("@acme/acme", folder);
  if (modules !== null) return modules;
  const problem = existsSync(join(folder, "node_modules"))
    ? `acme is not among the packages in ${join(folder, "node_modules")}`
    : `there is no node_modules in ${folder}`;
  throw new PackError(
    `${problem}: install acme there as in your program's folder, or name that with --from FOLDER`,
  );
}

/** Locates the worker and launcher packages. Their paths vary by package manager, but are fixed in the archive. */
function locateAcmePackages(modules: string): Map<string, string> {
  const outer = join(modules, "@acme/acme");
  // An installation from the Git URL nests all packages inside one.
  const inner = join(outer, "dist/node_modules/@acme/acme");
  let manifest = join(existsSync(inner) ? inner : outer, "package.json");
  const packageFolders = new Map<string, string>();
  for (const name of ["@acme/jobqueue", "@acme/worker"]) {
    manifest = createRequire(manifest).resolve(`${name}/package.json`);
    packageFolders.set(name, dirname(manifest));
  }
  return packageFolders;
}

async function writeArchive(archive: string, entries: readonly PackedEntry[]): Promise<void> {
  // Write to a temporary name, so that a partial archive is never mistaken for a complete one.
  const partialPath = `${archive}.part`;
  const tar = pack();
  const gzip = createGzip({ level: constants.Z_DEFAULT_COMPRESSION });
  try {
    await Promise.all([
      pipeline(tar, gzip, createWriteStream(partialPath)),
      addAll(tar, entries).catch((error) => tar.destroy(error)),
    ]);
    await rename(partialPath, archive);
  } catch (cause) {
    await cleanUp(partialPath);
    const { message } = cause as Error;
    const reason = isOutOfSpace(cause)
      ? `the disk or quota of ${dirname(resolve(archive))} is full`
      : message;
    throw new PackError(`${archive} could not be written: ${reason}`, { cause });
  }
}

async function addAll(tar: Pack, entries: readonly PackedEntry[]): Promise<void> {
  for (const entry of entries) {
    if (tar.destroyed) return;
    if ("linkTo" in entry) {
      tar.entry({ name: entry.path, type: "symlink", linkname: entry.linkTo });
    } else await addFile(tar, entry.path, entry.file);
  }
  tar.finalize();
}

/** Files larger than this are streamed. */
const streamAboveBytes = 2 ** 20;

async function addFile(tar: Pack, name: string, file: string): Promise<void> {
  const { size, mode, mtime } = statSync(file);
  // Make files world-readable: Spark may unpack the archive as one user and run it as another.
  const header = { name, size, mtime, mode: (mode & 0o755) | 0o444 };
  if (size > streamAboveBytes) await pipeline(createReadStream(file), tar.entry(header));
  else
    await new Promise<void>((done, fail) => {
      tar.entry(header, readFileSync(file), (error) => (error ? fail(error) : done()));
    });
}

function summaryText(
  archive: string,
  modules: string,
  { description, warning, isAbiCompatible }: PackedNode,
  entries: readonly PackedEntry[],
): string {
  const size = Math.ceil(statSync(archive).size / 2 ** 20);
  const name = basename(archive);
  const nativeAddon = isAbiCompatible
    ? undefined
    : entries.find(({ path }) => path.endsWith(".node"));
  const warnings = [
    warning,
    nativeAddon === undefined
      ? null
      : `${nativeAddon.path} was built for this machine, not for the cluster's`,
  ];
  return [
    `${archive}: ${size} MiB, with ${description}, what is in ${modules}, and your modules`,
    ...warnings.filter((each) => each !== null).map((each) => `WARNING: ${each}`),
    `In a program:      SparkCluster.start({ archive: ${JSON.stringify(archive)} })`,
    `With spark-submit: --archives ${name}#acme-node`,
    `On Amazon EMR:     ${commandText("acme")} emr render --help`,
    `By hand:           tar -xzf ${name} && node/bin/node node_modules/@acme/worker/bin/acme-worker.js --help`,
    "",
  ].join("\n");
}
