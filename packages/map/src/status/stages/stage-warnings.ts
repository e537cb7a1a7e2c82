// A map that uses the files or results of an outdated run goes on, as a loop would, and says so. It can do that
// before its calls if the run has recorded what they use, and otherwise after them.
import type { StoredRun } from "@acme/runs";
import type { RunFiles } from "../../rerun/run-files.js";
import { ChangeCheck } from "./change-check.js";

export class StageWarnings {
  readonly #check = new ChangeCheck();
  #examined: RunFiles | undefined;
  #hasWarned = false;

  /** Returns the warnings for what is known now, unless there have been some. */
  async next(storedRun: StoredRun, files: RunFiles | undefined): Promise<string[]> {
    if (files === undefined || files === this.#examined || this.#hasWarned) return [];
    this.#examined = files;
    // A problem with another run must not stop this one.
    const texts = await this.#check.warningsFor(storedRun, files).catch(() => []);
    this.#hasWarned = texts.length > 0;
    return texts;
  }
}
