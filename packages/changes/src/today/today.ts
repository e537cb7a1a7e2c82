// A plan compares the dependencies that calls have recorded with their present state. `lookAtToday` builds `Today`,
// the object through which the plan looks up that state for files, folders, variables and software.

import { delimiter, dirname } from "node:path";
import { tryLstat } from "@acme/runtime/files";
import { getOrInsert } from "@acme/runtime/values";
import type { Pointers } from "../compare/pointers.js";
import type { ConfigTexts } from "../edits/config-texts.js";
import type { ValueDependency } from "../model/dependency.js";
import { ownImage, type RevisionRecord, type Today } from "../model/dependency.js";
import type { FileTable } from "../model/file-versions.js";
import { absentFile } from "../model/file-versions.js";
import { currentValue } from "./current-state.js";
import { folderNames, statOf } from "./file-stamp.js";
import type { FileSurvey } from "./file-survey.js";
import type { MovedPython } from "./moved-python.js";
import { findProgram } from "./software.js";
import { variableState } from "./variables.js";

/** The dependencies that all calls of a map have, and that are known before any of them runs. */
export interface MapSettings {
  readonly entries: readonly ValueDependency[];
  /** The PATH that calls get. Undefined if they set their own, so that it says nothing about their programs. */
  readonly searchPath: string | undefined;
  /** The states of a Python program's settings that count only for the calls which report them. */
  readonly ofSomeCalls?: Readonly<Record<string, string>> | undefined;
  readonly pointers: Pointers;
  /** Set if the program that would submit the map is not known, so that only files count. */
  readonly isUnknown?: true;
}

interface TodaySources {
  readonly survey: FileSurvey;
  readonly table: FileTable;
  readonly settings: MapSettings;
  readonly configs: ConfigTexts;
  /** The variables of the submitting program, and the states of its command line and time zone. */
  readonly variables: Readonly<Record<string, string | undefined>>;
  readonly context: ReadonlyMap<string, string>;
  readonly movedPython: MovedPython;
  /** The hashes of the stored modules, if calls run those and not the files. */
  readonly storedModules: ReadonlyMap<string, string> | undefined;
  /** The states of what calls have read of other runs. */
  readonly runParts: ReadonlyMap<string, string>;
}

/**
 * Whether a program name leads to the same file as when a revision was planned: PATH is the same, and neither the
 * file nor the two folders above it have changed since. It does not matter what the revision's calls ran.
 */
export function isProgramAsPlanned(
  name: string,
  { searchPath }: MapSettings,
  { searched }: Pick<RevisionRecord, "searched"> = {},
): boolean {
  const path = searched?.path === searchPath ? findProgram(name, searchPath ?? "") : undefined;
  if (path === undefined || searched === undefined) return false;
  // A link on the way may lead elsewhere by now.
  const isDirect = searched.path.split(delimiter).includes(dirname(path));
  const isUnchanged = (one: string) => (tryLstat(one)?.ctimeMs ?? Infinity) < searched.atMs;
  return isDirect && [path, dirname(path), dirname(dirname(path))].every(isUnchanged);
}

/** Whether only the submitting program knows this state. Software counts where its installation can be seen. */
const isOfProgram = (kind: string, name: string): boolean =>
  /^(?:variable|pointer|context)$/.test(kind) ||
  (kind === "image" && name === ownImage) ||
  (/^(?:software|image)$/.test(kind) &&
    name.startsWith("/") &&
    statOf(dirname(name)) === undefined);

export function lookAtToday(sources: TodaySources): Today {
  const { survey, table, settings, variables, context, storedModules, runParts } = sources;
  const names = new Map<string, readonly string[]>();
  const values = new Map<string, readonly [string | undefined]>();
  const settingOf = (kind: string, name: string) =>
    settings.entries.find((entry) => entry[0] === kind && entry[1] === name)?.[2];
  const readValue: Today["value"] = (kind, name, before) => {
    const moved = kind === "software" ? sources.movedPython.softwareState(name) : undefined;
    if (moved !== undefined) return moved;
    if (kind === "path" && sources.movedPython.isAbovePython(name)) return undefined;
    if (settings.isUnknown && isOfProgram(kind, name)) return undefined;
    if (kind === "variable") return variableState(name, variables);
    if (kind === "setting") return settings.ofSomeCalls && (settings.ofSomeCalls[name] ?? "");
    if (kind === "pointer") return settingOf(kind, name) ?? "";
    if (kind === "context") return context.get(name) ?? settingOf(kind, name);
    // A view has no variables and arguments if the function is another user's.
    if (settings.isUnknown && kind === "entries" && !sources.configs.fileOf(name))
      return sources.configs.stateOf(name) || undefined;
    if (kind === "entries") return sources.configs.stateOf(name);
    if (kind === "streams") return "own";
    if (kind === "result") return runParts.get(name);
    if (kind === "module") return storedModules?.get(name) ?? survey.hashOf(name) ?? "";
    if (kind === "interpreter" || kind === "search" || kind === "config")
      return settingOf(kind, name);
    if (kind === "program") return findProgram(name, settings.searchPath ?? "");
    return currentValue(kind, name, before);
  };
  return {
    file(path) {
      survey.lookAt(path);
      return survey.present.get(path) ?? absentFile;
    },
    withHash: (path, stamp) => table.withHash(path, stamp),
    names: (folder, isHidden = false) =>
      getOrInsert(names, `${isHidden} ${folder}`, () => folderNames(folder, isHidden)),
    value(kind, name, before) {
      const key = `${kind} ${name}${kind === "image" ? `\0${before}` : ""}`;
      return getOrInsert(values, key, () => [readValue(kind, name, before)] as const)[0];
    },
  };
}
