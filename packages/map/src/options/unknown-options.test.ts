// The methods of a map other than `compute`, and `command()`, reject unknown options.
import { expect, test } from "vitest";
import { command } from "../command/command.js";
import { ParallelMap } from "../parallel-map.js";

const double = (x: number): number => 2 * x;

test("command, estimate and open reject unknown options", async () => {
  const refused = [
    async () => command("true", [], { outpt: "json" } as object),
    () => new ParallelMap(double, [1]).estimate({ samples: 5 } as object),
    () => ParallelMap.open(".", { names: "double" } as object),
  ];
  for (const call of refused) {
    await expect(call(), String(call)).rejects.toMatchObject({ code: "BAD_ARGUMENT" });
  }
});
