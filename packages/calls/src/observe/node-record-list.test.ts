// The text of records: versions, repeats and the limit.
import { expect, it } from "vitest";
import { RecordList } from "./node-record-list.js";

it.each([0, 0.000001, 999.999999, 1_790_000_000_999.9998, 1_790_000_000_123.4568, -1500.25])(
  "writes the time %d so that it can be read back exactly",
  (mtimeMs) => {
    const list = new RecordList(1_000);
    list.add({ kind: "R", path: "/a", version: { size: 1, mtimeMs, ino: 2, ctimeMs: 0, dev: 3 } });
    const [, seconds = "", nanoseconds] = /^R 1 (\d+) (\d{1,9}) 2 0 0 3\0/.exec(list.text) ?? [];
    const readBack = Number(BigInt.asIntN(64, BigInt(seconds))) * 1000 + Number(nanoseconds) / 1e6;
    expect(readBack).toBe(mtimeMs);
  },
);

it("drops repeats, but keeps the order of reads and changes", () => {
  const list = new RecordList(1_000);
  for (const kind of "RRWWRWRDW") list.add({ kind, path: "/a" });
  expect(list.text.replaceAll("\0/a\0\0", "")).toBe("RWRDW");
});

it("records a path again after it or its folder was renamed", () => {
  const list = new RecordList(1_000);
  const write = () => list.add({ kind: "W", path: "/d/a" });
  write();
  list.add({ kind: "M", path: "/b", second: "/d/a" });
  write();
  list.add({ kind: "M", path: "/e", second: "/d", movesFolder: true });
  write();
  expect(list.text.match(/[A-Z]/g)?.join("")).toBe("WMWMW");
});

it("ends with one gap at its limit", () => {
  const list = new RecordList(8);
  for (const path of ["/a", "/b", "/c", "/d"]) list.add({ kind: "N", path });
  expect(list.text).toBe("N\0/a\0\0N\0/b\0\0G records\0node\0\0");
});
