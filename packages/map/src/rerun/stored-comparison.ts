// `compareStored` compares a run with the files and modules on disk, for those who only look at it. It rebuilds the
// run's map from its records without loading any of its code, and passes that to `compareRun`, as a plan does.
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import type { CommandSpec } from "@acme/calls";
import { displayPath, readSource, stampOf } from "@acme/changes";
import type { AnyFunction } from "@acme/futures";
import { getPythonInfo, modulesByTarget, sourceFile } from "@acme/futures";
import {
  type CallState,
  FileRecord,
  isOtherUsers,
  type Move,
  moveBetween,
  type RunState,
  readFrames,
  type StoredRun,
  workingFolder,
} from "@acme/runs";
import { orElse } from "@acme/runtime/values";
import { encodeValue, mapTexts, relocate, withoutModules } from "@acme/serialize";
import { createCommandFunction } from "../command/command.js";
import { parsedFiles } from "../dependencies/configs.js";
import { makeInputs } from "../inputs/inputs.js";
import { earlierOptions } from "../options/earlier-options.js";
import { findInterpreterPath } from "../python/interpreter.js";
import { restoreInputs } from "../stored/restore-run.js";
import { identifyScript } from "../stored/script-identity.js";
import {
  type Code,
  decodeData,
  framesToCode,
  isStorableModule,
  readCode,
  restoreFunction,
  serializeCode,
} from "../stored/stored-code.js";
import { type Comparison, compareRun } from "./compare-run.js";
import { checkLimits } from "./view-limits.js";

/**
 * @param calls - the states of the run's calls
 * @returns also whether an edit that matters can be told from one that does not
 * @throws an error that says why the run cannot be compared
 */
export async function compareStored(
  state: RunState,
  calls: readonly CallState[],
): Promise<Comparison & { readonly knowsCode: boolean }> {
  const { storedRun } = state;
  const { run, paths } = storedRun;
  const cwd = workingFolder(run.place, paths.folder);
  const move = moveBetween(run.place?.cwd, cwd);
  const readable = await functionOnDisk(storedRun, cwd, move).catch(() => undefined);
  const { fn, code } = readable ?? (await unknownFunction(storedRun));
  await recallModules(fn, storedRun, cwd);
  const { needs, makes, python } = await earlierOptions(paths);
  // The interpreter outlines edited modules. One that another user has named is their code.
  const isOwn = typeof python === "string" && !isOtherUsers(paths.provenance);
  const own = isOwn ? findInterpreterPath(move?.(python) ?? python) : undefined;
  const interpreter = own ?? findInterpreterPath(true);
  const inputs = await restoreInputs(storedRun, { move, skipsCode: true }).catch(
    () => unknownInputs,
  );
  const frames = !inputs.isLazy
    ? relocate(readFrames(paths.inputs), import.meta.url, move)
    : code.frames;
  const compared = await compareRun({
    map: {
      fn,
      inputs,
      cwd,
      options: { needs, makes, python: interpreter },
      comparison: "view",
      hasOtherPython: own === undefined,
    },
    ...{ code, state, inputs: { frames, facts: run.inputs } },
    calls: calls.filter(({ result }) => result !== undefined),
    redoesAll: false,
    hashOnWorkers: async () => [],
  });
  const lacksPython = getPythonInfo(fn) !== undefined && interpreter === undefined;
  const changedTables = compared.record.inputFiles.flatMap(([path, sha256]) => {
    const shown = displayPath(path, cwd);
    return compared.changedTables.includes(shown) && !hasOnlyGrown(path, sha256) ? shown : [];
  });
  return { ...compared, changedTables, knowsCode: readable !== undefined && !lacksPython };
}

/** New rows at the end of a table of inputs change no earlier call. */
function hasOnlyGrown(path: string, sha256: string): boolean {
  const isSmall = (stampOf(path)?.bytes ?? Infinity) <= checkLimits.tableBytes;
  const text = isSmall ? orElse(() => readFileSync(path, "latin1"), "") : "";
  const prefix = createHash("sha256");
  for (const [part] of text.matchAll(/[^\r\n]+|\r?\n/g))
    if (prefix.update(part, "latin1").copy().digest("hex") === sha256) return true;
  return false;
}

/** Stands for the private function of another user, with its hash. */
async function unknownFunction({ run }: StoredRun) {
  const { sha256 = "", stored = sha256 } = run.code.at(-1) ?? {};
  return { fn: () => {}, code: { hash: stored, frames: (await encodeValue(null)).frames } };
}

/** Like those of a generator. The results are then judged by what their calls were seen to use. */
const unknownInputs = makeInputs({
  count: Number.POSITIVE_INFINITY,
  columns: [{ name: "inputs" }],
  shared: [],
  layout: { ownCount: 1, arguments: [] },
  description: "",
});

/** The run's function as its files would give it now. That of JavaScript is a placeholder beside its `code`. */
async function functionOnDisk(
  storedRun: StoredRun,
  cwd: string,
  move: Move | undefined,
): Promise<{ readonly fn: AnyFunction; readonly code: Code }> {
  const { command, frames } = await readCode(storedRun, move);
  if (command === undefined && (await decodeData(frames))?.target === undefined)
    return { fn: () => {}, code: framesToCode(withHashesOnDisk(frames, cwd)) };
  const fn = command
    ? (createCommandFunction(withScriptOnDisk(command), storedRun.run.function) as AnyFunction)
    : await restoreFunction(storedRun, { move, reload: true, isSubmitted: false });
  return { fn, code: await serializeCode(fn) };
}

/** `withCurrentModules` would not do: it fixes the hash of each module for the life of this process. */
function withHashesOnDisk(frames: Code["frames"], cwd: string): Code["frames"] {
  const hashes = new Map<string, string>();
  for (const [path, sha256] of withoutModules(frames, isStorableModule, cwd).modules) {
    const now = readSource(path)?.sha256 ?? "";
    if (now !== sha256) hashes.set(sha256, now);
  }
  return hashes.size === 0 ? frames : mapTexts(frames, (text) => hashes.get(text) ?? text);
}

function withScriptOnDisk(command: CommandSpec): CommandSpec {
  const { script } = command;
  const bytes = script && orElse(() => readFileSync(script.path ?? "", "latin1"), undefined);
  if (script === undefined || bytes === undefined || bytes === script.bytes) return command;
  const edited = { ...script, bytes };
  return { ...command, script: { ...edited, ...identifyScript(edited, script) } };
}

/**
 * Gives a Python function the modules that it had. A new search would depend on the PYTHONPATH of whoever looks.
 *
 * @throws if only the results have come here
 */
async function recallModules(fn: AnyFunction, storedRun: StoredRun, cwd: string): Promise<void> {
  const { code, place } = storedRun.run;
  const record = await FileRecord.read(storedRun, cwd);
  const { codes, table } = record;
  const all = codes.get(code.at(-1)?.sha256 ?? "")?.modules.map(([path]) => path) ?? [];
  const present = all.filter((path) => existsSync(path));
  if (place !== undefined && !existsSync(place.cwd) && all.length > 0 && present.length === 0)
    throw new Error(`its project is not here, and was in ${place.cwd}`);
  const target = getPythonInfo(fn)?.target;
  if (target === undefined) return;
  const scripts = present.filter((path) => path !== sourceFile(target) && table.latest(path));
  const modules = scripts.map((path) => ({ path, isNeighbour: true }));
  modulesByTarget.set(target, {
    modules,
    parsed: parsedFiles(record, moveBetween(place?.cwd, cwd)),
  });
}
