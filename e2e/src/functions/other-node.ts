// Another version of node to run users' programs with, installed from npm into a folder.
// Which programs those are is not known here.
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { runNpm } from "../npm.js";
import { type SkippableContext, skipWithReason } from "../skip-with-reason.js";

/**
 * Installs a version of node.
 *
 * @param folder - made here; holds nothing else
 * @param major - such as `24`, or the newest release
 * @returns path of its binary
 * @throws what npm says, see `isNetworkFailure`; Error if what came is another version
 */
export async function installNode(folder: string, major: number | "latest"): Promise<string> {
  mkdirSync(folder);
  // A cached list of versions would hide a new release.
  const quiet = [
    "--no-audit",
    "--no-fund",
    `--prefer-${major === "latest" ? "online" : "offline"}`,
  ];
  await runNpm(["npm", "install", ...quiet, "--prefix", folder, `node@${major}`], { cwd: folder });
  const binary = join(folder, "node_modules", "node", "bin", "node");
  const { stdout: version } = await execa(binary, ["--version"]);
  if (major === "latest" || version.startsWith(`v${major}.`)) return binary;
  throw new Error(`npm's node@${major} is ${version}`);
}

/** The same in a test, which ends as skipped where that node cannot be had. */
export async function needNode(
  context: SkippableContext,
  folder: string,
  major: number | "latest",
) {
  try {
    return await installNode(folder, major);
  } catch (error) {
    skipWithReason(context, `node ${major} cannot be had from the registry`, error);
    throw error;
  }
}
