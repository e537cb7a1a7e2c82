// A function for a team can be tried alone, and misuse is reported as in a team.
import { expect, test } from "vitest";
import { soloCommunicator } from "./communicator.js";

const comm = soloCommunicator();

test("a team of one returns its own values, copying typed arrays", () => {
  const mine = Float64Array.of(1, 2);
  const sum = comm.allreduce(mine);
  mine[0] = 9;
  expect(sum).toEqual(Float64Array.of(1, 2));
  expect([comm.rank, comm.size, comm.handle]).toEqual([0, 1, undefined]);
  expect(comm.bcast("a")).toBe("a");
  expect(comm.gather(5)).toEqual([5]);
  expect(comm.allgather({ a: 1 })).toEqual([{ a: 1 }]);
  expect(comm.scatter(["mine"])).toBe("mine");
  expect(comm.reduce("x", (left, right) => left + right)).toBe("x");
  comm.barrier();
  expect(comm.split(3).size).toBe(1);
  expect(comm.split(undefined)).toBeUndefined();
});

test.each([
  [
    "a root that is not there",
    () => comm.bcast(1, 1),
    /no member 1 in this team: there are only 0/,
  ],
  ["too many shares", () => comm.scatter([1, 2]), /2 values for 1 member/],
  ["a sum of texts", () => comm.allreduce("x"), /"sum" is for numbers and typed arrays/],
  ["an unknown reduction", () => comm.reduce(1, "mean" as "sum"), /no reduction "mean"/],
  ["a colour below 0", () => comm.split(-1), /colour is a whole number/],
  ["a message to oneself", () => comm.send(1, 0), /one member, so it cannot send/],
])("refuses %s", (_what, use, message) => {
  expect(use).toThrow(message);
});
