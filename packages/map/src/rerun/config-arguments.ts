// Calls are matched by their arguments. A config that all calls get may have changed only in entries that a call does
// not look up, and that call is then still the same. `earlierArguments` finds these calls, and `argumentsByCall` tells
// which keys the arguments of a call stand for.

import {
  argumentEdits,
  argumentPrefix,
  type CallArguments,
  type CallList,
  type ChangedArgument,
  computedUnder,
  concerns,
  lookupsOf,
  outlinePython,
  readSource,
  type StoredArgument,
  type StoredVariables,
  taskIdAt,
  variablesName,
} from "@acme/changes";
import { getPickled, getPythonInfo } from "@acme/futures";
import type { ConfigKey } from "@acme/protocol";
import type { CallState, FileRecord, RunState, StoredRun } from "@acme/runs";
import { getOrInsert, isPlainObject, isWholeFloat } from "@acme/runtime/values";
import type { CodeFiles } from "../dependencies/code-files.js";
import type { MapConfigs } from "../dependencies/configs.js";
import { pythonMapOf } from "../dependencies/python-map.js";
import { callArguments } from "../inputs/inputs.js";
import { labelsAt, referencesAt } from "../inputs/labelled-inputs.js";
import { range } from "../inputs/ranges.js";
import type { MapInFolder } from "../options/compute-options.js";
import type { PickledPair } from "../stored/pickled-changes.js";
import { restoreInputs } from "../stored/restore-run.js";

const unknownArguments: CallArguments = { keysOf: () => undefined, referenceOf: () => undefined };

/** Returns today's arguments of each call, by its number. */
export function argumentsByCall(map: MapInFolder, calls: CallList): (id: number) => CallArguments {
  const { count, isLazy } = map.inputs;
  if (isLazy || getPythonInfo(map.fn) === undefined) return () => unknownArguments;
  let positions: ReadonlyMap<number, number> | undefined;
  return (id) => {
    positions ??= new Map(Array.from(range(count), (at) => [taskIdAt(calls, at), at]));
    const at = positions.get(id);
    return at === undefined ? unknownArguments : argumentsAt(map, at);
  };
}

/** A session frees its copies of objects as it sends them, so its check of the kept results needs the stored ones. */
export async function withStoredInputs(
  map: MapInFolder,
  storedRun: StoredRun,
): Promise<MapInFolder> {
  const { fn, inputs } = map;
  if (getPythonInfo(fn) === undefined || !inputs.columns.some(({ isOwn }) => isOwn)) return map;
  const stored = await restoreInputs(storedRun, { skipsCode: true }).catch(() => inputs);
  return { ...map, inputs: stored };
}

function argumentsAt({ fn, inputs }: MapInFolder, at: number): CallArguments {
  const pickled = getPickled(fn);
  const valuesOf = (parameter: string): readonly unknown[] => {
    if (pickled)
      return [
        pickled.configs?.keys.includes(parameter) ? labelsAt(inputs, at).get(parameter) : undefined,
      ];
    // Only Python knows which parameter gets which input, or which field of one. Lists and dicts are no keys.
    const all = [...callArguments(inputs, at), getPythonInfo(fn)?.keywords];
    const values = all.flatMap((one) => (isPlainObject(one) ? Object.values(one) : [one]));
    return values.filter((one) => !isPlainObject(one) && !Array.isArray(one));
  };
  const keys = new Map<string, readonly (ConfigKey | undefined)[]>();
  return {
    keysOf(parameter) {
      const own = getOrInsert(keys, parameter, () => valuesOf(parameter).map(asKey));
      return own.every((one) => one !== undefined) ? own : undefined;
    },
    referenceOf: (parameter) => pickled && referencesAt(inputs, at)[parameter],
  };
}

function asKey(value: unknown): ConfigKey | undefined {
  if (value === null || typeof value === "string") return value;
  const isNumber = /^(?:number|boolean|bigint)$/.test(typeof value) || isWholeFloat(value);
  return isNumber ? Number(value) : undefined;
}

/** The shared arguments that have changed, and the calls that this does not concern. */
export interface EarlierArguments {
  readonly names: readonly string[];
  isSameCall(at: number): boolean;
}

interface ArgumentSources {
  readonly map: MapInFolder;
  readonly pickled: PickledPair | undefined;
  readonly configs: MapConfigs;
  readonly code: CodeFiles;
  readonly record: FileRecord;
  readonly state: RunState;
  readonly calls: readonly CallState[];
}

/**
 * This goes by today's code alone. Whether the result of such a call is kept is decided as for any other, by what its
 * own revision has recorded.
 */
export function earlierArguments(sources: ArgumentSources): EarlierArguments | undefined {
  const { map, pickled, configs, code } = sources;
  const before = new Map(pickled?.before.configs?.arguments);
  const changed = (pickled?.now.configs?.arguments ?? []).flatMap(
    ([name, tree]): ChangedArgument[] => {
      const old = before.get(name);
      if (old === undefined || JSON.stringify(old) === JSON.stringify(tree)) return [];
      const now = configs.read<StoredArgument>(configs.stateOf(argumentPrefix + name));
      return isRecorded(name, sources) ? [[name, { reference: "", tree: old }, now]] : [];
    },
  );
  if (changed.length === 0) return undefined;
  const texts = code.modules.flatMap((path) => readSource(path) ?? []);
  const python = pythonMapOf(map);
  const found = outlinePython(
    python,
    texts.map(({ path, bytes }) => [path, Buffer.from(bytes)]),
    [],
  );
  const modules = new Map(texts.map(({ path }, at) => [path, found?.outlines[at] ?? null]));
  const program = configs.read<StoredVariables>(configs.stateOf(variablesName));
  const lookups = python && lookupsOf(python, { modules, program }, { uses: [] });
  const edits = argumentEdits(changed, lookups).filter(({ ifDrawn }) => !ifDrawn);
  return {
    names: changed.map(([name]) => name),
    isSameCall(at) {
      const call = argumentsAt(map, at);
      return !edits.some((one) => concerns(one, call));
    },
  };
}

/** Whether every stored version of the run's present calls says which entries this argument had. */
function isRecorded(name: string, { record, state, calls }: ArgumentSources): boolean {
  const versions = calls.flatMap(({ id, at, newest }) =>
    at === undefined ? [] : [newest ?? [], state.replaced.byCall.get(id) ?? []].flat(),
  );
  return [...new Set(versions.map(computedUnder))].every((revision) =>
    record.revisions.get(revision)?.settings.some((one) => one[1] === argumentPrefix + name),
  );
}
