// Checks the files of a run against its journal, without modifying them.

import { join } from "node:path";
import { statOf } from "@acme/changes";
import { isCompleteFile } from "@acme/hdf5";
import { payloadFile } from "../files/result-names.js";
import { findRun, folderOf, type RunTarget, type WhichRun } from "../records/find-run.js";
import { isInContainer } from "../records/run-description.js";
import { type BrokenFile, RunState } from "../state/run-state.js";

/** A problem found by {@link verify}. */
export interface VerifyProblem {
  /** Index of the affected call, if any. */
  readonly index?: number;
  /** Path of the file. */
  readonly path: string;
  /** Kind of problem. */
  readonly problem: "missing" | "size" | "checksum" | "structure" | "left-over";
  /** Human-readable description of the problem. */
  readonly text: string;
}

/** The result of {@link verify}. */
export interface VerifyReport {
  /** Whether no problems were found. */
  readonly ok: boolean;
  /** Number of results checked. */
  readonly checked: number;
  /** Number of calls that have a result; the others are listed as `missing` problems. */
  readonly present: number;
  /** The problems found. */
  readonly problems: readonly VerifyProblem[];
}

/**
 * Checks the integrity of a run without modifying it: the size and checksums of each result file, the container, and
 * leftover files.
 *
 * @param target - the run folder, or the map
 * @throws NoRunError if there is no run
 * @example
 * ```ts
 * const { ok, problems } = await verify("results");
 * for (const { text } of problems) console.error(text);
 * ```
 */
export async function verify(target: RunTarget, which: WhichRun = {}): Promise<VerifyReport> {
  const storedRun = await findRun(folderOf(target), which);
  const { run, paths } = storedRun;
  const { payload, container, name } = paths;
  const { output = "files" } = run;
  const state = await RunState.load(storedRun);
  const calls = await state.calls({ checksSinceMs: -1 });
  const { temporaries, others } = state.payload;
  const temporaryFileText = "a temporary file left by a process that died";
  const problems: VerifyProblem[] = temporaries.map((file) =>
    makeProblem("left-over", join(payload, file), temporaryFileText),
  );
  for (const file of output === "serialized" ? [] : others) {
    problems.push(
      makeProblem("left-over", join(payload, file), "this file is not a result of the run"),
    );
  }
  for (const [index, { id, result, broken }] of calls.entries()) {
    const isLost = result?.place === "container" && !isInContainer(run);
    const path = output === "packed" ? payload : join(payload, payloadFile(name, id));
    if (broken !== undefined) problems.push({ index, ...brokenFileProblem(broken) });
    else if (!result)
      problems.push({
        index,
        ...makeProblem(
          "missing",
          path,
          output === "packed" ? `call ${id} has no result` : "there is no result",
        ),
      });
    else if (isLost) problems.push({ index, ...makeProblem("missing", path, restorableText) });
  }
  if (output !== "serialized" && !(await isCompleteFile(container))) {
    problems.push(
      makeProblem("structure", container, "the container is missing or truncated: resume the run"),
    );
  }
  problems.sort((a, b) => (a.index ?? -1) - (b.index ?? -1));
  const checkedCalls = calls.filter(
    ({ result, broken }) => broken || (result && result.place !== "container"),
  );
  const present = calls.filter(({ result, broken }) => result || broken).length;
  return { ok: problems.length === 0, checked: checkedCalls.length, present, problems };
}

const restorableText = "only the container has this result: resuming the run writes the file again";

const makeProblem = (kind: VerifyProblem["problem"], path: string, reason: string) => ({
  path,
  problem: kind,
  text: `${path}: ${reason}`,
});

function brokenFileProblem({ path, problem: kind, bytes, packed }: BrokenFile): VerifyProblem {
  if (packed)
    return makeProblem(
      kind,
      path,
      `its record ${packed} is damaged: keep the pack, and resume the run`,
    );
  const reason = {
    size: `${statOf(path)?.size} bytes, ${bytes} were written`,
    checksum: "its content has changed since it was written",
    structure: "it is truncated or damaged",
  };
  return makeProblem(kind, path, `${reason[kind]}: delete it, and resume the run`);
}
