// `withNode` obtains the Node binary for the archive of `acme spark pack`, and describes the machines on which it
// can run. It finds that out by running the binary, or by reading its ELF header if it is for another architecture.

import { closeSync, mkdtempSync, openSync, readdirSync, readSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { cleanUpSync } from "@acme/runtime/files";
import { execa } from "execa";
import { PackError } from "../errors.js";

export interface PackedNode {
  readonly file: string;
  /** Such as `node 22.12.0 for x64 machines with glibc 2.28 or newer`. */
  readonly description: string;
  /** Any further requirements on the machine, or null if there are none. */
  readonly warning: string | null;
  /** Whether native addons built on this machine work with this binary. */
  readonly isAbiCompatible: boolean;
}

/** The properties that a Node binary reports about itself. */
export interface NodeInfo {
  readonly version: string;
  readonly platform: string;
  readonly arch: string;
  /** The glibc version that it was built with. Undefined if it uses another C library. */
  readonly glibc?: string;
  readonly libraries: readonly string[];
}

const otherNodeHint =
  "Name one that runs there: --node 22 (from npm), or --node FILE with an archive of nodejs.org, such as " +
  "node-v22.12.0-linux-x64.tar.xz";

const nodeInfoProgram = `process.report.excludeNetwork = true;
const { header, sharedObjects: libraries } = process.report.getReport();
const { version, platform, arch } = process;
console.log(JSON.stringify({ version, platform, arch, glibc: header.glibcVersionCompiler, libraries }));`;

/**
 * Obtains a Node binary and passes it to `use`. A temporary copy is removed afterwards.
 *
 * @param nodeSpec - the path of a binary or archive, or a version; default: this process's binary
 * @throws PackError
 */
export async function withNode<T>(
  nodeSpec: string | undefined,
  use: (node: PackedNode) => Promise<T>,
): Promise<T> {
  if (nodeSpec === undefined) return use(await currentNode());
  const folder = mkdtempSync(join(tmpdir(), "acme-node-"));
  try {
    return await use(await describeNode(await findNode(nodeSpec, folder)));
  } finally {
    cleanUpSync(folder);
  }
}

async function currentNode(): Promise<PackedNode> {
  const node = await describeNode(process.execPath);
  if (node.warning === null) return node;
  throw new PackError(
    `${process.execPath} would not run elsewhere: ${node.warning}. ${otherNodeHint}`,
  );
}

async function findNode(nodeSpec: string, folder: string): Promise<string> {
  const stats = statSync(nodeSpec, { throwIfNoEntry: false });
  if (stats?.isFile()) {
    return /\.(tar(\.\w+)?|tgz|txz)$/.test(nodeSpec)
      ? unpackNode(resolve(nodeSpec), folder)
      : nodeSpec;
  }
  if (stats === undefined && /^v?\d+(\.\d+){0,2}$/.test(nodeSpec)) {
    return downloadNode(nodeSpec.replace("v", ""), folder);
  }
  throw new PackError(`--node ${nodeSpec}: it is neither a file nor a version. ${otherNodeHint}`);
}

/** Downloads Node from the platform-specific packages behind npm's `node` package. */
async function downloadNode(version: string, folder: string): Promise<string> {
  const name = `node-linux-${process.arch}@${version}`;
  try {
    await execa("npm", ["pack", name, "--pack-destination", folder]);
  } catch (cause) {
    throw new PackError(`npm cannot get ${name}: ${firstErrorLine(cause)}`, { cause });
  }
  const [archive = ""] = readdirSync(folder);
  return unpackNode(join(folder, archive), folder);
}

async function unpackNode(archive: string, folder: string): Promise<string> {
  try {
    const { stdout } = await execa("tar", ["-tf", archive]);
    const path = stdout.split("\n").find((line) => /(^|\/)bin\/node$/.test(line));
    if (path === undefined) throw new PackError(`there is no bin/node in ${archive}`);
    await execa("tar", ["-xf", archive, "-C", folder, path]);
    return join(folder, path);
  } catch (cause) {
    if (cause instanceof PackError) throw cause;
    throw new PackError(`tar cannot read ${archive}: ${firstErrorLine(cause)}`, { cause });
  }
}

/** Returns the first line of a failed command's error output, skipping npm's error code. */
function firstErrorLine(error: unknown): string {
  const { stderr = "", message } = error as Error & { readonly stderr?: string };
  return stderr.split("\n").find((line) => !/^$|^npm err\S* code /i.test(line)) ?? message;
}

async function describeNode(file: string): Promise<PackedNode> {
  try {
    const { stdout } = await execa(file, ["-e", nodeInfoProgram], { extendEnv: false, env: {} });
    return checkNode(file, JSON.parse(stdout));
  } catch (cause) {
    const arch = readElfArch(file);
    if (arch !== null && arch !== process.arch) {
      const description = `a node for ${arch} machines, which cannot be tried here`;
      return { file, description, warning: null, isAbiCompatible: false };
    }
    throw new PackError(`${file} does not run as node: ${firstErrorLine(cause)}`, { cause });
  }
}

/** Libraries that every glibc-based Linux has. */
const standardLibraries =
  /^(?:linux-vdso|ld-linux.*|lib(?:atomic|c|dl|gcc_s|m|pthread|rt|stdc\+\+))\.so/;

/** Determines where a Node binary can run from the properties that it reports. */
export function checkNode(file: string, details: NodeInfo): PackedNode {
  const { version, platform, arch, glibc, libraries } = details;
  const name = `node ${version.slice(1)}`;
  const isAbiCompatible = platform === process.platform && arch === process.arch;
  if (platform !== "linux") {
    throw new PackError(`${file} is for ${platform}, and Spark nodes run Linux. ${otherNodeHint}`);
  }
  const names = libraries.map((path) => path.slice(path.lastIndexOf("/") + 1));
  const extraLibraries = names.filter((each) => !standardLibraries.test(each));
  const warning =
    glibc === undefined
      ? "it needs a Linux with musl instead of glibc, such as Alpine"
      : extraLibraries.length > 0
        ? `it needs ${extraLibraries.join(", ")}, which came with it`
        : null;
  const glibcText = glibc === undefined ? "" : ` with glibc ${glibc} or newer`;
  return {
    file,
    description: `${name} for ${arch} machines${glibcText}`,
    warning,
    isAbiCompatible,
  };
}

/** Reads the architecture from an ELF header. Returns null if the file is not an ELF binary. */
function readElfArch(file: string): string | null {
  const header = Buffer.alloc(20);
  const descriptor = openSync(file, "r");
  readSync(descriptor, header, 0, header.length, null);
  closeSync(descriptor);
  if (header.toString("latin1", 0, 4) !== "\x7fELF") return null;
  // Bytes 18 and 19 are the field `e_machine`.
  const machine = header.readUInt16LE(18);
  return { 62: "x64", 183: "arm64" }[machine] ?? `other (${machine})`;
}
