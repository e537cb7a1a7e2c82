// Filled patterns against the encoder itself: the same bytes, or with large arrays the same content.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readWithH5py } from "../fixtures/oracles.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { inspectFile } from "../read/inspect-file.js";
import { type Attributes, dataset, file, group, type Members } from "../tree.js";
import { encodeFile, Stencil } from "./encode-file.js";

const host = "node7";

const result = (data: Float64Array | Int32Array, task: bigint) =>
  file({ members: { result_0: dataset(data) }, attributes: { task_id: task, host } });

test("a filled stencil always equals the encoded file", () => {
  const stencil = new Stencil(result(new Float64Array(3), 0n));
  for (const [i, x] of [0.5, Number.NaN, -1e300].entries()) {
    const data = Float64Array.of(x, i, 2);
    const filled = Buffer.concat(stencil.fill([data, BigInt64Array.of(BigInt(i))]));
    expect(filled).toEqual(Buffer.concat(encodeFile(result(data, BigInt(i)))));
  }
});

test("arrays and attributes at every level are filled in tree order", () => {
  const tree = (from: number) => {
    const at = (i: number) => from + i;
    const attributes = (i: number): Attributes => ({ unit: "mV", gain: at(i), span: [at(i), 1] });
    const members: Members = {
      text: dataset(["a", "bc"]),
      long: dataset(new Int32Array(4_000).fill(at(0)), { attributes: attributes(1) }),
      empty: dataset(new Float32Array(0)),
      inner: group({ members: { x: dataset(at(2)) }, attributes: attributes(3) }),
    };
    return file({ members, attributes: { ...attributes(4), flag: from > 0 } });
  };
  const gains = (x: number) => [Float64Array.of(x), Float64Array.of(x, 1)];
  const numbers = [new Int32Array(4_000).fill(7), ...gains(8), new Float32Array(0)];
  numbers.push(Float64Array.of(9), ...gains(10), ...gains(11));
  const filled = new Stencil(tree(0)).fill([...numbers, Uint8Array.of(1)]);
  expect(Buffer.concat(filled)).toEqual(Buffer.concat(encodeFile(tree(7))));
});

test("large arrays follow the headers, aligned and not copied", async (context) => {
  const numbers = (from: number) => [
    Float64Array.from({ length: 33_001 }, (_, i) => from + i).subarray(1),
    Int32Array.of(from),
    Uint8Array.from({ length: 16_385 }, (_, i) => from + i),
  ];
  const tree = (from: number) => {
    const members = numbers(from).map((data, k) => [`result_${k}`, dataset(data)] as const);
    return file({ members: new Map(members), attributes: { task_id: BigInt(from), host } });
  };
  const stencil = new Stencil(tree(0));
  const folder = temporaryFolder();
  const [filled, encoded] = [join(folder, "filled.h5"), join(folder, "encoded.h5")];
  for (const from of [1, 2]) {
    const arrays = numbers(from);
    const blocks = stencil.fill([...arrays, BigInt64Array.of(BigInt(from))], from * 264_000);
    const isShared = arrays.map(({ buffer }) => blocks.some((block) => block.buffer === buffer));
    expect(isShared).toEqual([true, false, true]);
    writeFileSync(filled, Buffer.concat(blocks));
    writeFileSync(encoded, Buffer.concat(encodeFile(tree(from))));
    const [found, wanted] = readWithH5py(context, filled, encoded);
    expect(found).toEqual(wanted);
    const at = (await inspectFile(filled))?.datasets[0]?.contiguous?.at as number;
    expect(at % 4096).toBe((from * 264_000) % 4096);
  }
});

test("values that do not fit are rejected", () => {
  const stencil = new Stencil(result(new Float64Array(3), 0n));
  const task = BigInt64Array.of(1n);
  expect(() => stencil.fill([task])).toThrow("1 arrays were given where the pattern has 2");
  expect(() => stencil.fill([new Float64Array(2), task])).toThrow(
    "16 bytes were given where the pattern has 24",
  );
  const compressed = file({ members: { x: dataset([1, 2], { gzip: 4 }) } });
  expect(() => new Stencil(compressed)).toThrow(
    "/x: a pattern cannot contain a compressed dataset",
  );
});
