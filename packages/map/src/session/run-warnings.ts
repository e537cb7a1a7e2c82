// Collects warnings about the results of a run, and stores them in `run.json` so that later readers see them too.
// `warningsOfPlan` selects the stored warnings that still apply, and `RunFileWriter` stores new ones during a
// session. `damageWarnings` and `fileCountWarnings` are only printed.

import { isDeepStrictEqual } from "node:util";
import { rerunLimits } from "@acme/changes";
import {
  damagedFiles,
  damagedText,
  type Ownership,
  type RunFile,
  type RunWarning,
  type StoredRun,
  writeRunFile,
} from "@acme/runs";
import { manyFilesWarning } from "../report/file-count.js";
import type { OwnedRun } from "./planning/open-run.js";
import type { MapOnDisk } from "./planning/plan-run.js";

/** Returns the warnings that the run will have once its plan is accepted. */
export function warningsOfPlan(map: MapOnDisk, run: OwnedRun): RunWarning[] {
  const { planned, state } = run;
  const storedWarnings = Array.isArray(state.storedRun.run.warnings)
    ? state.storedRun.run.warnings
    : [];
  if (planned === undefined) return storedWarnings;
  const { keptRevisions } = planned.compared.plan;
  const { inputWarnings, inputAmbiguities = [] } = map.options;
  // With lazy inputs the plan does not list the kept results, so keep all warnings.
  const concernsKeptResult = (one: RunWarning) =>
    map.inputs.isLazy || keptRevisions.has(one.revision as number);
  return [
    ...(inputWarnings?.concat(inputAmbiguities).map((text) => ({ of: "inputs", text }) as const) ??
      storedWarnings.filter((one) => one?.of === "inputs")),
    ...storedWarnings.filter((one) => one?.of === "calls" && concernsKeptResult(one)),
  ];
}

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
