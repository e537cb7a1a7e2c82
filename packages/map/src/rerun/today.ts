// A plan compares the dependencies that calls have recorded with their present state. `lookAtToday` builds `Today`,
// the object through which the plan looks up that state for files, folders, variables and software.

import { delimiter, dirname } from "node:path";
import {
  absentFile,
  currentValue,
  type FileSurvey,
  findProgram,
  folderNames,
  ownImage,
  type RevisionRecord,
  statOf,
  type Today,
  variableState,
} from "@acme/changes";
import type { FileRecord } from "@acme/runs";
import { tryLstat } from "@acme/runtime/files";
import { getOrInsert } from "@acme/runtime/values";
import type { MapConfigs } from "../dependencies/configs.js";
import type { MovedPython } from "../dependencies/moved-python.js";
import type { MapSettings } from "../dependencies/settings.js";
import { contextStates, type ProgramState } from "../options/program-state.js";

interface TodaySources {
  readonly survey: FileSurvey;
  readonly record: FileRecord;
  readonly settings: MapSettings;
  readonly configs: MapConfigs;
  readonly program: ProgramState;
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
  const { survey, record, settings, program, storedModules, runParts } = sources;
  const names = new Map<string, readonly string[]>();
  const values = new Map<string, readonly [string | undefined]>();
  const settingOf = (kind: string, name: string) =>
    settings.entries.find((entry) => entry[0] === kind && entry[1] === name)?.[2];
  const readValue: Today["value"] = (kind, name, before) => {
    const moved = kind === "software" ? sources.movedPython.softwareState(name) : undefined;
    if (moved !== undefined) return moved;
    if (kind === "path" && sources.movedPython.isAbovePython(name)) return undefined;
    if (settings.isUnknown && isOfProgram(kind, name)) return undefined;
    if (kind === "variable") return variableState(name, program.variables);
    if (kind === "setting") return settings.ofSomeCalls && (settings.ofSomeCalls[name] ?? "");
    if (kind === "pointer") return settingOf(kind, name) ?? "";
    if (kind === "context") return contextStates(program).get(name) ?? settingOf(kind, name);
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
    withHash: (path, stamp) => record.table.withHash(path, stamp),
    names: (folder, isHidden = false) =>
      getOrInsert(names, `${isHidden} ${folder}`, () => folderNames(folder, isHidden)),
    value(kind, name, before) {
      const key = `${kind} ${name}${kind === "image" ? `\0${before}` : ""}`;
      return getOrInsert(values, key, () => [readValue(kind, name, before)] as const)[0];
    },
  };
}
