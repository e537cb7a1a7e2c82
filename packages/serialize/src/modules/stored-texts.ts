// The texts that this thread loads in place of the files of some modules, whatever has become of those.
// Does not know where they come from, nor how node is made to load them.
import { existsSync } from "node:fs";

/** By the path of the module. */
export const storedTexts = new Map<string, Uint8Array>();

/** Whether there is something to load under that path. */
export const isLoadable = (path: string): boolean => storedTexts.has(path) || existsSync(path);

export function storedText(path: string): string | undefined {
  const bytes = storedTexts.get(path);
  return bytes && Buffer.from(bytes).toString();
}
