// A worker cannot spill the arguments and functions of its tasks, so it gets no more of them than it has
// room for.
import { expect, it } from "vitest";
import { perform } from "../../scenarios/commands.js";
import { parseCommand } from "../../scenarios/script.js";
import { World } from "../../scenarios/world.js";

/** One worker of 100 MB with one thread: room for 10 MB of arguments, and for templates of 5 MB twice. */
function cluster() {
  const world = new World();
  const send = (...lines: string[]) => {
    for (const line of lines) perform(world, parseCommand(line));
    world.settle();
  };
  send("worker w limit=100000000", "client c");
  const worker = world.state.aliases.get("w")!;
  /** Ends all tasks. @returns how many they were, and the most that the worker had */
  const finish = () => {
    let [ended, most] = [0, 0];
    for (const { key } of worker.processing) {
      [ended, most] = [ended + 1, Math.max(most, worker.processing.size)];
      send(`finish w ${key} took=0.0001`);
    }
    return { ended, most };
  };
  const run = (graph: string) => {
    send(`graph c ${graph}`);
    return finish();
  };
  return { world, send, finish, run, templates: () => [...worker.templates.keys()] };
}

const users = Array.from({ length: 40 }, (_, i) => `use-${i}(x-${i})`).join(" ");

it("evicts the oldest large templates, and keeps small ones", () => {
  const { run, templates } = cluster();
  run("first template=small:100");
  for (const round of [1, 2, 3, 4]) run(`round${round}[3] template=t${round}:2000000`);
  expect(templates()).toEqual(["small", "t3", "t4"]);
  run("again template=t1:2000000");
  expect(templates()).toEqual(["small", "t4", "t1"]);
});

it("keeps a template of any size when small ones are added", () => {
  const { run, templates } = cluster();
  run("a template=model:20000000");
  run("b template=small:100");
  expect(templates()).toEqual(["model", "small"]);
});

it("keeps large templates whose tasks take turns", () => {
  const { send, templates } = cluster();
  send("graph c x[3] template=one:9000000");
  send("graph c urgent template=other:9000000 priority=1");
  send("finish w x-0 took=1");
  expect(templates()).toEqual(["one", "other"]);
});

it("sends 16 MiB of short tasks in advance", () => {
  expect(cluster().run(`x[40] item=${2 ** 21}`)).toEqual({ ended: 40, most: 8 });
});

it.each([
  [2_000, 39],
  [2 ** 22, 4],
])("sends tasks with inputs and %i bytes of arguments %i at a time", (bytes, most) => {
  const { run } = cluster();
  run("x[40]");
  expect(run(`${users} item=${bytes}`)).toEqual({ ended: 40, most });
});

it("applies the same limits to tasks that waited for a worker", () => {
  const { run, send, finish } = cluster();
  run("x[40]");
  send("status w paused");
  expect(run(`${users} item=${2 ** 22}`).ended).toBe(0);
  send("status w running");
  expect(finish()).toEqual({ ended: 40, most: 4 });
});

it.each([
  [1_000, 2],
  [1_000_000, 0],
])("with arguments of %i bytes, sends %i tasks of a chain ahead", (bytes, ahead) => {
  const { world, send } = cluster();
  send(`graph c a b(a) c(b) item=${bytes}`);
  expect(world.state.sentAhead.size).toBe(ahead);
});
