// A random key that only the user can read. Hashes that are made with it can be stored where others see them, since
// nobody else can test guesses against them.
import { randomBytes, randomUUID } from "node:crypto";
import { linkSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { removeFileSync } from "@acme/runtime/files";
import { getOrInsert, orElse } from "@acme/runtime/values";
import { acmeHome } from "./places.js";
import { writePrivateFile } from "./private-files.js";
import { makeFolder } from "./process-space.js";

const keys = new Map<string, string>();

/** Creates the key on first use. Without a folder to keep it in, it lasts as long as this process. */
export function usersKey(): string {
  const home = acmeHome();
  return getOrInsert(keys, home, () => {
    const [path, key] = [join(home, "key"), randomBytes(32).toString("hex")];
    const stored = () => orElse(() => readFileSync(path, "utf8"), undefined);
    return stored() ?? orElse(() => store(home, path, key), undefined) ?? stored() ?? key;
  });
}

/** A link appears whole, and fails if another process was first. */
function store(home: string, path: string, key: string): string {
  const temporary = `${path}.${randomUUID()}`;
  makeFolder(home);
  writePrivateFile(temporary, key);
  try {
    linkSync(temporary, path);
  } finally {
    removeFileSync(temporary);
  }
  return key;
}
