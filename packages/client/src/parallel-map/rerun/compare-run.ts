// Compares a map with the run in its folder, call by call. The fingerprint of a call is its arguments,
// the code, and the files that it depends on: a result is kept while all three are the same.
// Reads the folder and changes nothing.

import { createHash } from "node:crypto";
import { addTo } from "@acme/runtime/values";
import type { FilePattern } from "../../command/declared-files.js";
import { ArgumentError } from "../../errors.js";
import type { WrittenResult } from "../calls/result-files.js";
import type { MapPlan } from "../compute-options.js";
import type { EncodedInputs, KnownRun } from "../folder/run-description.js";
import { type Code, codeDifferences } from "../folder/stored-code.js";
import { CodeChangedError, InputsChangedError } from "../map-errors.js";
import { shownPath } from "./call-files.js";
import { codeFiles, isScript } from "./code-files.js";
import { compareInputs, type InputsComparison } from "./compare-inputs.js";
import { Dependencies } from "./dependencies.js";
import { FileRecords, type HashFiles } from "./file-records.js";
import { taskIdAt } from "./match-calls.js";
import { firstOf, type RunPlan, reasonTexts, updateText } from "./plan-text.js";
import { isSameProject, moveBetween, placeOf } from "./project-move.js";

/** A map, packed, and what its folder holds. */
export interface RunAndMap {
  readonly map: MapPlan & { readonly cwd: string };
  readonly code: Code;
  readonly inputs: EncodedInputs;
  readonly known: KnownRun;
  /** The results that are there, by the numbers of their calls; also of removed calls. */
  readonly done: ReadonlyMap<number, WrittenResult>;
  /** If the process that last worked on the run has died: when it had its last result. */
  readonly crashedAfterMs: number | undefined;
  readonly hashElsewhere: HashFiles;
}

export interface Comparison {
  readonly plan: RunPlan;
  readonly calls: InputsComparison;
  /** The `code_hash` of results that are computed now. */
  readonly version: string;
  readonly files: FileRecords;
  /** By position: what calls are declared to make. */
  readonly products: ReadonlyMap<number, readonly FilePattern[]>;
  /** Numbers of the calls that will be made with another fingerprint than before, finished or not. */
  readonly stale: readonly number[];
  readonly notes: readonly string[];
  /** Why the run cannot go on unless it is updated. */
  readonly refusal: Error | undefined;
}

/** @throws DeclaredFileError, ArgumentError, InputsChangedError where no update could help */
export async function compareRun(given: RunAndMap): Promise<Comparison> {
  const { map, known, done } = given;
  const move = moveBetween(known.run.place?.cwd, map.cwd);
  const calls = await compareInputs(map, given.inputs, { known, move });
  const files = await FileRecords.read(known.paths.files, map.cwd);
  const ofCode = codeFiles(map.fn, given.code.frames, map.cwd);
  for (const path of ofCode)
    files.look(path, isScript(path) ? "script" : "named", map.inputs.count);
  const dependencies = new Dependencies(map, files, ofCode);
  await dependencies.look(known, calls);
  await files.hashDoubtful(given.hashElsewhere);
  if (given.crashedAfterMs !== undefined) files.forgetWrittenUntil(given.crashedAfterMs);

  const isMoved = isSameProject(known.run.place, placeOf(map.cwd, known.paths.folder));
  const edited = ofCode.filter((path) => files.hasChanged(path));
  const changes = [
    ...(await codeDifferences(given.code, known, isMoved ? move : undefined)),
    ...edited.map((path) => `${shownPath(path, map.cwd)} changed`),
  ];
  const last = known.run.code.at(-1)?.sha256;
  const version = changes.length === 0 && last ? last : versionOf(given, ofCode, files);
  const code = { version, changes: version === last ? [] : changes };
  const judged = judgeCalls(given, { calls, dependencies, code });

  const gone = done.size === 0 ? [] : files.vanished.map((path) => shownPath(path, map.cwd));
  const notes =
    gone.length === 0
      ? []
      : [`input files deleted since their results were computed: ${firstOf(gone, ", ")}`];
  const { products } = dependencies;
  const refusal = refusalOf(given, { calls, changes: code.changes, byFiles: judged.byFiles });
  return {
    plan: judged.plan,
    stale: judged.stale,
    calls,
    version,
    files,
    products,
    notes,
    refusal,
  };
}

