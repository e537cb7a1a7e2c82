// Goal: the record of ended tasks gives back what it was given, over many parts, after some are
// dropped, and as it was when it was asked.
import type { TaskKey } from "@acme/protocol";
import { expect, it } from "vitest";
import { EndedTasks } from "./run-records.js";

type Entry = [TaskKey, number];
const entry = (mark: number): Entry => [`"k"\n${mark}` as TaskKey, mark];
const all = () => true;

function recordOf(given: readonly Entry[]): EndedTasks {
  const record = new EndedTasks();
  for (const [key, mark] of given) record.add(key, mark);
  return record;
}

it("keeps keys and marks in order, however many there are", () => {
  const given = Array.from({ length: 2_500 }, (_, i) => entry(i - 1_200));
  const record = recordOf(given);
  expect(record.length).toBe(2_500);
  expect([...record.select(all)]).toEqual(given);
  const some = record.select((mark) => mark > 1_000);
  expect([some.length, [...some]]).toEqual([299, given.slice(-299)]);
});

it("removes unwanted entries, and still accepts new ones", () => {
  const given = Array.from({ length: 3_500 }, (_, i) => entry(i));
  const record = recordOf(given);
  record.retainWhere((mark) => mark >= 1_500);
  record.add(...entry(9_000));
  expect(record.length).toBe(2_001);
  expect([...record.select(all)]).toEqual([...given.slice(1_500), entry(9_000)]);
});

it("returns the entries from the time of selection", () => {
  const record = recordOf([entry(1), entry(2)]);
  const asked = record.select(all);
  record.add(...entry(3));
  record.retainWhere((mark) => mark === 3);
  expect([asked.length, [...asked]]).toEqual([2, [entry(1), entry(2)]]);
});
