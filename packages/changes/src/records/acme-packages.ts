// Recognizes the files of acme's own packages, on which no result depends.

import { fileURLToPath } from "node:url";

/** The folder that holds acme's packages, which in a checkout is not below `node_modules`. */
const acmeRoot = fileURLToPath(import.meta.url).replace(/[^/]+\/(?:dist|src)\/[^/]+\/[^/]+$/, "");

/**
 * Matches the folder of the installed package that a file belongs to, and captures its name. No name begins with a
 * dot: such folders hold generated code, or the linked packages in an archive of `acme spark pack`.
 */
export const installedPattern = /^.*\/node_modules\/((?:@[^/]+\/)?[^./][^/]*)(?=\/)/;

/** Returns the folder of the acme package that a file belongs to. */
export function acmePackageOf(file: string): string | undefined {
  const [folder, name] = installedPattern.exec(file) ?? [];
  if (name !== undefined) return name.startsWith("@acme/") ? folder : undefined;
  const sibling = file.startsWith(acmeRoot) && /^[^/]+(?=\/)/.exec(file.slice(acmeRoot.length));
  return sibling ? acmeRoot + sibling[0] : undefined;
}
