// A mark says how long a file's overwrite log was when a call wrote, read or destroyed the file; see
// `core/read-back.ts`. This file formats and parses marks, which are stored as file records of the kind H. The
// second string of such a record has the action's first letter, then the key, position, content and `began` in
// hexadecimal.
import type { FileRecord } from "@acme/changes/records";
import type { Mark } from "./core/read-back.js";

const actions: Readonly<Record<string, Mark["action"]>> = { w: "write", r: "read", d: "destroy" };

export type MarkFields = Pick<Mark, "action" | "key" | "position" | "content" | "began">;

export function markText({ action, key, position, content, began }: MarkFields): string {
  return [action[0], key, ...[position, content, began].map((one) => one.toString(16))].join(" ");
}

export function parseMark({ path, otherPath, stats }: FileRecord): Mark[] {
  const [, letter = "", key = "", position = "", content, began = ""] =
    /^(\w) ([\da-f]{16}) ([\da-f]+) ([\da-f]+) ([\da-f]+)$/.exec(otherPath) ?? [];
  const action = actions[letter];
  if (action === undefined || stats === undefined) return [];
  return [
    {
      ...{ action, path, key, device: stats.dev, inode: stats.ino },
      position: Number.parseInt(position, 16),
      began: Number.parseInt(began, 16),
      content: BigInt(`0x${content}`),
    },
  ];
}
