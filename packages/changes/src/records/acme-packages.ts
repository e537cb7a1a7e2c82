// Recognizes the files of acme's own packages, on which no result depends.

import { fileURLToPath } from "node:url";
import { installedPattern } from "../today/software.js";

/** The folder that holds acme's packages, which in a checkout is not below `node_modules`. */
const acmeRoot = fileURLToPath(import.meta.url).replace(/[^/]+\/(?:dist|src)\/[^/]+\/[^/]+$/, "");

/** Returns the folder of the acme package that a file belongs to. */
export function acmePackageOf(file: string): string | undefined {
  const [folder, name] = installedPattern.exec(file) ?? [];
  if (name !== undefined) return name.startsWith("@acme/") ? folder : undefined;
  const sibling = file.startsWith(acmeRoot) && /^[^/]+(?=\/)/.exec(file.slice(acmeRoot.length));
  return sibling ? acmeRoot + sibling[0] : undefined;
}
