// Checks the files of a run against what its journal recorded.
// Changes nothing, and computes nothing.
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { isCompleteFile, isTemporaryName } from "@acme/hdf5";
import { checksum, describeResult, type WrittenResult } from "../calls/result-files.js";
import { taskIdAt } from "../rerun/match-calls.js";
import { endedCalls, findRun, folderOf, type RunTarget, type WhichRun } from "./describe-run.js";
import { callsIn } from "./found-results.js";
import { forEachFile } from "./run-paths.js";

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
  const known = await findRun(folderOf(target), which);
  const { run, paths } = known;
  const { payload, container, name } = paths;
  const { output = "files" } = run;
  const { names, files, written, inside } = await endedCalls(known);
  const { leftOver, others } = names;
  const temporary = "a temporary file left by a process that died";
  const problems: VerifyProblem[] = leftOver
    .filter(isTemporaryName)
    .map((file) => problem("left-over", join(payload, file), temporary));
  for (const file of output === "serialized" ? [] : others) {
    problems.push(
      problem("left-over", join(payload, file), "this file is not a result of the run"),
    );
  }
  await forEachFile(files, async ([index, file]) => {
    const found = await checkFile(payload, file, written.get(index));
    if (found !== undefined) problems.push({ index, ...found });
  });
  const count = run.count ?? callsIn(written, files);
  for (let index = 0; index < count; index++) {
    if (files.has(index) || inside?.has(index)) continue;
    const path = join(payload, `${name}_${taskIdAt(known.calls, index)}.h5`);
    problems.push({ index, ...problem("missing", path, "there is no result") });
  }
  if (output !== "serialized" && !(await isCompleteFile(container))) {
    problems.push(
      problem("structure", container, "the container is missing or truncated: resume the run"),
    );
  }
  problems.sort((a, b) => (a.index ?? -1) - (b.index ?? -1));
  const present = inside?.size ?? files.size;
  return { ok: problems.length === 0, checked: files.size, present, problems };
}

const problem = (kind: VerifyProblem["problem"], path: string, why: string) => ({
  path,
  problem: kind,
  text: `${path}: ${why}`,
});

async function checkFile(
  payload: string,
  file: string,
  known: WrittenResult | undefined,
): Promise<Omit<VerifyProblem, "index"> | undefined> {
  const path = join(payload, file);
  if (known?.file === file) {
    const { size } = await stat(path);
    if (size !== known.bytes) {
      return problem("size", path, `${size} bytes, ${known.bytes} were written: delete and resume`);
    }
    if ((await checksum(path)) !== known.crc32) {
      return problem("checksum", path, "its content has changed since: delete and resume");
    }
    return undefined;
  }
  if ((await describeResult(payload, file)) !== undefined) return undefined;
  return problem("structure", path, "it is truncated or damaged: resume the run");
}
