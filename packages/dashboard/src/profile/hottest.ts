// Computes the self time and total time of each function in a profile.
import type { ProfileNode } from "@acme/protocol/dashboard";

export interface HotFunction {
  readonly name: string;
  readonly place: string;
  /** Samples in the function itself. */
  readonly own: number;
  /** Samples in the function and its callees. Recursive calls count once. */
  readonly whole: number;
}

/** Formats a location as `load.ts:12`. Empty if there is no file. */
export function formatLocation({ file, line }: Pick<ProfileNode, "file" | "line">): string {
  if (file === "") return "";
  const name = file.slice(Math.max(file.lastIndexOf("/"), file.lastIndexOf("\\")) + 1);
  return line > 0 ? `${name}:${line}` : name;
}

/** Lists the functions by descending self time. */
export function hottestFunctions(root: ProfileNode): HotFunction[] {
  const sums = new Map<string, { name: string; place: string; own: number; whole: number }>();
  const ancestorIds = new Set<string>();
  const visit = (node: ProfileNode) => {
    const id = `${node.name}\n${node.file}\n${node.line}`;
    const childSamples = node.children.reduce((sum, { value }) => sum + value, 0);
    const sum = sums.get(id) ?? { name: node.name, place: formatLocation(node), own: 0, whole: 0 };
    sums.set(id, sum);
    sum.own += Math.max(0, node.value - childSamples);
    const isOutermost = !ancestorIds.has(id);
    if (isOutermost) {
      sum.whole += node.value;
      ancestorIds.add(id);
    }
    for (const child of node.children) visit(child);
    if (isOutermost) ancestorIds.delete(id);
  };
  for (const child of root.children) visit(child);
  return [...sums.values()].filter(({ own }) => own > 0).sort((a, b) => b.own - a.own);
}
