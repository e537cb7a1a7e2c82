// `packsToRewrite` decides which packs an update replaces, so that a packed run stops growing in bytes and in files,
// while a small update of a large run copies little.
import { packLimits } from "../../limits.js";

/** How much of a pack is still needed. */
export interface PackUse {
  readonly pack: string;
  readonly size: number;
  readonly neededBytes: number;
  readonly neededRecords: number;
}

const isWasteful = ({ size, neededBytes }: PackUse): boolean =>
  size - neededBytes > packLimits.wasteShare * size;

const costOf = ({ neededBytes, neededRecords }: PackUse): number =>
  neededBytes + neededRecords * packLimits.recordBytes;

/** Returns the wasteful packs, whose copying is in proportion to the space it frees, and the smallest others. */
export function packsToRewrite(packs: readonly PackUse[]): PackUse[] {
  const small: PackUse[] = [];
  let budget = packLimits.mergedBytes;
  for (const one of packs.filter((use) => !isWasteful(use)).sort((a, b) => costOf(a) - costOf(b))) {
    budget -= costOf(one);
    if (budget >= 0) small.push(one);
  }
  const wasteful = packs.filter(isWasteful);
  // Copying a single pack would save no file.
  const isMerge = small.length > 1 || wasteful.some(({ neededRecords }) => neededRecords > 0);
  return isMerge ? [...wasteful, ...small] : wasteful;
}
