// Hashes a file that is too large for the client to read. The function is sent to a worker by reference,
// which keeps the load off the login node.
import { type FileStamp, hashWhole, stampOf } from "@acme/changes/records";
import { exportsOf } from "@acme/serialize";

/** Returns the file's stamp with its hash, or undefined if the file is unreadable or changes while being read. */
export async function hashFile(path: string): Promise<FileStamp | undefined> {
  const version = stampOf(path);
  return version && hashWhole(path, version);
}

exportsOf(import.meta.url, { hashFile });
