// The configs of a Python map are in three places besides the texts of its modules: in files that those parse, in the
// program's variables, and in its arguments. `MapConfigs` gives each a text, which the run stores beside the modules,
// and a dependency of the kind `entries`, whose state is the hash of that text.

import { hash } from "node:crypto";
import { join, resolve } from "node:path";
import {
  argumentPrefix,
  type ConfigTexts,
  displayPath,
  outlinePython,
  readSource,
  rerunLimits,
  type Source,
  type StoredArgument,
  type StoredVariables,
  stampOf,
  type ValueDependency,
  variablesName,
} from "@acme/changes";
import { getPickled } from "@acme/futures";
import type { ConfigTree, PickledConfigs } from "@acme/protocol";
import {
  type FileRecord,
  type Move,
  moveBetween,
  type RunPaths,
  type StoredRun,
  storedSource,
} from "@acme/runs";
import { getOrInsert } from "@acme/runtime/values";
import { sharedReferences } from "../inputs/labelled-inputs.js";
import type { MapInFolder } from "../options/compute-options.js";
import type { CodeFiles } from "./code-files.js";
import { runsStoredModules } from "./python-files.js";
import { pythonMapOf } from "./python-map.js";

/** Among the sources of a run, a parsed file has its path with this ending, since it is not a module. */
const parsedMark = "/(parsed)";

export const isParsedFile = (path: string): boolean => path.endsWith(parsedMark);

/** The files that the modules of a run's last plan parse. The record of a copied project also has the original's. */
export function parsedFiles({ watched }: FileRecord, move: Move | undefined): string[] {
  const paths = (watched?.sources ?? []).map(([path]) => path).filter(isParsedFile);
  return [...new Set(paths.map((path) => (move?.(path) ?? path).slice(0, -parsedMark.length)))];
}

const filePrefix = "file ";

export class MapConfigs implements ConfigTexts {
  /** What a plan records for its revision, and stores. */
  readonly entries: readonly ValueDependency[];
  readonly sources: readonly Source[];
  readonly #paths: RunPaths;
  readonly #cwd: string;
  readonly #today = new Map<string, Source | undefined>();

  constructor(map: MapInFolder, { run, paths }: StoredRun, code: CodeFiles, record: FileRecord) {
    this.#paths = paths;
    this.#cwd = map.cwd;
    for (const [name, value] of programTexts(map)) {
      const bytes = Buffer.from(JSON.stringify(value));
      this.#today.set(name, { path: "", bytes, sha256: hash("sha256", bytes) });
    }
    const move = moveBetween(run.place?.cwd, map.cwd);
    const parsed = runsStoredModules(map) ? parsedFiles(record, move) : (code.parsed ?? []);
    // A map that has waited has its files as they were submitted, unless an earlier stage has written them since.
    for (const [marked, sha256] of map.stageOutputs ? (record.watched?.sources ?? []) : []) {
      const path = marked.slice(0, -parsedMark.length);
      if (isParsedFile(marked) && !map.stageOutputs?.has(path))
        this.#today.set(this.#nameOfFile(path), storedSource(paths, marked, sha256));
    }
    // The program of a growing map may import a module again between two calls.
    for (const path of map.inputs.growing ? [] : parsed) this.stateOf(this.#nameOfFile(path));
    const present = [...this.#today].flatMap(([name, one]) => (one ? { name, one } : []));
    this.entries = present.map(({ name, one }) => ["entries", name, one.sha256]);
    this.sources = present.map(({ one }) => one);
  }

  /** It is relative, so that the project may move. */
  #nameOfFile(path: string): string {
    return filePrefix + displayPath(path, this.#cwd);
  }

  fileOf(name: string): string | undefined {
    return name.startsWith(filePrefix)
      ? resolve(this.#cwd, name.slice(filePrefix.length))
      : undefined;
  }

  stateOf(name: string): string {
    const path = this.fileOf(name);
    return (
      getOrInsert(this.#today, name, () => (path ? readParsed(path) : undefined))?.sha256 ?? ""
    );
  }

  textOf(state: string | undefined): Buffer | undefined {
    const own = [...this.#today.values()].find((one) => one?.sha256 === state);
    const source = state ? (own ?? readSource(join(this.#paths.sources, state))) : undefined;
    return source && source.sha256 === state ? Buffer.from(source.bytes) : undefined;
  }

  read<T extends StoredVariables | StoredArgument>(state: string | undefined): T | undefined {
    const text = this.textOf(state);
    return text && (JSON.parse(String(text)) as T);
  }
}

function readParsed(path: string): Source | undefined {
  const isSmall = (stampOf(path)?.bytes ?? Infinity) <= rerunLimits.parsedFileBytes;
  const source = isSmall ? readSource(path) : undefined;
  return source && { ...source, path: path + parsedMark };
}

/** The configs that the program would have now, as far as it takes them from its modules. */
function asOnDisk(map: MapInFolder, configs: PickledConfigs): PickledConfigs {
  const origins = (configs.origins ?? []).flatMap(([isArgument, name, path, variable]) => {
    const source = readSource(resolve(map.cwd, path));
    return source
      ? { isArgument, name, variable, text: [source.path, Buffer.from(source.bytes)] as const }
      : [];
  });
  const { outlines = [] } =
    outlinePython(
      pythonMapOf(map),
      origins.map(({ text }) => text),
      undefined,
    ) ?? {};
  const renewed = (isArgument: boolean, all: PickledConfigs["variables"]) =>
    all.map(([name, tree]) => {
      const at = origins.findIndex((one) => one.isArgument === isArgument && one.name === name);
      const now = outlines[at]?.configs.find((one) => one.name === origins[at]?.variable);
      return [name, now?.trees[0] ? withShapeOf(tree, now.trees[0]) : tree] as const;
    });
  return {
    ...configs,
    variables: renewed(false, configs.variables),
    arguments: renewed(true, configs.arguments),
  };
}

/** An argument that is also a variable says so in its hashes. */
const withShapeOf = (before: ConfigTree, now: ConfigTree): ConfigTree => {
  if (typeof before === "string" || typeof now === "string") return now;
  const isSame = JSON.stringify(before.entries) === JSON.stringify(now.entries);
  return isSame ? before : { ...now, shape: before.shape };
};

function programTexts(map: MapInFolder): [string, StoredVariables | StoredArgument][] {
  const { fn, inputs } = map;
  const pickled = getPickled(fn);
  if (pickled?.configs === undefined || inputs.isLazy) return [];
  const configs = map.comparison === "view" ? asOnDisk(map, pickled.configs) : pickled.configs;
  const { parts, arguments: args, keys: _, origins: __, ...program } = configs;
  const others = Object.entries(pickled.parts).filter(([name]) => !parts.includes(name));
  const references = sharedReferences(inputs);
  return [
    [variablesName, { ...program, rest: hash("sha256", JSON.stringify(others.sort())) }],
    ...args.map(([name, tree]): [string, StoredArgument] => [
      argumentPrefix + name,
      { reference: references[name] ?? "", tree },
    ]),
  ];
}
