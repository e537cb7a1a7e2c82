// A call often picks its row of a table, and an array script its file of a glob. If items were only added at the end,
// the earlier results can probably be kept. `growthCheck` and `nameOrder` gather what a plan needs to check this.
import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { getOrInsert, orElse } from "@acme/runtime/values";
import type { ArrayFacts, Evidence } from "../compare/plan-types.js";
import { rerunLimits } from "../limits.js";
import type { Today } from "../model/dependency.js";
import type { FileStamp } from "../model/file-versions.js";

const newline = 0x0a;
const carriageReturn = 0x0d;

/**
 * Returns the number of lines of an earlier version, if `content` is a text, and is that one followed by whole lines.
 * A longer last line would be another item.
 */
export function linesOfPrefix(
  content: Uint8Array,
  { bytes, sha256 }: FileStamp,
): number | undefined {
  if (bytes <= 0 || bytes >= content.length || content.includes(0)) return undefined;
  const earlier = content.subarray(0, bytes);
  const next = content[bytes] === carriageReturn ? content[bytes + 1] : content[bytes];
  const isAtLineEnd = content[bytes - 1] === newline || next === newline;
  if (!isAtLineEnd || hash("sha256", earlier) !== sha256) return undefined;
  return earlier.subarray(0, -1).reduce((count, byte) => count + Number(byte === newline), 1);
}

export function growthCheck(today: Today): Evidence["linesBeforeGrowth"] {
  const lines = new Map<string, { readonly count: number | undefined }>();
  const countLines = (path: string, before: FileStamp) => {
    const { bytes } = today.file(path);
    if (bytes <= before.bytes || bytes > rerunLimits.hashedFileBytes) return undefined;
    return orElse(() => linesOfPrefix(readFileSync(path), before), undefined);
  };
  return (path, stamp) => {
    const before = today.withHash(path, stamp);
    const find = () => ({ count: countLines(path, before) });
    return getOrInsert(lines, `${before.sha256} ${path}`, find).count;
  };
}

const sortsByNumber = /\bls(?:\s+-\w+)*\s+-\w*v|(?:\||\()\s*sort(?:\s+-\S+)*\s+-\w*[Vn]/;
const sortsOtherwise =
  /\bls(?:\s+-\w+)*\s+-\w*[rStU]|\|\s*(?:tac\b|shuf\b|sort(?:\s+-\S+)*\s+-\w*[rR])/;

/** A shell sorts names by the locale, and most other programs by their bytes. A new name must be last for both. */
export function nameOrder(script: string, env = process.env): ArrayFacts["comesAfter"] {
  if (sortsOtherwise.test(script)) return () => false;
  const numeric = sortsByNumber.test(script);
  const isPlain = /^(?:C|POSIX)\b/.test(env.LC_ALL || env.LC_COLLATE || env.LANG || "C");
  let collator: Intl.Collator | undefined;
  return (name, other) => {
    if (isPlain && !numeric) return name > other;
    collator ??= new Intl.Collator("en", { numeric });
    return collator.compare(name, other) > 0 && (numeric || name > other);
  };
}
