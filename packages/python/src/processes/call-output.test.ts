// Output reaches the call that printed it, however the pipe cuts it into chunks.
import { expect, it } from "vitest";
import { CallOutput } from "./call-output.js";

it.each([1, 2, 7, 40, 1000])("divides chunks of %i bytes among calls", (size) => {
  const printed = ["first\n", "", "a\0b\0", "last\0"];
  const logs = [""];
  const output = new CallOutput((bytes) => logs.push(`${logs.pop()}${bytes}`));
  const stream = Buffer.from(printed.join(output.marker));
  for (let at = 0; at < stream.length; at += size) output.push(stream.subarray(at, at + size));
  while (output.isComplete) {
    logs.push("");
    output.next();
  }
  output.end();
  expect(logs).toEqual(printed);
});
