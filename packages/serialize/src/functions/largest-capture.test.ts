// Messages about large captures name the variable, wherever the data lies in it.
import { expect, it } from "vitest";
import { packFunction } from "./pack-function.js";

it("names the function and the variable when it refuses", async () => {
  const small = new Float64Array(10);
  const table = new Float64Array(9e6);
  const lookUp = (i: number) => [small[i], table[i]];
  await expect(packFunction(lookUp)).rejects.toThrow(
    "function 'lookUp' has captured 68.7 MiB of data, the largest part in 'table'; the limit is 64 MiB",
  );
});

it("finds data inside collections and captured functions", async () => {
  const names = Array.from({ length: 1000 }, (_, i) => `name ${i}`);
  const atlas = { regions: new Map([["left", ["x".repeat(2 ** 21)]]]) };
  const region = (name: string) => atlas.regions.get(name);
  const label = (i: number) => region(names[i] as string);
  const { warnings } = await packFunction(label);
  expect(warnings.map(({ message }) => message)).toEqual([
    expect.stringMatching(
      /^function 'label' .* the largest part in 'atlas[.\w]*' of function 'region'/,
    ),
  ]);
});
