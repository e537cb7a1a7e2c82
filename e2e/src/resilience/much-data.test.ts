// A program may send a worker more data than its memory holds, piece by piece, by any route. A real
// worker gets twice its limit, and must give correct results without a restart. gigabytes.test.ts
// has more routes.
import { each, ParallelMap } from "@acme/client";
import { expect, it } from "vitest";
import { dataOf, expectRounds, quietly, rounds, upTo } from "./rounds.js";

const last = (data: Uint8Array) => data.at(-1);

/** Calls before those of the rounds, from which a map learns that all is quick and small. */
const early = 3_000;

it("runs a map whose arguments become large", () =>
  expectRounds(async (client) => {
    const inputs = [...upTo(early).map(() => new Uint8Array(1)), ...rounds.map(dataOf)];
    return (await new ParallelMap(last, inputs).compute({ client, ...quietly })).slice(early);
  }));

it("reads a generator of large values only as calls progress", () =>
  expectRounds(async (client) => {
    const values: unknown[] = [];
    let [done, ahead] = [0, 0];
    function* read() {
      for (const round of rounds) {
        ahead = Math.max(ahead, round - done);
        yield dataOf(round);
      }
    }
    for await (const call of new ParallelMap(last, each(read)).run({ client, ...quietly })) {
      if (call.status === "done") values[call.index] = call.value;
      done += 1;
    }
    expect(ahead).toBeLessThan(60);
    return values;
  }));

it.each([true, false])("accepts many scatters at once; directToWorkers: %s", (isDirect) =>
  expectRounds(async (client) => {
    const futures = await Promise.all(rounds.map((i) => client.scatter(dataOf(i))));
    return client.gather(client.map(last, [futures]));
  }, isDirect),
);
