// Which stored run a step of a block continues.
import { expect, it } from "vitest";
import { type Candidate, chooseRun } from "./choose-run.js";

/** Each letter is a call. Those after a slash were removed. */
function run(name: string, letters: string, more: Partial<Candidate> = {}): Candidate {
  const listedCount = `${letters}/`.indexOf("/");
  const calls = [...letters.replace("/", "")].map((key, id) => ({
    id,
    key,
    isListed: id < listedCount,
  }));
  const number = /^\d+$/.test(name) ? Number(name) : undefined;
  const code = { hasSameCode: true, idsWithSameCode: new Set<number>() };
  return { name, number, runId: name, calls, ...code, ...more };
}

function choose(number: number, letters: string, runs: Candidate[], displaced: string[] = []) {
  const choice = chooseRun({ number, keys: [...letters].map((key) => [key]), displaced }, runs);
  return choice && [choice.run.name, choice.hasAllCalls, choice.needsCopy];
}

it("takes the run with most of the calls, in any order", () => {
  expect(choose(0, "cb", [run("0", "ab"), run("1", "bc")])).toEqual(["1", true, false]);
  expect(choose(0, "aa", [run("0", "x"), run("aside", "a")])).toEqual(["aside", false, false]);
  expect(choose(0, "z", [run("0", "x")])).toBeUndefined();
});

it("keeps equal steps in their order", () => {
  const runs = [run("aside", "a"), run("2", "a"), run("1", "a")];
  expect(choose(1, "a", runs)?.[0]).toBe("1");
  expect(choose(1, "a", runs, ["aside"])?.[0]).toBe("aside");
});

it("gives no result to two steps", () => {
  const first = run("0", "x/ab");
  expect(choose(1, "x", [first])).toBeUndefined();
  expect(choose(1, "ab", [first])).toEqual(["0", true, true]);
  const copy = run("1", "xab", { runId: "0" });
  expect(choose(2, "ab", [first, copy])).toBeUndefined();
});

it("prefers results of the same code, also replaced ones", () => {
  const outdated = run("1", "ab", { hasSameCode: false });
  const replaced = run("0", "ab", { hasSameCode: false, idsWithSameCode: new Set([0]) });
  expect(choose(1, "ab", [outdated])).toEqual(["1", false, false]);
  expect(choose(1, "ab", [outdated, replaced])).toEqual(["0", false, true]);
});
