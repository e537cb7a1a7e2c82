// Which reads count as reading back, and which notes in between mean that the content was another call's.
import { expect, test } from "vitest";
import { findOverwrite, type Mark, type Note, readBacks } from "./read-back.js";

const content = (bytes: number, hash: number) => (BigInt(bytes) << 32n) | BigInt(hash);
const [a, b] = [content(1, 1), content(1, 2)];
const file = { device: 1, inode: 7 };
const mark = (action: Mark["action"], position: number, read = 0n, key = "k"): Mark => ({
  ...{ ...file, action, position, key, began: position },
  ...{ path: "/p/tmp.txt", content: read },
});
const note = (destroyed: bigint, other: Partial<Note> = {}): Note => ({
  ...{ ...file, host: 1, content: destroyed },
  ...other,
});
const judge = (notes: Note[], read: bigint, isLocal = false) =>
  findOverwrite({ write: mark("write", 4), read: mark("read", 4 + notes.length, read) }, notes, {
    host: 1,
    isLocal,
  });
const positions = (...marks: Mark[]) =>
  readBacks(marks).map(({ write, read }) => [write.position, read.position]);

test("a read belongs to the last write before it, in whichever process", () => {
  expect(positions(mark("read", 9), mark("write", 0), mark("write", 4))).toEqual([[4, 9]]);
});

test("a call does not read back another file, one that it has yet to write, or one that it has removed", () => {
  expect(positions(mark("write", 0, 0n, "other"), mark("read", 2))).toEqual([]);
  expect(positions(mark("read", 2), mark("write", 2))).toEqual([]);
  expect(positions(mark("write", 0), mark("destroy", 0), mark("read", 2))).toEqual([]);
});

test("other content is an overwrite", () => {
  expect(judge([note(a), note(b)], b)).toEqual({ isRace: false, damaged: [] });
});

test("use in turn, and equal content, are none", () => {
  expect(judge([], a)).toBeUndefined();
  expect(judge([note(a), note(b)], a)).toBeUndefined();
});

test("the same path is another file in a private folder, and on another node's own disk", () => {
  expect(judge([note(a, { inode: 8 })], b)).toBeUndefined();
  expect(judge([note(a, { host: 2 })], b, true)).toBeUndefined();
  expect(judge([note(a, { host: 2, device: 5, inode: 8 })], b)).toBeDefined();
});

test("a call that was still writing may have damaged the other's content", () => {
  const empty = note(content(0, 0));
  expect(judge([empty, empty], a)).toEqual({ isRace: true, damaged: ["k:5", "k:6"] });
});

test("a call's own second note is no overwrite, but another's before it is a race", () => {
  const place = { host: 1, isLocal: true };
  const writeUntil = (position: number) => ({
    write: { ...mark("write", position), began: 1 },
    read: mark("read", position, b),
  });
  expect(findOverwrite(writeUntil(2), [note(a)], place)).toBeUndefined();
  expect(findOverwrite(writeUntil(3), [note(a), note(a)], place)).toEqual({
    isRace: true,
    damaged: ["k:2"],
  });
});
