// Which calls count as repeats of earlier ones.
import { expect, it } from "vitest";
import { labelledInputs } from "../inputs/labelled-inputs.js";
import { repeatCounts } from "./repeat-counts.js";

const inputsOf = (references: string[]) =>
  labelledInputs(references.length, [
    { name: "x", isShared: false, references, labels: references.map((_, at) => at) },
  ]);

it("counts equal arguments by call number, whatever their labels", async () => {
  const ids = [4, 0, 1, 2];
  const idOf = (index: number) => ids[index] as number;
  expect(await repeatCounts(inputsOf(["=1", "=2", "=1", "=1"]), idOf)).toEqual([0, 1, 2]);
  expect(await repeatCounts(inputsOf(["=1", "=2", "=3"]), idOf)).toEqual([]);
});
