// `changedEntries` compares two versions of a config in the entries that calls look up. An entry that an argument
// picks concerns only the calls that have this key as their argument.
import type { ConfigKey, ConfigNode, ConfigTree } from "@acme/protocol";
import type { Lookup, Step } from "./lookups.js";

/** The arguments that a call must have, to be concerned by a change. */
export type KeyConditions = readonly (readonly [argument: string, key: ConfigKey])[];

export interface ChangedEntry {
  /** The lookups that lead to it, as in `['filter']['low']`. */
  readonly path: string;
  readonly event: "changed" | "is new" | "was removed";
  readonly conditions: KeyConditions;
}

/** Undefined is an entry that does not exist. */
type Versions = readonly [before: ConfigTree | undefined, now: ConfigTree | undefined];

/** What stands for all lookups of code that may use anything. */
export const wholeUse = { steps: [], depth: "whole" } as const;

export function changedEntries(
  versions: Versions,
  lookups: readonly Pick<Lookup, "steps" | "depth">[],
): ChangedEntry[] {
  const start = { path: "", conditions: [] };
  const changes = lookups.flatMap(({ steps, depth }) => compare(versions, steps, depth, start));
  return [...new Map(changes.map((one) => [JSON.stringify(one), one])).values()];
}

type Position = Omit<ChangedEntry, "event">;

const hashOf = (tree: ConfigTree | undefined) => (typeof tree === "object" ? tree.whole : tree);

const isSame = ([before, now]: Versions): boolean => hashOf(before) === hashOf(now);

function compare(
  versions: Versions,
  [step, ...rest]: readonly Step[],
  depth: Lookup["depth"],
  position: Position,
): ChangedEntry[] {
  if (isSame(versions)) return [];
  if (step === undefined && depth === "presence" && !versions.includes(undefined)) return [];
  const nodes = alikeNodes(versions);
  if (nodes === undefined || (step === undefined && depth === "whole"))
    return [firstChange(versions, position)];
  if (step === undefined) return [];
  const entries = entriesOf(nodes);
  const inside = (key: ConfigKey, conditions = position.conditions) =>
    compare(entries.get(key) ?? [undefined, undefined], rest, depth, {
      path: position.path + stepText(nodes[0], key),
      conditions,
    });
  // Any attribute that is not a field may be a method.
  const isField = "attribute" in step && entries.get(step.attribute)?.includes(undefined) === false;
  if (nodes[0].isRecord ? !isField : "attribute" in step) return [firstChange(versions, position)];
  if (!("argument" in step)) return inside("key" in step ? step.key : step.attribute);
  return [...entries.keys()].flatMap((key) =>
    inside(key, [...position.conditions, [step.argument, key]]),
  );
}

function alikeNodes([before, now]: Versions): readonly [ConfigNode, ConfigNode] | undefined {
  if (typeof before !== "object" || typeof now !== "object") return undefined;
  return before.isRecord === now.isRecord && before.shape === now.shape ? [before, now] : undefined;
}

function entriesOf([before, now]: readonly [ConfigNode, ConfigNode]): Map<ConfigKey, Versions> {
  const entries = new Map<ConfigKey, Versions>();
  for (const [key, tree] of before.entries) entries.set(key, [tree, undefined]);
  for (const [key, tree] of now.entries) entries.set(key, [entries.get(key)?.[0], tree]);
  return entries;
}

const stepText = ({ isRecord }: ConfigNode, key: ConfigKey): string =>
  isRecord ? `.${key}` : `[${typeof key === "string" ? `'${key}'` : (key ?? "None")}]`;

/** Names the innermost entry that differs, within one that is used whole. */
function firstChange(versions: Versions, position: Position): ChangedEntry {
  const nodes = alikeNodes(versions);
  const [key, inner] = (nodes && [...entriesOf(nodes)].find(([, one]) => !isSame(one))) ?? [];
  if (nodes && inner && key !== undefined)
    return firstChange(inner, { ...position, path: position.path + stepText(nodes[0], key) });
  const [isNew, isRemoved] = versions.map((one) => one === undefined);
  return { ...position, event: isNew ? "is new" : isRemoved ? "was removed" : "changed" };
}

/** What a program that has turned `before` into `changed` would make of `now`. */
export function withSameChanges(
  [before, now]: Versions,
  changed: ConfigTree | undefined,
): ConfigTree | undefined {
  if (isSame([before, changed])) return now;
  const [nodes, ofProgram] = [alikeNodes([before, now]), alikeNodes([before, changed])];
  if (nodes === undefined || ofProgram === undefined) return changed;
  const [versions, own] = [entriesOf(nodes), entriesOf(ofProgram)];
  const entries = [...new Set([...own.keys(), ...versions.keys()])].flatMap((key) => {
    const tree = withSameChanges(versions.get(key) ?? [undefined, undefined], own.get(key)?.[1]);
    return tree === undefined ? [] : [[key, tree] as const];
  });
  const [, node] = ofProgram;
  const isAsBefore = JSON.stringify(entries) === JSON.stringify(node.entries);
  return isAsBefore ? node : { ...node, whole: `${node.whole} ${nodes[1].whole}`, entries };
}
