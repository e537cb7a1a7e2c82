// The stored sources that this thread loads instead of module files, which may have changed or been
// deleted.
import { existsSync } from "node:fs";

/** The sources by module path. */
export const storedTexts = new Map<string, Uint8Array>();

/** Whether a path has a stored source or an existing file. */
export const isLoadable = (path: string): boolean => storedTexts.has(path) || existsSync(path);

export function storedText(path: string): string | undefined {
  const bytes = storedTexts.get(path);
  return bytes && Buffer.from(bytes).toString();
}
