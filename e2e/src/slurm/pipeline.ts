// A pipeline of three steps that a shell script chains with `--parsable`, for sbatch and for `acme sbatch`.
import { expect } from "vitest";
import { type LoginShell, UserFolder } from "./login-shell.js";

const header = "#!/bin/bash\n#SBATCH --time=5 --mem=200M --output=/dev/null";
const index = "$SLURM_ARRAY_TASK_ID";

const scripts = {
  "prepare.sh": `${header}\nsleep 3; seq 3 > numbers`,
  // An index waits while a file says so, and fails if another does.
  "array.sh": `${header}
#SBATCH --array=1-3%1
set -e
hostname >> began${index}
while [ -e hold${index} ]; do sleep 0.5; done
[ ! -e fail${index} ]
sed -n "${index}"p numbers > part${index}`,
  "step.sh": `${header}\ncat part* > $1`,
};

export class Pipeline {
  readonly folder: UserFolder;
  readonly #submit: string;

  constructor(shell: LoginShell, submit: "sbatch" | "acme sbatch") {
    this.folder = new UserFolder(shell);
    this.#submit = submit;
  }

  async writeScripts(): Promise<void> {
    for (const [name, text] of Object.entries(scripts)) await this.folder.write(name, text);
  }

  /** Submits the array with a step for each kind of dependency after it. @returns the array's job id */
  async submit(options = ""): Promise<string> {
    const [job = ""] = await this.folder.run(`
      prepare=$(sbatch --parsable prepare.sh)
      array=$(${this.#submit} --parsable --dependency=afterok:$prepare ${options} array.sh)
      for kind in afterok afternotok afterany; do
        sbatch --parsable --dependency=$kind:$array --kill-on-invalid-dep=yes step.sh $kind >> steps
      done
      echo $array`);
    expect(job).toMatch(/^\d+$/);
    return job;
  }

  /** Waits until an index has started, and returns its node. */
  async nodeOf(number: number): Promise<string> {
    const wait = `until ls | grep -qx began${number} && [ -s began${number} ]; do sleep 0.5; done`;
    return (await this.folder.run(`${wait}; tail -1 began${number}`)).join();
  }

  /** Waits for the last steps, and returns what each that ran has merged. */
  merged(): Promise<string[]> {
    return this.folder.run(`
      while squeue --noheader --format=%i | grep -qxFf steps; do sleep 1; done
      for file in $(ls | grep ^after); do echo $file: $(cat $file); rm $file; done`);
  }
}
