// Tasks whose results meet run on one worker where that pays, and never at the price of an idle
// worker, a user's priority, or a long wait.
import fc from "fast-check";
import { expect, it } from "vitest";
import { perform } from "../../scenarios/commands.js";
import { parseCommand } from "../../scenarios/script.js";
import { World } from "../../scenarios/world.js";

const range = (length: number, from = 0) => Array.from({ length }, (_, i) => from + i);
const named = (name: string, length: number, from = 0) =>
  range(length, from).map((i) => `${name}-${i}`);

/** `count` sums of `size` inputs each. */
const sums = (count: number, size: number, input = "load") =>
  range(count)
    .map((i) => `sum-${i}(${named(input, size, i * size)})`)
    .join(" ");

/** Workers of one thread, and a scheduler that has seen one `load` end like all tasks will. */
function cluster(workers: number, ending = "took=0.2 nbytes=50000000") {
  const world = new World();
  const send = (...lines: string[]) => {
    for (const line of lines) perform(world, parseCommand(line));
    world.settle();
  };
  const names = range(workers).map((i) => `w${i}`);
  const at = (name: string) =>
    [...(world.state.aliases.get(name)?.processing ?? [])].map(({ key }) => key as string);
  const ranOn = new Map<string, string>();
  /** Each of these workers ends a task; false if none had any. */
  const round = (some = names) => {
    const busy = some.filter((name) => at(name).length > 0);
    for (const name of busy) ranOn.set(at(name)[0]!, name);
    send(...busy.map((name) => `finish ${name} ${at(name)[0]} ${ending}`));
    return busy.length > 0;
  };
  const finish = () => {
    while (round());
  };
  /** How many of the sums have inputs from several workers. */
  const split = (count: number, size: number) =>
    range(count).filter(
      (i) => new Set(named("load", size, i * size).map((key) => ranOn.get(key))).size > 1,
    ).length;
  send(...names.map((name) => `worker ${name}`), "client c", "graph c load-99999");
  finish();
  ranOn.clear();
  return { world, send, names, at, ranOn, round, finish, split };
}

it.each([
  [2, 2],
  [4, 8],
  [50, 4],
])("computes all inputs of a sum on one of %i workers, %i at a time", (workers, size) => {
  const { send, finish, split, ranOn } = cluster(workers);
  const count = 3 * workers;
  send(`graph c load[${count * size}] ${sums(count, size)}`);
  finish();
  expect([ranOn.size, split(count, size)]).toEqual([count * (size + 1), 0]);
});

it("finds siblings through the steps between them and their join", () => {
  const { send, finish, split, ranOn } = cluster(2);
  const steps = range(16).map((i) => `clean-${i}(load-${i}) count-${i}(clean-${i})`);
  send(`graph c load[16] ${steps.join(" ")} ${sums(4, 4, "count")}`);
  finish();
  expect([ranOn.size, split(4, 4)]).toEqual([52, 0]);
});

it("pairs the calls of two maps that a third one joins", () => {
  const { send, finish, ranOn } = cluster(3);
  const products = range(20).map((i) => `dot-${i}(load-${i},load-${i + 20})`);
  send("graph c load[40]");
  send(`graph c ${products.join(" ")}`);
  finish();
  // Three had begun before anybody knew, and the last ones are shared out.
  const apart = range(12, 3).filter((i) => ranOn.get(`load-${i}`) !== ranOn.get(`load-${i + 20}`));
  expect([ranOn.size, apart]).toEqual([60, []]);
});

it("leaves no worker idle for the sake of siblings", () => {
  const { send, names, at } = cluster(8);
  send(`graph c load[8] ${sums(1, 8)}`);
  expect(names.flatMap(at).sort()).toEqual(named("load", 8));
});

it("runs long tasks with small results in their order", () => {
  const { send, names, at } = cluster(4, "took=60 nbytes=1000");
  send(`graph c load[16] ${sums(4, 4)}`);
  expect(names.flatMap(at).sort()).toEqual(named("load", 4));
});

it.each([
  ["of unknown length", "other[2] both(other-0,other-1)"],
  ["of lower priority", "load-8 load-9 both(load-8,load-9) priority=-1"],
])("lets no later tasks %s pass", (_, later) => {
  const { send, round, ranOn } = cluster(2);
  send(`graph c load[4] ${sums(1, 4)}`, `graph c ${later}`);
  round();
  round();
  expect([...ranOn.keys()].sort()).toEqual(named("load", 4));
});

it("gives a worker an urgent task before its siblings", () => {
  const { send, at, round } = cluster(1);
  send(`graph c load[4] ${sums(1, 4)}`);
  send("graph c urgent priority=1");
  round();
  expect(at("w0")).toEqual(["urgent"]);
});

it("reassigns the tasks queued for a stuck worker", () => {
  const { send, at, round, names, ranOn } = cluster(2);
  send(`graph c load[640] ${sums(20, 32)}`);
  const others = names.filter((name) => !at(name).includes("load-0"));
  while (round(others));
  expect(named("load", 640).filter((key) => !ranOn.has(key))).toEqual(["load-0"]);
});

it("completes while workers leave and sums are released or postponed", () => {
  const mishap = fc.tuple(
    fc.constantFrom("round", "round", "round", "lose", "release", "postpone"),
    fc.nat(11),
  );
  fc.assert(
    fc.property(fc.array(mishap, { minLength: 10, maxLength: 40 }), (mishaps) => {
      const { world, send, round, finish } = cluster(3);
      const wanted = new Set(named("sum", 12));
      send(`graph c load[48] ${sums(12, 4)} want=${[...wanted]}`);
      // More losses would convict a task.
      let losses = 2;
      for (const [kind, i] of mishaps) {
        const name = `w${i % 3}`;
        if (kind === "lose" && losses-- > 0)
          send(`lose ${name}`, `worker ${name} server=${losses}`);
        else if (kind === "release" && wanted.delete(`sum-${i}`)) send(`release c sum-${i}`);
        else if (kind === "postpone")
          send(`graph c load-${4 * i + 3}`, `postpone c load-${4 * i + 3}`);
        else round([name]);
      }
      finish();
      const undone = [...wanted].filter(
        (key) => world.state.tasks.get(key as never)?.state !== "memory",
      );
      expect(undone).toEqual([]);
    }),
    { numRuns: 50 },
  );
});
