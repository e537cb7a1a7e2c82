// Converts marks to and from records of the kind H. Their second string has the action's first letter, and
// then the key, the position and the content in hexadecimal.
import type { FileRecord } from "../observe/record-file.js";
import type { Mark } from "./core/read-back.js";

const actions: Readonly<Record<string, Mark["action"]>> = { w: "write", r: "read", d: "destroy" };

export function markText(mark: Pick<Mark, "action" | "key" | "position" | "content">): string {
  return `${mark.action[0]} ${mark.key} ${mark.position.toString(16)} ${mark.content.toString(16)}`;
}

export function parseMark({ path, otherPath, stats }: FileRecord): Mark[] {
  const [, letter = "", key = "", position = "", content] =
    /^(\w) ([\da-f]{16}) ([\da-f]+) ([\da-f]+)$/.exec(otherPath) ?? [];
  const action = actions[letter];
  if (action === undefined || stats === undefined) return [];
  return [
    {
      ...{ action, path, key, device: stats.dev, inode: stats.ino },
      position: Number.parseInt(position, 16),
      content: BigInt(`0x${content}`),
    },
  ];
}
