// How the axes and values of an array become a picture.
import { expect, test } from "vitest";
import { createArrayPreview } from "./array-preview.js";

function previewOf(shape: number[], valueAt: (at: number) => number, dtype?: "uint8") {
  const data = Float64Array.from({ length: shape.reduce((a, b) => a * b) }, (_, at) => valueAt(at));
  const { image, values } = createArrayPreview(0, {
    name: "a",
    shape,
    data,
    ...(dtype && { dtype }),
  });
  return { ...image, values, pixel: [...Buffer.from(image?.rgba ?? "", "base64").subarray(0, 4)] };
}

test("colours are read from either end, as bytes or as fractions", () => {
  const orange = [255, 51, 0, 255];
  const [bytes, fractions] = [
    (at: number) => orange[at % 3]!,
    (at: number) => orange[at % 4]! / 255,
  ];
  expect(previewOf([200, 100, 3], bytes)).toMatchObject({ pixel: orange, aspect: 0.5 });
  expect(previewOf([2, 2, 4], fractions)).toMatchObject({ pixel: orange, notes: ["as RGBA"] });
  expect(previewOf([3, 5, 10], (at) => bytes(Math.floor(at / 50)))).toMatchObject({
    pixel: orange,
    aspect: 2,
  });
  expect(previewOf([9, 5, 10, 3], bytes)).toMatchObject({
    pixel: orange,
    notes: ["its first slice", "as RGB"],
  });
  expect(previewOf([5, 5, 3], () => 1, "uint8").pixel).toEqual([1, 1, 1, 255]);
  expect(previewOf([5, 5, 3], (at) => (at === 1 ? Number.NaN : 1)).pixel[3]).toBe(0);
  expect(previewOf([5, 5, 3], (at) => [3, 0, -2][at % 3]!).pixel).toEqual([255, 102, 0, 255]);
});

test("other arrays show their first slice or channel", () => {
  expect(previewOf([3, 5, 10], (at) => at / 7)).toMatchObject({ pixel: [], width: 10, height: 5 });
  expect(previewOf([5, 6, 2], (at) => at).values.slice(0, 3)).toEqual([0, 2, 4]);
  expect(previewOf([40, 120], (at) => at)).toMatchObject({ aspect: 3, notes: [] });
});

test("a curve with a large offset keeps its shape", () => {
  const values = [-76026.7, -76026.699, -76026.697];
  const array = {
    name: "energy",
    shape: [3],
    dtype: "float64",
    data: Float64Array.from(values),
  } as const;
  expect(createArrayPreview(0, array).values).toEqual(values);
});
