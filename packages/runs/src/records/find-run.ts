// `findRun` finds a run in a folder, which may hold the runs of several functions. The first function has its records
// in `.acme`, and each later one, called a "guest", in a subfolder of it.

import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { statOf } from "@acme/changes";
import { ArgumentError, expectKind } from "@acme/protocol";
import { entriesIn, readTextNow, systemErrorCode } from "@acme/runtime/files";
import type { Frontend } from "@acme/runtime/text";
import { orElse } from "@acme/runtime/values";
import { NoRunError } from "../errors.js";
import { knownRun, readRunFile } from "./run-description.js";
import type { StoredRun } from "./run-file.js";
import { givenFolder, guestFunctionName, mainRecords, runPaths } from "./run-paths.js";

/** A run, given as its folder or as the map that computed it. */
export type RunTarget =
  | string
  | {
      /** The path of the map's container. */
      readonly resultsContainer: string | undefined;
    };

/** The folder of a run. */
export function folderOf(target: RunTarget): string {
  if (typeof target === "string") return target;
  expectKind(["the run", target], "object", '"results", its folder, or the map that wrote it');
  const { resultsContainer } = target;
  if (resultsContainer !== undefined) return dirname(resultsContainer);
  throw new ArgumentError("this map has written no files yet: compute() it, or give a folder");
}

/** Selects a run in a folder that holds runs of several functions. */
export interface WhichRun {
  /** The function's name, as used in file names. */
  readonly name?: string | undefined;
}

/** @throws NoRunError if the folder has no matching run, or has several and no name is given */
export async function findRun(dir: string, { name }: WhichRun = {}): Promise<StoredRun> {
  const folder = givenFolder(dir);
  const runs: StoredRun[] = [];
  for (const guest of listFunctions(folder)) {
    const location = guest === undefined ? { name: "" } : { name: guest, isGuest: true };
    const run = await readRunFile(runPaths(folder, location).run);
    if (run !== undefined) runs.push(await knownRun(run, folder, guest !== undefined));
  }
  const names = runs.map(({ run }) => run.name).join(", ");
  const matchesName = ({ run }: StoredRun) => run.name === name || run.function === name;
  const matches = name === undefined ? runs : runs.filter(matchesName);
  const [match] = matches;
  if (match === undefined) {
    if (!statOf(folder)?.isDirectory()) {
      const isFile = existsSync(folder);
      throw new NoRunError(
        folder,
        isFile
          ? "is a file: give the run folder that it is in, or a script that has a run"
          : "there is no such folder",
      );
    }
    const availableText = names === "" ? "" : ` of ${name}, only of ${names}`;
    throw new NoRunError(
      folder,
      `holds no run${availableText}: give the folder that has .acme in it`,
    );
  }
  if (matches.length === 1) return match;
  // Show both spellings, because the caller may be either a program or the command line.
  const spellings = `${nameText(match.run.name)} or ${nameText(match.run.name, "shell")}`;
  const pythonSpelling = `name=${JSON.stringify(match.run.name)}`;
  throw new NoRunError(
    folder,
    (spell) =>
      `holds runs of ${names}: say which, as in ${spell(spellings, spellings, pythonSpelling)}`,
  );
}

/** Whether the folder holds several runs, so that a name is needed to select one. */
export const holdsSeveral = (folder: string): boolean => listFunctions(folder).length > 1;

/** The names of the runs in a folder, as in their files' names. Empty if it is no run folder, or cannot be read. */
export function runNamesIn(folder: string): string[] {
  const nameOf = (guest: string | undefined): string[] => {
    const text = readTextNow(runPaths(folder, { name: guest ?? "", isGuest: !!guest }).run);
    const { name } = JSON.parse(text ?? "{}");
    return typeof name === "string" ? [name] : [];
  };
  return orElse(() => listFunctions(folder).flatMap(nameOf), []);
}

/** Lists the functions with records in the folder. An undefined entry stands for the folder's first function. */
function listFunctions(folder: string): (string | undefined)[] {
  try {
    const entries = entriesIn(mainRecords(folder));
    const guests = entries.map((entry) =>
      entry.isDirectory() ? guestFunctionName(entry.name) : undefined,
    );
    return [undefined, ...guests.filter((name) => name !== undefined)];
  } catch (error) {
    if (systemErrorCode(error) === "ENOTDIR") return [];
    throw error;
  }
}

/** Formats the option that selects a run by name. */
export function nameText(name: string, frontend?: Frontend): string {
  if (frontend === "python") return `name=${JSON.stringify(name)}`;
  return frontend === "shell" ? `--name ${name}` : `{ name: ${JSON.stringify(name)} }`;
}

/**
 * Rereads a run's records, which may have changed before this process became the owner.
 *
 * @throws NoRunError
 */
export async function reopenRun({ paths }: Pick<StoredRun, "paths">): Promise<StoredRun> {
  const run = await readRunFile(paths.run);
  if (run === undefined) throw new NoRunError(paths.folder, "no longer holds a run");
  return knownRun(run, paths.folder, paths.records !== mainRecords(paths.folder));
}