/** The hash of the function alone, as long as no other file belongs to the code. */
function versionOf({ code, map }: RunAndMap, paths: readonly string[], files: FileRecords): string {
  if (paths.length === 0) return code.hash;
  const parts = paths.map((path) => `${shownPath(path, map.cwd)} ${files.versionOf(path)}`).sort();
  return createHash("sha256")
    .update([code.hash, ...parts].join("\n"))
    .digest("hex");
}

interface Findings {
  readonly calls: InputsComparison;
  readonly dependencies: Dependencies;
  readonly code: { readonly version: string; readonly changes: readonly string[] };
}

function judgeCalls({ map, code: packed, done }: RunAndMap, findings: Findings) {
  const { calls, dependencies, code } = findings;
  const { update, plan: isPlan, acceptNewCode, redo = [] } = map.options.resume ?? {};
  const count = map.inputs.isLazy ? 0 : map.inputs.count;
  const chosen = new Set(redo);
  const [outdated, byFiles] = [new Map<string, number[]>(), new Map<string, number[]>()];
  const stale: number[] = [];
  const plan = { kept: 0, added: calls.added.size, unfinished: 0, removed: calls.dropped.length };
  const replacesCode = (update || isPlan) && !acceptNewCode;
  const newCode = code.changes.length === 0 ? undefined : firstOf(code.changes, "; ");
  const codeReason = ({ codeHash = code.version }: WrittenResult) => {
    const isCurrent = codeHash === code.version || (!newCode && codeHash === packed.formerHash);
    return isCurrent ? undefined : (newCode ?? "made by an earlier version of the code");
  };
  for (let at = 0; at < count; at++) {
    const id = taskIdAt(calls, at);
    const result = done.get(id);
    const ofFile =
      dependencies.changedFile(at, calls.returned.get(id)) ??
      (result && dependencies.missingProduct(at));
    const ofCode = replacesCode ? (result ? codeReason(result) : newCode) : undefined;
    const reason = ofFile ?? ofCode ?? (chosen.has(id) ? "asked for" : undefined);
    chosen.delete(id);
    if (reason !== undefined && !calls.added.has(id)) stale.push(id);
    if (result && ofFile !== undefined) addTo(byFiles, ofFile, id);
    if (result && reason !== undefined) addTo(outdated, reason, id);
    else if (result) plan.kept += 1;
    else if (!calls.added.has(id)) plan.unfinished += 1;
    if (!result || reason !== undefined) dependencies.markPending(at);
  }
  if (chosen.size > 0) {
    throw new ArgumentError(`there is no call ${firstOf([...chosen], ", ")} to compute again`);
  }
  return { plan: { ...plan, outdated }, byFiles, stale };
}

interface Differences {
  readonly calls: InputsComparison;
  readonly changes: readonly string[];
  readonly byFiles: RunPlan["outdated"];
}

/** Another version of the code is harmless while there is no result, unless the run was submitted with one. */
function refusalOf({ map, known, done }: RunAndMap, found: Differences): Error | undefined {
  const { resume, advice } = map.options;
  const { records } = known.paths;
  const changes =
    (done.size === 0 && !map.coordinator) || resume?.acceptNewCode ? [] : found.changes;
  const others = [...found.calls.differences, ...reasonTexts(found.byFiles)];
  if (others.length > 0) {
    const what = firstOf([...changes, ...others], "; ");
    return new InputsChangedError(
      records,
      what,
      found.calls.firstChanged,
      updateText(advice, false),
    );
  }
  if (changes.length === 0) return undefined;
  const version = { name: known.run.name, done: done.size, changes };
  return new CodeChangedError(records, version, updateText(advice, true));
}
