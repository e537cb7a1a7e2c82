// Merges the workers' profile trees, and converts them to the dashboard's format. Corresponds to merge and
// create in distributed/profile.py.

import type { WireValue } from "@acme/protocol";
import type { ProfileNode } from "@acme/protocol/dashboard";
import { addTo } from "@acme/runtime/values";
import { shellLimits } from "../limits.js";

type Tree = Map<unknown, unknown>;

export const emptyProfile = (): Tree =>
  new Map<unknown, unknown>([
    ["count", 0],
    ["children", new Map()],
    ["identifier", "root"],
    [
      "description",
      new Map<string, unknown>([
        ["filename", ""],
        ["name", ""],
        ["line_number", 0],
        ["line", ""],
      ]),
    ],
  ]);

/** Merges profiles into one tree, ignoring invalid values. */
export function mergeProfiles(profiles: readonly WireValue[]): Tree {
  const trees = profiles.filter((one) => one instanceof Map) as Tree[];
  return trees.length === 0 ? emptyProfile() : mergeTrees(trees, 0);
}

function mergeTrees(trees: readonly Tree[], depth: number): Tree {
  const [first] = trees as readonly [Tree];
  let count = 0;
  const children = new Map<unknown, Tree[]>();
  for (const tree of trees) {
    count += Number(tree.get("count")) || 0;
    const subtrees = tree.get("children");
    if (!(subtrees instanceof Map) || depth >= shellLimits.profileDepth) continue;
    for (const [name, child] of subtrees) {
      if (!(child instanceof Map)) continue;
      addTo(children, name, child);
    }
  }
  const mergedChildren = new Map(
    [...children].map(([name, same]) => [name, mergeTrees(same, depth + 1)]),
  );
  return new Map<unknown, unknown>([
    ["description", first.get("description")],
    ["children", mergedChildren],
    ["count", count],
    ["identifier", first.get("identifier")],
  ]);
}

/** Converts a tree for the dashboard, omitting negligible calls and sorting the largest first. */
export function profileNode(tree: Tree): ProfileNode {
  return toProfileNode(tree, Number(tree.get("count")) * shellLimits.profileShare);
}

function toProfileNode(tree: Tree, minCount: number): ProfileNode {
  const description = tree.get("description");
  const field = (name: string) => (description instanceof Map ? description.get(name) : undefined);
  const subtrees = tree.get("children") as Map<unknown, Tree>;
  const children = [...subtrees.values()].filter((child) => Number(child.get("count")) >= minCount);
  return {
    name: String(field("name") ?? ""),
    file: String(field("filename") ?? ""),
    line: Number(field("line_number")) || 0,
    value: Number(tree.get("count")),
    children: children
      .map((child) => toProfileNode(child, minCount))
      .sort((a, b) => b.value - a.value),
  };
}
