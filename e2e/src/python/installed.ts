// A new virtual environment outside the checkout, into which pip has installed the package of
// `python/` as a user would. What is done with it is for the tests to say.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { repositoryRoot } from "../code-rules/repository.js";
import { type SkippableContext, skipWithReason } from "../skip-with-reason.js";

export const pythonProject = join(repositoryRoot, "python");

/** For a test that makes one. */
export const installingMs = 900_000;
const programMs = 300_000;

export class Installation {
  readonly python: string;
  readonly folder: string;
  readonly env: Readonly<Record<string, string | undefined>>;

  /** @param folder - holds the environment, and is where programs run */
  constructor(folder: string, env: Readonly<Record<string, string>> = {}) {
    this.folder = folder;
    this.python = join(folder, "venv/bin/python");
    // Modules are compiled when they are first imported, rather than all of them by pip.
    const own = { PYTHONPATH: undefined, PYTHONDONTWRITEBYTECODE: undefined };
    const inactive = { VIRTUAL_ENV: undefined, CONDA_PREFIX: undefined, ACME_NODE: undefined };
    this.env = { ...own, ...inactive, ACME_HOME: join(folder, "home"), ...env };
  }

  /** Makes the environment; skips the test where Python cannot. */
  async create(context: SkippableContext): Promise<void> {
    try {
      await execa("python3", ["-m", "venv", join(this.folder, "venv")]);
    } catch (error) {
      skipWithReason(context, "python3 cannot make a virtual environment", error);
    }
  }

  async pip(command: "install" | "wheel", ...args: string[]): Promise<void> {
    const flags = ["--quiet", ...(command === "install" ? ["--no-compile"] : [])];
    await execa(this.python, ["-m", "pip", command, ...flags, ...args], { cwd: this.folder });
  }

  /** The path of a command that pip has installed. */
  command(name: string): string {
    return join(this.folder, "venv/bin", name);
  }

  /** Starts a script, behind the words of a launcher if there is one. */
  run(source: string, launcher: readonly string[] = []) {
    writeFileSync(join(this.folder, "program.py"), source);
    const [file = "", ...args] = [...launcher, this.python, "program.py"];
    return execa(file, args, { cwd: this.folder, env: this.env, timeout: programMs });
  }
}
