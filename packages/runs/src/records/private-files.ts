// Others may read a run's folder, but not the files in it that can hold a secret: its function, the copies of its
// modules, and its private options. This file has their permissions, and tells whose a file is.

import { tryLstat } from "@acme/runtime/files";

/** The options with which such a file is published. */
export const privateFile = { mode: 0o600, replace: true } as const;

/** Whether a file exists, and belongs to another user. */
export function isOtherUsers(path: string): boolean {
  const uid = tryLstat(path)?.uid;
  return uid !== undefined && uid !== (process.getuid?.() ?? uid);
}
