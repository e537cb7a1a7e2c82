// Dimensions with names, as HDF5's own functions find them, and arrays of one number.
import { join } from "node:path";
import { expect, test } from "vitest";
import { runH5py } from "../fixtures/oracles.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import {
  dataset,
  encodeFile,
  file,
  group,
  repeatedDataset,
  virtualDataset,
  writeFile,
} from "../index.js";

test("datasets share dimensions, also with groups and views", async (context) => {
  const path = join(temporaryFolder(), "named.h5");
  const scale = (length: number) =>
    dataset(
      Int32Array.from({ length }, (_, i) => i),
      { isScale: true },
    );
  const sources = [{ file: "no.h5", dataset: "x", start: [0, 0], count: [4, 3] }];
  const view = { shape: [4, 3], dtype: "float64", sources, dimensions: ["call", "time"] };
  const members = {
    values: dataset(
      { data: new Float64Array(12), shape: [4, 3] },
      { dimensions: ["call", "time"] },
    ),
    view: virtualDataset(view),
    call: scale(4),
    time: scale(3),
    inputs: group({ members: { gain: repeatedDataset(0.5, [4], { dimensions: ["call"] }) } }),
  };
  await writeFile(path, file({ members }));
  const code = `
f = h5py.File(${JSON.stringify(path)}, "r")
names = lambda d: [list(dim.keys()) for dim in d.dims]
attached = lambda d, i, s: bool(h5py.h5ds.is_attached(d.id, f[s].id, i))
result = [names(f["values"]), names(f["view"]), f["inputs/gain"][()].tolist(),
          f["values"].dims[1][0][()].tolist(), attached(f["inputs/gain"], 0, "call"),
          attached(f["view"], 1, "time"), attached(f["view"], 1, "call")]`;
  const both = [["call"], ["time"]];
  expect(runH5py(context, code)).toEqual([
    ...[both, both],
    ...[
      [0.5, 0.5, 0.5, 0.5],
      [0, 1, 2],
    ],
    ...[true, true, false],
  ]);
});

test("unknown dimensions and repeated strings are rejected", () => {
  const tree = file({ members: { x: dataset([1], { dimensions: ["call"] }) } });
  expect(() => encodeFile(tree)).toThrow('/x: there is no dimension "call"');
  const texts = file({ members: { x: repeatedDataset("ab", [3], { dtype: "S2" }) } });
  expect(() => encodeFile(texts)).toThrow("only a number can be repeated");
});
