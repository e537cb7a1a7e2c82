// The migration runs at each plan of an old run, so it must add each of its lines only once.
import { type Evidence, Observations, type ObservedLine } from "@acme/changes";
import { expect, it } from "vitest";
import { adoptEarlierResults } from "./results.js";

type Arguments = Parameters<typeof adoptEarlierResults>;

const withoutState = (path: string, revision: number): ObservedLine => ({
  ...{ state: "succeeded", i: 0, revision, cwd: "/study", t: 1 },
  outputs: [[path, "made"]],
});

it("gives each output of an earlier release its state once, and none of a later revision", async () => {
  const observations = new Observations();
  observations.add(withoutState("/study/earlier.txt", 0));
  observations.add(withoutState("/study/later.txt", 1));
  const run = {
    storedRun: { run: { schema: 5, earlierUntil: 0, code: [{}] } },
    record: { revisions: new Map([[0, {}]]) },
  } as unknown as Arguments[0];
  const adopt = () =>
    adoptEarlierResults(run, { observations, cwd: "/study" } as Evidence, {} as Arguments[2]);

  const lines = await adopt();
  expect(lines).toMatchObject([{ outputs: [["/study/earlier.txt", "made", expect.anything()]] }]);
  for (const line of lines) observations.add(line);
  expect(await adopt()).toEqual([]);
});
