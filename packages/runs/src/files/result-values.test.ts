// ACME's rules for what a returned value becomes in a file.
import { expect, test } from "vitest";
import { type ResultShape, resultArrays, resultLayout, tuple } from "./result-values.js";

const free = { index: 7, layout: null, dtype: null };

const shapes = (value: unknown) => resultArrays(value, free)?.map(({ shape }) => shape);

const types = (value: unknown) => resultArrays(value, free)?.map(({ dtype }) => dtype);

const stacked = (shape: ResultShape, value: unknown, dtype = "float64") =>
  resultArrays(value, { index: 7, layout: resultLayout(shape, dtype), dtype });

test.each<[string, unknown, number[][]]>([
  ["a number", 18, [[1]]],
  ["a text", "abc", [[1]]],
  ["a boolean", true, [[1]]],
  ["numbers", [1, 2, 3], [[3]]],
  ["texts", ["a", "bc"], [[2]]],
  ["nothing in a list", [], [[0]]],
  ["a typed array", new Float32Array(4), [[4]]],
  ["a matrix", { data: new Float64Array(6), shape: [2, 3] }, [[2, 3]]],
  ["a list of rows", [[1, 2], [3]], [[2], [1]]],
  ["a tuple of numbers", tuple(1, 2), [[], []]],
  ["a tuple of one matrix as a nested list", tuple([[1, 2, 3]]), [[1, 3]]],
  ["several outputs", [new Float64Array(3), 5, "x"], [[3], [], []]],
  [
    "a nested list among them",
    [
      [
        [1, 2],
        [3, 4],
      ],
      5,
    ],
    [[2, 2], []],
  ],
])("stores a returned value by ACME's rules: %s", (_, value, expected) => {
  expect(shapes(value)).toEqual(expected);
});

test("types stay as they are", () => {
  expect(types(3)).toEqual(["float64"]);
  expect(types(3n)).toEqual(["int64"]);
  expect(types(true)).toEqual(["bool"]);
  expect(types("x")).toEqual(["str"]);
  expect(types([new Int16Array(1), new Float32Array(1)])).toEqual(["int16", "float32"]);
});

test.each<[string, unknown]>([
  ["null", null],
  ["undefined", undefined],
  ["an object", { b: 2 }],
  ["a map", new Map()],
  ["null among outputs", [new Float64Array([1]), null]],
  ["a ragged matrix among outputs", [[[1, 2], [3]], 5]],
  ["text with a NUL character", "a\0b"],
  ["half a surrogate pair among texts", ["a", "\ud800"]],
])("%s cannot be stored in HDF5", (_, value) => {
  expect(resultArrays(value, free)).toBeUndefined();
  expect(stacked([null], value)).toBeUndefined();
});

test("a list of mixed values cannot be stored in HDF5", () => {
  expect(resultArrays([1, "a"], free)).toBeUndefined();
});

test("under resultShape plain values are scalars, and a list is a list of outputs", () => {
  expect(stacked([null], 5)?.map(({ shape }) => shape)).toEqual([[]]);
  expect(stacked([null], [5, 6])?.map(({ shape }) => shape)).toEqual([[], []]);
  const pair = [new Float64Array(3), "note"];
  expect(stacked([null, 3], pair)?.map(({ shape }) => shape)).toEqual([[3], []]);
  const rows = [
    [1, 2],
    [3, 4],
  ];
  expect(stacked([null, 2], rows)?.map(({ shape }) => shape)).toEqual([[2], [2]]);
});

test("a list that only fits the slot as a whole fills it", () => {
  expect(stacked([null, 3], [1, 2, 3])?.map(({ shape }) => shape)).toEqual([[3]]);
  const rows = [
    [1, 2],
    [3, 4],
  ];
  expect(stacked([2, null, 2], rows)?.map(({ shape }) => shape)).toEqual([[2, 2]]);
});

