// Collects warnings about the results of a run, and stores them in `run.json` so that later readers see
// them too.

import { dirname } from "node:path";
import { isDeepStrictEqual } from "node:util";
import {
  damagedFiles,
  damagedText,
  type Ownership,
  type RunFile,
  type RunWarning,
  rerunLimits,
  type StoredRun,
  writeRunFile,
} from "@acme/runs";
import { isSameFile } from "@acme/runtime/files";
import { spellingFor } from "@acme/runtime/text";
import { earlierOptions } from "../options/earlier-options.js";
import { manyFilesWarning } from "../report/file-count.js";
import type { OwnedRun } from "./open-run.js";
import type { MapOnDisk } from "./plan-run.js";

/** Returns the warnings that the run will have once its plan is accepted. */
export async function warningsOfPlan(map: MapOnDisk, run: OwnedRun): Promise<RunWarning[]> {
  const { storedRun, planned, state } = run;
  const storedWarnings = Array.isArray(state.storedRun.run.warnings)
    ? state.storedRun.run.warnings
    : [];
  if (planned === undefined) return storedWarnings;
  const { warnings, keptRevisions } = planned.compared.plan;
  const { inputWarnings } = map.options;
  const revision = storedRun.run.revision ?? 0;
  // With lazy inputs the plan does not list the kept results, so keep all warnings.
  const concernsKeptResult = (one: RunWarning) =>
    map.inputs.isLazy || keptRevisions.has(one.revision as number);
  const planWarnings: RunWarning[] = [
    ...(inputWarnings?.map((text) => ({ of: "inputs", text }) as const) ??
      storedWarnings.filter((one) => one?.of === "inputs")),
    ...storedWarnings.filter((one) => one?.of === "calls" && concernsKeptResult(one)),
    ...warnings.map((text) => ({ of: "files", text }) as const),
  ];
  const interpreterWarning = await changedInterpreterWarning(map, run);
  if (interpreterWarning === undefined) return planWarnings;
  // Attach the warning to the oldest kept revision, so that it lasts as long as those results.
  return withWarning(planWarnings, {
    of: "calls",
    text: interpreterWarning,
    revision: Math.min(revision, ...keptRevisions),
  });
}

async function changedInterpreterWarning(
  map: MapOnDisk,
  run: OwnedRun,
): Promise<string | undefined> {
  const { python: later, advice } = map.options;
  const isMixed = run.kept.size > 0 && run.kept.size < map.inputs.count;
  if (typeof later !== "string" || !isMixed) return undefined;
  const { python: earlier } = await earlierOptions(run.storedRun.paths);
  if (typeof earlier !== "string" || isSameInterpreter(earlier, later)) return undefined;
  const option = spellingFor(advice)("python");
  const mixture = `earlier results were computed by the interpreter ${earlier}, and later ones by ${later}`;
  return `${mixture}; ${option} chooses one`;
}

/**
 * Whether two paths name one interpreter, like `python` and `python3`. The folders must match, since
 * different virtual environments link to the same binary.
 */
const isSameInterpreter = (a: string, b: string): boolean =>
  dirname(a) === dirname(b) && (a === b || isSameFile(a, b));

/** Appends a warning, unless it is a duplicate or the list is full. */
function withWarning(warnings: RunWarning[], warning: RunWarning): RunWarning[] {
  const isKnown = warnings.some(({ text }) => text === warning.text);
  return isKnown || warnings.length >= rerunLimits.warnings ? warnings : [...warnings, warning];
}

/** Returns messages about the damaged result files found when the run was opened, and how they are replaced. */
export function damageWarnings({ calls }: OwnedRun): string[] {
  const note = (isKept: boolean, consequence: string) => {
    const damaged = damagedFiles(calls.filter(({ newest }) => (newest !== undefined) === isKept));
    return damaged.length === 0 ? [] : [`${damagedText(damaged)}: ${consequence}`];
  };
  return [...note(false, "computed again"), ...note(true, "restored from the container")];
}

/** Returns a warning if the remaining calls may exhaust a file quota. */
export function fileCountWarnings(
  { inputs, rules, options }: MapOnDisk,
  { calls }: OwnedRun,
): string[] {
  const resultFileCount = calls.filter(({ newest }) => newest?.place === "payload").length;
  const text = manyFilesWarning(inputs.count - resultFileCount, rules.kind, options.advice);
  return text === undefined ? [] : [text];
}

/** Rewrites `run.json` during a session, as warnings are added. */
export class RunFileWriter {
  #run: RunFile;
  #warnings: RunWarning[];
  readonly #path: string;
  readonly #owner: Ownership;
  #pendingWrite: Promise<unknown> = Promise.resolve();

  constructor({ run, paths }: StoredRun, warnings: RunWarning[], owner: Ownership) {
    this.#owner = owner;
    this.#run = run;
    this.#warnings = warnings;
    this.#path = paths.run;
  }

  get warnings(): readonly RunWarning[] {
    return this.#warnings;
  }

  get run(): RunFile {
    return { ...this.#run, warnings: this.#warnings.length === 0 ? undefined : this.#warnings };
  }

  warn(text: string): void {
    const revision = this.#run.revision ?? 0;
    this.#setWarnings(withWarning(this.#warnings, { of: "calls", text, revision }));
  }

  /** Replaces all warnings of one kind. */
  replaceWarnings(kind: "files" | "session", texts: readonly string[]): void {
    if (texts.length === 0 && !this.#warnings.some(({ of }) => of === kind)) return;
    const others = this.#warnings.filter(({ of }) => of !== kind);
    this.#setWarnings([...others, ...texts.map((text) => ({ of: kind, text }))]);
  }

  #setWarnings(warnings: RunWarning[]): void {
    if (isDeepStrictEqual(warnings, this.#warnings)) return;
    this.#warnings = warnings;
    // Ignore write errors: warnings are also printed, and a full disk is reported when a result cannot be
    // written.
    this.#write().catch(() => undefined);
  }

  /** @throws errors of the file system */
  async markTidied(): Promise<void> {
    if (this.#run.tidied) return;
    this.#run = { ...this.#run, tidied: true };
    await this.#write();
  }

  #write(): Promise<unknown> {
    const options = { replace: true, guard: this.#owner.refuseUnlessHeld };
    const write = () =>
      this.#owner.check() === "held" && writeRunFile(this.#path, this.run, options);
    const writing = this.#pendingWrite.then(write);
    this.#pendingWrite = writing.catch(() => undefined);
    return writing;
  }

  async written(): Promise<void> {
    await this.#pendingWrite;
  }
}
