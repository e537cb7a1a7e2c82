// Remembers what is ambiguous in the tables that this program has read. `readTable` cannot throw for that, since only
// the map knows whether it resumes a run that has already begun with these values. The rows do not carry it,
// since programs often map over values that they have taken out of the rows.
import { resolve } from "node:path";
import type { Ambiguity } from "./table-cells.js";

const byFile = new Map<string, readonly Ambiguity[]>();

/** Replaces what an earlier reading of the table has left, as one with other types does. */
export function rememberAmbiguities(path: string, ambiguities: readonly Ambiguity[]): void {
  const file = resolve(path.replace(/#all-rows$/, ""));
  if (ambiguities.length === 0) byFile.delete(file);
  else byFile.set(file, ambiguities);
}

/** @internal What `readTable` has found ambiguous so far. */
export const tableAmbiguities = (): Ambiguity[] => [...byFile.values()].flat();
