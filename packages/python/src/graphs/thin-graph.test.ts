// Long texts in pickled graphs: taken out where Python writes them, and nowhere else. That Python makes
// the same graph of what is left is tested with a real one.
import { Serialized } from "@acme/protocol";
import { expect, it } from "vitest";
import { thinGraph } from "./materialize-request.js";

const length = 70_000;
const long = Buffer.alloc(length, "long");
const u32 = (value: number) => Buffer.from(Uint32Array.of(value).buffer);
const frame = (text: string) =>
  Buffer.concat([Buffer.of(0x95), u32(text.length), Buffer.alloc(4), Buffer.from(text, "latin1")]);
const header = { serializer: "pickle", writeable: [true] };
const array = Buffer.from("an array");

const graphOf = (...parts: Uint8Array[]) =>
  new Serialized(header, [Buffer.concat([Buffer.of(0x80, 5), ...parts]), array]);

it("replaces long strings and bytes with references to buffers", () => {
  const bytes = Buffer.concat([Buffer.from("B"), u32(length), long]);
  const text = Buffer.concat([Buffer.from("X"), u32(length), long]);
  const thin = thinGraph(graphOf(frame("begin"), bytes, Buffer.of(0x94), text, frame("end.")));
  const [pickle, ...buffers] = thin.frames.map((one) => Buffer.from(one));
  expect(pickle?.toString("latin1")).toBe(
    "\x80\x05beginc_acme_kept\nbytes\nJ\x02\0\0\0\x85R\x94" +
      "c_acme_kept\nstr\nJ\x03\0\0\0\x85Rend.",
  );
  expect(buffers).toEqual([array, long, long]);
  expect(thin.header.get("writeable")).toEqual([true]);
});

it("leaves truncated, short and unrecognized pickles unchanged", () => {
  const whole = graphOf(frame("begin"), Buffer.from("B"), u32(length), long, frame("end."));
  const [pickle] = whole.frames as [Buffer];
  const others = [
    graphOf(frame("short.")),
    graphOf(frame("x".repeat(length))),
    graphOf(Buffer.from("I1\n"), Buffer.from("B"), u32(length), long),
    ...[1, 5, 20, 1_000].map((cut) => new Serialized(header, [pickle.subarray(0, -cut)])),
  ];
  for (const graph of others) expect(thinGraph(graph)).toBe(graph);
});
