// Frames survive any division of their bytes into chunks.
import { expect, it } from "vitest";
import { encodeLineFrames, LineFrameReader, readRelayed, toRelayed } from "./line-frames.js";

const frames = [0, 5, 20_000, 0, 1].map((length, at) => ({
  kind: at + 1,
  line: 2 ** 48 - 1,
  data: Uint8Array.from({ length }, (_, k) => k + at),
}));

it.each([1, 7, 13, 14, 4096, 2 ** 20])("reads frames from chunks of %i bytes", (size) => {
  const bytes = Uint8Array.from(encodeLineFrames(frames).flatMap((piece) => [...piece]));
  const reader = new LineFrameReader();
  const chunks = Array.from({ length: Math.ceil(bytes.length / size) }, (_, at) =>
    bytes.subarray(at * size, (at + 1) * size),
  );
  expect(chunks.flatMap((chunk) => reader.push(chunk))).toEqual(frames);
});

it("cuts a long frame for the scheduler, and skips other messages", () => {
  const messages = toRelayed([{ kind: 1, line: 3, data: new Uint8Array(2 ** 21 + 1) }]);
  const sizes = readRelayed([...messages, "OK", [3, "text"]]).map(([, bytes]) => bytes?.length);
  expect(sizes).toEqual([13, 2 ** 20, 2 ** 20, 1]);
});
