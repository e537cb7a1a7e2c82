// Tells workers what to observe of a session's calls, and what they can expect to find.
import { join } from "node:path";
import { readDeclared, type WatchRules } from "@acme/calls";
import { containerVariables, variableState } from "@acme/changes";
import type { WatchedFiles } from "@acme/runs";
import { commandSpec } from "../command/command.js";
import { ignoreExpressions } from "../dependencies/ignore.js";
import { entriesPerCall } from "../dependencies/observation.js";
import { contextStates, type ProgramState } from "../options/program-state.js";
import type { OwnedRun } from "./planning/open-run.js";
import type { MapOnDisk } from "./planning/plan-run.js";

export function watchRules(
  map: MapOnDisk,
  { storedRun, calls, kept }: OwnedRun,
  watched: WatchedFiles,
  program: ProgramState,
): WatchRules {
  const { fn, options, cwd, inputs } = map;
  const { paths, run } = storedRun;
  const { lookedMs, machine, searchPath, shared, staleOutputs = [] } = watched;
  const states = [...Object.keys(program.variables), containerVariables].map(
    (name) => [name, variableState(name, program.variables)] as const,
  );
  const resultPrefixes = [`${paths.name}_`, `.${paths.name}`].map((name) =>
    join(paths.payload, name),
  );
  return {
    ...{ cwd, lookedMs, machine, searchPath, shared, staleOutputs },
    folder: paths.observed,
    overwrites: paths.overwrites,
    ignored: ignoreExpressions(run.ignore),
    results: [
      paths.container,
      ...resultPrefixes,
      ...(paths.payload === paths.folder ? [] : [`${paths.payload}/`]),
    ],
    revision: run.revision ?? 0,
    syncs: run.fsync,
    replaces: calls.filter(({ newest }) => newest).length > kept.size,
    preloads: !watched.isObservingOff,
    entriesPerCall: entriesPerCall(inputs.count),
    sources: new Map(watched.sources),
    variables: new Map([...states, ...contextStates(program)]),
    lostVariables: program.lost,
    searchedScripts: new Set(watched.scripts.map(([path]) => path)),
    command: commandSpec(fn),
    declared: readDeclared(options),
  };
}
