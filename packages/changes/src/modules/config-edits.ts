// `configEdits` lists the entries of a Python map's configs that have changed, and that its calls may look up. It goes
// by the code that the calls ran, so the answer also holds if the user accepts other code.
import { resolve } from "node:path";
import type { CodeUse, ConfigTree, Flow, ModuleConfig } from "@acme/protocol";
import type { StoredArgument, StoredVariables } from "../edits/config-texts.js";
import type { EntryEdit } from "../edits/edits.js";
import { changedEntries, wholeUse, withSameChanges } from "../edits/entry-changes.js";
import { configOwners, type FlowFacts, findLookups, type Lookup } from "../edits/lookups.js";
import { displayPath } from "../today/display-path.js";
import type { PythonMap, PythonOutline } from "./python-outlines.js";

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
export function lookupsOf(map: PythonMap, side: ConfigSide, more: MoreFacts): Lookups {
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
  { pickled, defined }: PythonMap,
  { program }: ConfigSide,
): Omit<FlowFacts, "modules" | "uses"> | undefined {
  if (pickled !== undefined) {
    const call = program && pickled.parameters();
    return call && { root: program.root, held: program.held, call };
  }
  if (defined === undefined) return undefined;
  const { module, name } = defined;
  const attribute = (owner: Flow, one: string): Flow => ["attribute", owner, one];
  return { root: name.split(".").reduce(attribute, ["module", module]), held: [] };
}

export function configEdits(map: PythonMap, versions: ConfigVersions, lookups: Lookups) {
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
    // An argument that is no longer shared may still be the same for some calls.
    const argument = now ? {} : { argument: [name, before?.reference ?? ""] as const };
    return [...edits, { reason, of: "data", ifDrawn: true } as const].map((one) => ({
      ...one,
      ...argument,
    }));
  });
}

function moduleEdits(map: PythonMap, versions: ConfigVersions, lookups: Lookups): EntryEdit[] {
  const { before, now, files } = versions;
  const inTexts = [...before.modules].flatMap(([path, outline]) =>
    (outline?.configs ?? []).map((config) => ({ path, ...config })),
  );
  const parsed = new Set(inTexts.map(({ file }) => file));
  const unexplained = [...files].flatMap(([file, isChanged]): EntryEdit[] =>
    isChanged && !parsed.has(file)
      ? [{ reason: `${displayPath(file, map.cwd)} changed`, of: "data" }]
      : [],
  );
  const onlyStored = [before, now]
    .flatMap(({ program }) => program?.stored ?? [])
    .map(([file, name]) => ({ path: resolve(map.cwd, file), name, trees: [] }))
    .filter((one) => !inTexts.some(({ path, name }) => path === one.path && name === one.name));
  const edits = [...inTexts, ...onlyStored].flatMap((config: PlacedConfig) => {
    const { path, name, file } = config;
    const isData = files.get(file ?? "") === true;
    const place = ` in ${displayPath((isData && file) || path, map.cwd)}`;
    const own: Config = { owner: path, name, place, of: isData ? "data" : "code" };
    const written = writtenTrees(config, versions);
    const trees = treesOf(config, { cwd: map.cwd, versions, inTexts });
    const early = lookups?.filter(({ isEarly }) => isEarly);
    return [...editsOf(own, trees, lookups), ...editsOf(own, written, early)];
  });
  return [...unexplained, ...edits];
}

type PlacedConfig = ModuleConfig & { readonly path: string };

interface ModuleFacts {
  readonly cwd: string;
  readonly versions: ConfigVersions;
  readonly inTexts: readonly PlacedConfig[];
}

/** What calls get as a variable of a module, before and now. */
function treesOf(config: PlacedConfig, facts: ModuleFacts): Trees {
  const { cwd, versions } = facts;
  const storedIn = ({ program }: ConfigSide) =>
    program?.stored.find(
      ([file, name]) => resolve(cwd, file) === config.path && name === config.name,
    );
  const [old, current] = [storedIn(versions.before)?.[2], storedIn(versions.now)?.[2]];
  const origin = originOf(config, facts);
  const written = origin ? treesOf(origin, facts) : writtenTrees(config, versions);
  // A resume makes the program's changes again, but to what the files have by then.
  const renewed = current && versions.isResumed ? withSameChanges(written, current) : current;
  return [old ?? written[0], renewed ?? written[1]];
}

/** The config from which a variable is imported, if nothing else binds it. */
function originOf({ path, name, trees }: PlacedConfig, { versions, inTexts }: ModuleFacts) {
  const [flow, ...others] = versions.before.modules.get(path)?.flows.bindings[name] ?? [];
  if (trees.length > 0 || others.length > 0 || flow?.[0] !== "attribute") return undefined;
  const [, module, original] = flow;
  const file = module?.[0] === "module" ? `${module[1]}.py` : "\0";
  const found = inTexts.filter((one) => one.path.endsWith(file) && one.name === original);
  return found.length === 1 && found[0]?.trees.length ? found[0] : undefined;
}

/**
 * What a module's text or its file makes of a config, before and now. A file that was not stored is observed, and a
 * statement that has become another one counts as code.
 */
function writtenTrees(
  { path, name, file, trees: [old, ofNewFile] }: PlacedConfig,
  { now, files }: ConfigVersions,
): Trees {
  if (file === undefined) {
    const configs = now.modules.get(path)?.configs;
    const current = old && configs?.find((one) => one.name === name && one.file === undefined);
    return [old ?? undefined, (current ? current.trees[0] : old) ?? undefined];
  }
  return files.get(file)
    ? [old ?? "before", ofNewFile ?? "now"]
    : [old ?? undefined, old ?? undefined];
}
