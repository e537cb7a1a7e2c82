// `configEdits` lists the entries of a Python map's configs that have changed, and that its calls may look up. It goes
// by the code that the calls ran, so the answer also holds if the user accepts other code.
import { resolve } from "node:path";
import type { CodeUse, ConfigTree, Flow, ModuleConfig } from "@acme/protocol";
import {
  changedEntries,
  configOwners,
  type EntryEdit,
  type FlowFacts,
  findLookups,
  type Lookup,
  wholeUse,
} from "@acme/runs";
import { getPickled, getPythonInfo, sourceFile } from "../../python/python-function.js";
import { referencesAt } from "../inputs/labelled-inputs.js";
import type { MapInFolder } from "../options/compute-options.js";
import { displayPath } from "./call-files.js";
import type { StoredArgument, StoredVariables } from "./configs.js";
import type { PythonOutline } from "./python-outlines.js";

/** One version of all configs. */
export interface ConfigSide {
  readonly modules: ReadonlyMap<string, PythonOutline | null>;
  readonly program: StoredVariables | undefined;
}

export interface ConfigVersions {
  readonly before: ConfigSide;
  readonly now: ConfigSide;
  /** Whether today's function is the stored one. */
  readonly isResumed: boolean;
  /** The stored files, and whether each has changed. The modules have a tree for both versions. */
  readonly files: ReadonlyMap<string, boolean>;
  /** The arguments that have changed. A version is undefined if it is no config, or cannot be read. */
  readonly arguments: readonly ChangedArgument[];
}

export type ChangedArgument = readonly [
  name: string,
  before: StoredArgument | undefined,
  now: StoredArgument | undefined,
];

type Lookups = readonly Lookup[] | undefined;

/** Follows the configs through the code of one side. Undefined if calls may use all of them. */
export function lookupsOf(map: MapInFolder, side: ConfigSide, more: MoreFacts): Lookups {
  const start = startOf(map, side);
  const outlines = [...side.modules].flatMap(([path, one]) => (one ? { path, one } : []));
  if (start === undefined || outlines.length < side.modules.size) return undefined;
  const stored = [side.program, more.otherProgram].flatMap((one) => one?.stored ?? []);
  const modules = outlines.map(({ path, one: { flows, configs } }) => {
    const changed = stored.flatMap(([file, name]) => (resolve(map.cwd, file) === path ? name : []));
    return { path, flows, configs: [...configs.map(({ name }) => name), ...changed] };
  });
  const functions = (side.program?.functions ?? []).map((flows, at) => ({
    path: `/${at}.py`,
    flows,
    configs: [],
  }));
  const uses = [...more.uses, ...functions.map(({ path }): CodeUse => [path, "ran", "*"])];
  return findLookups({ ...start, modules: [...modules, ...functions], uses });
}

interface MoreFacts {
  readonly uses: readonly CodeUse[];
  /** The configs that it has stored in modules are followed too. */
  readonly otherProgram?: StoredVariables | undefined;
}

function startOf(
  { fn, inputs }: MapInFolder,
  { program }: ConfigSide,
): Omit<FlowFacts, "modules" | "uses"> | undefined {
  const pickled = getPickled(fn);
  if (pickled !== undefined) {
    const { positional } = pickled;
    const named = Object.keys(referencesAt(inputs, 0)).filter((one) => !positional.includes(one));
    return program && { root: program.root, held: program.held, call: { positional, named } };
  }
  const target = getPythonInfo(fn)?.target;
  if (target === undefined) return undefined;
  const [module, name] =
    target.type === "module"
      ? [`/${target.module.replaceAll(".", "/")}`, target.name]
      : [sourceFile(target)?.replace(/(?:\/__init__)?\.py$/, ""), target.source.name];
  if (module === undefined) return undefined;
  const attribute = (owner: Flow, one: string): Flow => ["attribute", owner, one];
  return { root: name.split(".").reduce(attribute, ["module", module]), held: [] };
}

export function configEdits(map: MapInFolder, versions: ConfigVersions, lookups: Lookups) {
  return [
    ...variableEdits(versions, lookups),
    ...moduleEdits(map, versions, lookups),
    ...argumentEdits(versions.arguments, lookups),
  ];
}

type Trees = readonly [before: ConfigTree | undefined, now: ConfigTree | undefined];

