// Finds the lists of a batch script to which lines were only appended. Every earlier index then still stands for
// the same item, so the user can keep its result.
import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { type Evidence, type FileStamp, rerunLimits } from "@acme/runs";
import { orElse } from "@acme/runtime/values";

const newline = 0x0a;

/** Whether `content` is an earlier version followed by whole lines. A longer last line would be another item. */
export function isAppendedVersion(content: Uint8Array, { bytes, sha256 }: FileStamp): boolean {
  const isAtLineEnd =
    bytes === content.length || content[bytes - 1] === newline || content[bytes] === newline;
  return bytes > 0 && isAtLineEnd && hash("sha256", content.subarray(0, bytes)) === sha256;
}

/** @param revisions - those under which the run's results were computed */
export function grownLists(
  paths: readonly string[],
  { table, today }: Pick<Evidence, "table" | "today">,
  revisions: ReadonlySet<number>,
): string[] {
  return paths.filter((path) => {
    const bytes = today.file(path).bytes;
    const earlierVersions = [...revisions].flatMap((revision) => table.at(path, revision) ?? []);
    if (bytes > rerunLimits.hashedFileBytes || earlierVersions.every((one) => one.bytes >= bytes))
      return false;
    const content = orElse(() => readFileSync(path), undefined);
    return (
      content !== undefined &&
      earlierVersions.every((one) => isAppendedVersion(content, table.withHash(path, one)))
    );
  });
}
