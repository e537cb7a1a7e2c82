// When a worker that was full gets more tasks: at once if it has few, and in a batch if it has many.
import { expect, it } from "vitest";
import { perform } from "../../scenarios/commands.js";
import { parseCommand } from "../../scenarios/script.js";
import { World } from "../../scenarios/world.js";

/** How many tasks a worker has at first, and after each one that finishes. */
function windowSizes(language: string, seconds: number, finished: number): number[] {
  const world = new World();
  const send = (line: string) => {
    perform(world, parseCommand(line));
    world.settle();
  };
  for (const line of [`worker w ${language}`, `client c ${language}`]) send(line);
  send(`graph c x[100] ${language}`);
  const { processing } = world.state.aliases.get("w")!;
  return Array.from({ length: finished }, () => {
    send(`finish w ${[...processing][0]!.key} took=${seconds}`);
    return processing.size;
  });
}

it.each(["", "python"])("refills many short tasks when half are done: %s", (language) => {
  expect(windowSizes(language, 0.004, 7)).toEqual([10, 9, 8, 7, 6, 10, 9]);
});

it.each(["", "python"])("refills few tasks one by one: %s", (language) => {
  expect(windowSizes(language, 0.01, 3)).toEqual([4, 4, 4]);
  expect(windowSizes(language, 0.09, 3)).toEqual([2, 2, 2]);
  expect(windowSizes(language, 1, 3)).toEqual([1, 1, 1]);
});