interface Config {
  readonly owner: string;
  readonly name: string;
  /** Follows the entry in a reason. */
  readonly place?: string;
  readonly of: EntryEdit["of"];
}

function editsOf({ owner, name, place = "", of }: Config, trees: Trees, lookups: Lookups) {
  const own = lookups?.filter((one) => one.owner === owner && one.name === name) ?? [wholeUse];
  return changedEntries(trees, own).map(({ path, event, conditions }): EntryEdit => {
    const happened = trees.includes(undefined) ? "changed" : event;
    return { reason: `${name}${path}${place} ${happened}`, of, conditions };
  });
}

function variableEdits({ before, now }: ConfigVersions, lookups: Lookups): EntryEdit[] {
  const today = new Map(now.program?.variables);
  return (before.program?.variables ?? []).flatMap(([name, tree]) =>
    editsOf({ owner: configOwners.program, name, of: "code" }, [tree, today.get(name)], lookups),
  );
}

export function argumentEdits(changed: readonly ChangedArgument[], lookups: Lookups): EntryEdit[] {
  return changed.flatMap(([name, before, now]) => {
    const config = { owner: configOwners.call, name, of: "data" } as const;
    const edits: EntryEdit[] =
      before === undefined
        ? [{ reason: `${name} changed`, of: "data" }]
        : editsOf(config, [before.tree, now?.tree], lookups);
    const reason = `${name} changed, from which random numbers follow`;
    const argument = [name, before?.reference ?? ""] as const;
    return [...edits, { reason, of: "data", ifDrawn: true } as const].map((one) => ({
      ...one,
      argument,
    }));
  });
}

function moduleEdits(map: MapInFolder, versions: ConfigVersions, lookups: Lookups): EntryEdit[] {
  const { before, now, files, isResumed } = versions;
  const inFiles = [...before.modules].flatMap(([path, outline]) =>
    (outline?.configs ?? []).map((config) => ({ path, config })),
  );
  const parsed = new Set(inFiles.map(({ config }) => config.file));
  const unexplained = [...files].flatMap(([file, isChanged]): EntryEdit[] =>
    isChanged && !parsed.has(file)
      ? [{ reason: `${displayPath(file, map.cwd)} changed`, of: "data" }]
      : [],
  );
  const storedIn = ({ program }: ConfigSide, path: string, name: string) =>
    program?.stored.find((one) => resolve(map.cwd, one[0]) === path && one[1] === name)?.[2];
  const ofFiles = inFiles.flatMap(({ path, config }) => {
    const { name, file } = config;
    const isChanged = files.get(file ?? "");
    const place = ` in ${displayPath(file ?? path, map.cwd)}`;
    const edits = (trees: Trees) =>
      editsOf({ owner: path, name, place, of: isChanged ? "data" : "code" }, trees, lookups);
    const written = writtenTrees(config, now.modules.get(path), isChanged);
    const [old, current] = [storedIn(before, path, name), storedIn(now, path, name)];
    if (old === undefined && current === undefined) return edits(written);
    // The program's changes are made again in a resume, but to what the files have by then.
    return [
      ...edits([old ?? written[0], current ?? written[1]]),
      ...(isResumed ? edits(written) : []),
    ];
  });
  const ofProgram = [before, now]
    .flatMap(({ program }) => program?.stored ?? [])
    .flatMap(([file, name]) => {
      const path = resolve(map.cwd, file);
      if (inFiles.some((one) => one.path === path && one.config.name === name)) return [];
      const config = {
        owner: path,
        name,
        place: ` in ${displayPath(path, map.cwd)}`,
        of: "code",
      } as const;
      return editsOf(config, [storedIn(before, path, name), storedIn(now, path, name)], lookups);
    });
  return [...unexplained, ...ofFiles, ...ofProgram];
}

/**
 * What a module's text or its file makes of a config, before and now. A file that was not stored is observed, and a
 * statement that has become another one counts as code.
 */
function writtenTrees(
  { name, file, trees: [old, ofNewFile] }: ModuleConfig,
  now: PythonOutline | null | undefined,
  isChanged: boolean | undefined,
): Trees {
  if (file === undefined) {
    const current = now?.configs.find((one) => one.name === name && one.file === undefined);
    return [old ?? undefined, (current ?? { trees: [old] }).trees[0] ?? undefined];
  }
  return isChanged ? [old ?? "before", ofNewFile ?? "now"] : [old ?? undefined, old ?? undefined];
}
