// Reads the text of a module or config together with its hash.

import { hash } from "node:crypto";
import { readFileSync } from "node:fs";

/** The content of a module, read once, so that its hash and what is stored cannot differ. */
export interface Source {
  readonly path: string;
  readonly sha256: string;
  readonly bytes: Uint8Array;
}

/** Undefined if the file cannot be read. */
export function readSource(path: string): Source | undefined {
  try {
    const bytes = readFileSync(path);
    return { path, sha256: hash("sha256", bytes), bytes };
  } catch {
    return undefined;
  }
}
