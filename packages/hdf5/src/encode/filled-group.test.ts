// Groups made from a template read the same as groups that are encoded one by one.
import { join } from "node:path";
import { expect, test } from "vitest";
import { runH5py } from "../fixtures/oracles.js";
import { readWithH5wasm } from "../fixtures/read-with-h5wasm.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { dataset, file, filledGroup, type GroupNode, group, writeFile } from "../index.js";

const one = (i: number): GroupNode =>
  group({
    members: {
      numbers: dataset([i, 2 * i, -0]),
      names: dataset([`a${i % 10}`, "ü"], { dtype: "S2" }),
      inner: group({ members: { empty: dataset(new Int8Array(0)) }, attributes: { depth: 2 } }),
    },
    attributes: { task: BigInt(i), host: "node7", note: `call ${i}` },
  });

const filled = (template: GroupNode, i: number) =>
  filledGroup(template, [
    ...[Float64Array.of(i, 2 * i, -0), [`a${i % 10}`, "ü"], undefined, undefined],
    ...[BigInt64Array.of(BigInt(i)), undefined, `call ${i}`],
  ]);

test("a group from a template reads like an ordinary group", async (context) => {
  const template = one(0);
  const indexes = Array.from({ length: 300 }, (_, i) => i);
  const [plain, quick] = ["plain.h5", "quick.h5"].map((name) => join(temporaryFolder(), name));
  const members = (make: (i: number) => GroupNode | ReturnType<typeof filled>) =>
    new Map(indexes.map((i) => [`comp_${i}`, make(i)]));
  await writeFile(plain!, file({ members: members(one) }));
  await writeFile(quick!, file({ members: members((i) => filled(template, i)) }));
  expect(await readWithH5wasm(quick!)).toEqual(await readWithH5wasm(plain!));
  const code = `
f = h5py.File(${JSON.stringify(quick)}, "r")
result = [f["comp_299/numbers"][1], f["comp_17"].attrs["note"], f["comp_17/inner"].attrs["depth"]]`;
  expect(runH5py(context, code)).toEqual([598, "call 17", 2]);
});

test("values that do not fit the template are rejected", async () => {
  const path = join(temporaryFolder(), "f.h5");
  const write = (template: GroupNode, ...values: Float64Array[]) =>
    writeFile(path, file({ members: { x: filledGroup(template, values) } }));
  const small = group({ members: { x: dataset([1, 2]) } });
  await expect(write(small)).rejects.toThrow("/x: 0 values were given, the template has 1");
  await expect(write(small, Float64Array.of(1))).rejects.toThrow("takes 8 bytes, not 16");
  const many = Array.from({ length: 33 }, (_, i) => [`m${i}`, dataset(i)] as const);
  await expect(write(group({ members: new Map(many) }))).rejects.toThrow("32 members at most");
});
