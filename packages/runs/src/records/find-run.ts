// Finds the run in a folder, which may hold those of several functions.
// Changes nothing, and reads no results.

import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { ArgumentError, expectKind } from "@acme/protocol";
import { entriesIn, systemCodeOf } from "@acme/runtime/files";
import type { Reader } from "@acme/runtime/text";
import { NoRunError } from "../errors.js";
import { statOf } from "../files/file-stamp.js";
import { knownRun, readRunFile } from "./run-description.js";
import type { StoredRun } from "./run-file.js";
import { givenFolder, guestIn, mainRecords, runPaths } from "./run-paths.js";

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

/** @throws NoRunError if there is none, or several and no name */
export async function findRun(dir: string, { name }: WhichRun = {}): Promise<StoredRun> {
  const folder = givenFolder(dir);
  const runs: StoredRun[] = [];
  for (const guest of guestsOf(folder)) {
    const place = guest === undefined ? { name: "" } : { name: guest, isGuest: true };
    const run = await readRunFile(runPaths(folder, place).run);
    if (run !== undefined) runs.push(await knownRun(run, folder, guest !== undefined));
  }
  const names = runs.map(({ run }) => run.name).join(", ");
  const isWanted = ({ run }: StoredRun) => run.name === name || run.function === name;
  const wanted = name === undefined ? runs : runs.filter(isWanted);
  const [found] = wanted;
  if (found === undefined) {
    if (!statOf(folder)?.isDirectory()) {
      const isFile = existsSync(folder);
      throw new NoRunError(
        folder,
        isFile ? "is a file: give the run folder that it is in" : "there is no such folder",
      );
    }
    const there = names === "" ? "" : ` of ${name}, only of ${names}`;
    throw new NoRunError(folder, `holds no run${there}: give the folder that has .acme in it`);
  }
  if (wanted.length === 1) return found;
  // Programs and the command both ask, and neither says which of them it is.
  const ways = `${nameText(found.run.name)} or ${nameText(found.run.name, "shell")}`;
  const inPython = `name=${JSON.stringify(found.run.name)}`;
  throw new NoRunError(
    folder,
    (spell) => `holds runs of ${names}: say which, as in ${spell(ways, ways, inPython)}`,
  );
}

/** Whether a run in this folder has to be named. */
export const holdsSeveral = (folder: string): boolean => guestsOf(folder).length > 1;

/** The functions that have records there; undefined: the one that was first. */
function guestsOf(folder: string): (string | undefined)[] {
  try {
    const entries = entriesIn(mainRecords(folder));
    const guests = entries.map((entry) => (entry.isDirectory() ? guestIn(entry.name) : undefined));
    return [undefined, ...guests.filter((name) => name !== undefined)];
  } catch (error) {
    if (systemCodeOf(error) === "ENOTDIR") return [];
    throw error;
  }
}

/** Which of the runs in a folder is meant. */
export function nameText(name: string, reader?: Reader): string {
  if (reader === "python") return `name=${JSON.stringify(name)}`;
  return reader === "shell" ? `--name ${name}` : `{ name: ${JSON.stringify(name)} }`;
}

/** The same run as its records are now, for whoever has just become its owner. @throws NoRunError */
export async function reopenRun({ paths }: StoredRun): Promise<StoredRun> {
  const run = await readRunFile(paths.run);
  if (run === undefined) throw new NoRunError(paths.folder, "no longer holds a run");
  return knownRun(run, paths.folder, paths.records !== mainRecords(paths.folder));
}
