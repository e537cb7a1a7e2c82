// The address from which tests install this repository with git.
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import { repositoryRoot } from "../code-rules/repository.js";

/**
 * Makes a clone without history in a folder. npm clones it three times, which takes longer with each commit.
 * Not for pip, whose partial clone of such a repository makes git 2.39 start fetches without end.
 */
export async function lastCommitUrl(folder: string): Promise<string> {
  const clone = join(folder, "acme.git");
  await execa("git", ["clone", "--bare", "--depth=1", pathToFileURL(repositoryRoot).href, clone]);
  return `git+${pathToFileURL(clone)}`;
}