test("a shape error names the call, the expected shape and the actual shape", () => {
  expect(() => stacked([null, 7], new Float64Array(5))).toThrow(
    /result of call 7 has shape \[5\], but resultShape asks for \[7\]/,
  );
  expect(() => stacked([null], new Float64Array(5))).toThrow("[] (a single value)");
  expect(() => stacked([null, 3], [])).toThrow(/call 7/);
});

test("the first output is converted, others stay", () => {
  const made = stacked([null, 2], [Float64Array.of(1, 2), Int8Array.of(1)], "int32");
  expect(made?.map(({ dtype }) => dtype)).toEqual(["int32", "int8"]);
  expect(() => stacked([null, 1], Float64Array.of(1.5), "int32")).toThrow(/call 7.*1\.5/);
  expect(() => stacked([null], "text")).toThrow(/call 7/);
});

test("an array whose shape does not match its data is an error", () => {
  const wrong = { data: new Float64Array(3), shape: [2, 2] };
  expect(() => resultArrays(wrong, free)).toThrow(/call 7 cannot be stored.*\[2,2\]/s);
});

test("a conversion error names the call and the map option to change", () => {
  const rules = { index: 3, layout: null, dtype: "int16" };
  expect(() => resultArrays([1, 2.5], rules)).toThrow(
    /call 3 .* element 1 \(2.5\) .* from float64 to int16; .*resultDtype/,
  );
  expect(() => resultArrays("high", rules)).toThrow(
    /call 3 cannot be stored: it is text, which does not convert to int16; .* without resultShape/,
  );
});

test.each<[string, unknown, string]>([
  ["float32", new Float32Array(6), "float32"],
  ["whole numbers", new Uint8ClampedArray(6), "uint8"],
  ["64 bits", new BigInt64Array(6), "int64"],
  ["rows", [new Int16Array(3), new Int16Array(3)], "int16"],
  ["data with its shape", { data: new Float32Array(6), shape: [2, 3] }, "float32"],
  ["data in one line", { data: new Float32Array(6), shape: [6] }, "float32"],
  [
    "data that says what it is",
    { data: new Uint16Array(6), shape: [6], dtype: "float16" },
    "float16",
  ],
  ["plain numbers", [0, 0, 0, 0, 0, 0], "float64"],
  [
    "plain rows",
    [
      [0, 0, 0],
      [0, 0, 0],
    ],
    "float64",
  ],
])("flat and nested results fit resultShape and keep their type: %s", (_, value, dtype) => {
  const rules = { index: 7, dtype: null };
  for (const shape of [
    [null, 2, 3],
    [2, null, 3],
    [2, 3, null],
    [null, 2, Infinity],
  ]) {
    const [first, ...others] = resultArrays(value, {
      ...rules,
      layout: resultLayout(shape, null),
    })!;
    expect([first?.shape, first?.dtype, others]).toEqual([[2, 3], dtype, []]);
  }
});

test("a flat array may be one of several outputs, and has to have the right count", () => {
  const image = Float32Array.from({ length: 16 }, (_, i) => i);
  const shapesOf = (value: unknown) => stacked([null, 4, 4], value)?.map(({ shape }) => shape);
  expect(shapesOf([image, 5])).toEqual([[4, 4], []]);
  expect(shapesOf([image, image])).toEqual([[4, 4], [16]]);
  expect(stacked([null, 4, 4], image)?.[0]?.data).toEqual(Float64Array.from(image));
  expect(() => stacked([null, 4, 4], image.subarray(1))).toThrow(
    /call 7 has shape \[15\], but resultShape asks for \[4, 4\] per call: return that, also as one flat/,
  );
  expect(() => stacked([null, 4, Infinity], image.subarray(1))).toThrow(/shape \[15\]/);
});

test("typed rows fill a slot as nested lists do", () => {
  const rows = [Float64Array.of(1, 2), Float64Array.of(3, 4)];
  const [first, ...others] = stacked([null, 2, 2], rows) ?? [];
  expect([first?.shape, first?.data, others]).toEqual([[2, 2], Float64Array.of(1, 2, 3, 4), []]);
  // Without a shape they are two outputs, as in ACME.
  expect(shapes(rows)).toEqual([[2], [2]]);
});
