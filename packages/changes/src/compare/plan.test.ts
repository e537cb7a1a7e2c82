// Which results a plan keeps, and why it computes the others: single cases, and seeded histories that are
// checked against what each call really read. No folder is involved.
import fc from "fast-check";
import { expect, test } from "vitest";
import type { AttemptLine } from "../model/observed-lines.js";
import { type Asked, SimulatedRun } from "./fixtures/simulated-run.js";
import { planText } from "./plan-text.js";

const inputs = ["a", "b", "c"];
const update = { update: true };

function finished(observed = (_: SimulatedRun, __: string): Partial<AttemptLine> => ({})) {
  const run = new SimulatedRun(inputs, "a.dat, b.dat, c.dat, d.dat, atlas, a.extra");
  return run.run((input) => observed(run, input));
}

test("nothing is computed again after files were only touched", () => {
  const run = finished((one) => ({ used: one.seen("file atlas") }));
  run.edit("a.dat=1, atlas=1");
  expect(run.plan(update)).toMatchObject({ kept: 3, pending: [], isRevised: false });
  expect(run.verdicts({})).toEqual([]);
});

test("an edit stops a plain resume, outdates one call, and changes nothing that readers see", () => {
  const run = finished();
  run.edit("b.dat=2");
  run.inputs = ["d", "b", "a"];
  expect(run.verdicts({})).toEqual(["blocking 1: b.dat changed"]);
  expect(run.plan(update)).toMatchObject({ kept: 1, added: 1, removed: 1, pending: [3, 1] });
  expect(run.verdicts()).toEqual(["outdated 1: b.dat changed"]);
  expect(run.done).toEqual(inputs);
});

test("a file that a call has opened stops a resume like one that it names", () => {
  const run = finished((one, input) =>
    input === "a" ? { used: one.seen("file a.extra, file atlas") } : {},
  );
  run.edit("a.extra=2");
  expect(run.verdicts({})).toEqual(["blocking 0: a.extra changed"]);
  expect(run.verdicts()).toEqual(["outdated 0: a.extra changed"]);
  run.edit("a.extra=1, atlas=2");
  expect(run.verdicts({})).toEqual(["blocking 0: atlas changed"]);
});

/** Call 0 is current, 1 outdated, 2 doubtful, and 3 both. */
function withAllVerdicts() {
  const run = new SimulatedRun(["a", "b", "c", "d"], "a.dat, b.dat, c.dat, d.dat, raw/1.csv");
  run.run((input) => (input >= "c" ? { used: run.seen("listing raw") } : {}));
  run.edit("b.dat=2, d.dat=2, raw/2.csv");
  return run;
}

const blocking = ["blocking 1: b.dat changed", "blocking 3: d.dat changed"];
const outdated = ["outdated 1: b.dat changed", "outdated 3: d.dat changed"];
const [doubtful, redone] = ["doubtful 2: raw/2.csv is new", "outdated 2: raw/2.csv is new"];

test.each<[string, Asked, string[], number[]]>([
  ["a repeat", {}, [...blocking, doubtful], []],
  ["an update", update, [...outdated, doubtful], [1, 3]],
  ["a repeat that redoes doubts", { redoesDoubtful: true }, [redone, ...blocking], [2]],
  [
    "an update that redoes doubts",
    { ...update, redoesDoubtful: true },
    [...outdated, redone],
    [1, 2, 3],
  ],
  ["a repeat that accepts changes", { accepts: "all" }, [], []],
  ["an update that accepts changes", { ...update, accepts: "doubts" }, outdated, [1, 3]],
  ["a repeat that accepts new code", { acceptsNewCode: true }, [...blocking, doubtful], []],
])("what %s does with current, outdated and doubtful results", (_, asked, verdicts, pending) => {
  const run = withAllVerdicts();
  expect(run.verdicts(asked).sort()).toEqual(verdicts.toSorted());
  expect(run.plan(asked).pending).toEqual(pending);
});

test("the summary of a plan does not count doubtful results as kept", () => {
  expect(planText(withAllVerdicts().plan(update))).toBe(
    "1 kept, 0 new, 2 outdated (b.dat changed; d.dat changed), 1 doubtful (raw/2.csv is new)",
  );
});

test("nobody is asked twice about an accepted change, but again about the next", () => {
  const run = withAllVerdicts();
  expect(Object.fromEntries(run.plan({ accepts: "all" }).accepted)).toEqual({
    "b.dat changed": [1],
    "raw/2.csv is new": [2, 3],
    "d.dat changed": [3],
  });
  expect(run.accept({ accepts: "all" })).toEqual([]);
  expect([run.verdicts({}), run.verdicts()]).toEqual([[], []]);
  run.edit("b.dat=3, raw/3.csv");
  expect(run.verdicts()).toEqual(["outdated 1: b.dat changed", "doubtful 2,3: raw/3.csv is new"]);
  run.edit("b.dat=1, d.dat=1, -raw/2.csv, -raw/3.csv");
  expect(run.verdicts()).toEqual([]);
});

test("a change that was accepted for a result is not accepted for its successor", () => {
  const run = finished();
  run.edit("b.dat=2");
  run.accept({ accepts: "all" });
  run.edit("b.dat=3");
  run.run();
  run.edit("b.dat=2");
  expect(run.verdicts()).toEqual(["outdated 1: b.dat changed"]);
});

test("after an undone edit results count again, unless their outputs have been overwritten", () => {
  const run = finished((one, input) => ({ outputs: [one.output(`${input}.out`, "whole")] }));
  run.code = "second";
  expect(run.accept()).toEqual(inputs);
  expect(run.done).toEqual([]);
  run.start("a");
  run.edit("a.out=half");
  run.start("b");
  run.failUntouched("c");
  run.code = "first";
  const plan = run.plan();
  expect(plan).toMatchObject({ kept: 2, unfinished: 1 });
  expect([...plan.restored.keys()]).toEqual([1]);
});

test("an undone edit does not restore a call whose output another has overwritten", () => {
  const run = finished((one, input) => ({ outputs: [one.output(`${input}.out`, "whole")] }));
  run.code = "second";
  run.accept();
  run.compute("b", { state: "failed", outputs: [run.output("a.out", "of b")] });
  run.start("a");
  run.code = "first";
  expect(run.accept()).toEqual(["a"]);
});

test("a call runs again once the call that overwrote its output is corrected", () => {
  const run = finished((one, input) => ({ outputs: [one.output(`${input}.out`, "whole")] }));
  run.edit("b.dat=wrong");
  expect(run.accept()).toEqual(["b"]);
  run.compute("b", { outputs: [run.output("a.out", "of b")] });
  expect(run.verdicts()).toEqual([]);
  run.edit("b.dat=right");
  expect(run.verdicts()).toEqual([
    "outdated 0: a.out was overwritten",
    "outdated 1: b.dat changed",
  ]);
  expect(run.accept()).toEqual(["a", "b"]);
  for (const one of "ab") run.compute(one, { outputs: [run.output(`${one}.out`, "again")] });
  expect(run.verdicts()).toEqual([]);
});

test.each([
  ["its input is replaced", (run: SimulatedRun) => (run.inputs = ["a", "d", "c"]), ["a", "d"]],
  ["its data are corrected", (run: SimulatedRun) => run.edit("b.dat=right"), ["a", "b"]],
])("a call that shared its output with another from the start runs again if %s", (_, edit, due) => {
  const run = finished((one, input) => ({
    outputs: [one.output(input === "c" ? "c.out" : "a.out", input)],
  }));
  expect(run.verdicts()).toEqual([]);
  edit(run);
  expect(run.accept()).toEqual(due);
  for (const one of due) run.compute(one, { outputs: [run.output(`${one}.out`, "again")] });
  expect(run.verdicts()).toEqual([]);
});

test("a scratch file outdates nothing while the other calls only repeat their work", () => {
  const run = finished((one, input) => ({ outputs: [one.output("scratch", input)] }));
  expect(run.accept({ redo: new Set([1, 2]) })).toEqual(["b", "c"]);
  run.compute("b", { state: "failed", outputs: [run.output("scratch", "again")] });
  expect(run.accept()).toEqual(["b", "c"]);
});

test("a scratch file outdates nothing while calls are corrected one at a time", () => {
  const run = finished((one, input) => ({ outputs: [one.output("scratch", input)] }));
  for (const [input, content] of [
    ["a", 1],
    ["b", 1],
    ["c", 1],
    ["b", 2],
    ["c", 2],
  ] as const) {
    run.edit(`${input}.dat=corrected${content}`);
    expect(run.accept()).toEqual([input]);
    run.compute(input, { outputs: [run.output("scratch", `${input}${content}`)] });
  }
});

test("a call that was to be redone stays pending when the run is interrupted", () => {
  const run = finished();
  expect(run.accept({ redo: new Set([1]) })).toEqual(["b"]);
  expect(run.accept({})).toEqual(["b"]);
  run.compute("b");
  expect(run.plan(update).pending).toEqual([]);
});

test("a resume goes on with an interrupted update", () => {
  const run = withAllVerdicts();
  expect(run.accept({ ...update, redoesDoubtful: true })).toEqual(["b", "c", "d"]);
  run.compute("b");
  expect(run.verdicts({})).toEqual([redone, "outdated 3: d.dat changed"]);
  expect(run.accept({})).toEqual(["c", "d"]);
});

test("accepted code keeps the results until an update", () => {
  const run = finished();
  run.code = "second";
  expect(run.verdicts({})).toEqual(["blockingCode 0,1,2: the code changed"]);
  expect(run.accept({ acceptsNewCode: true })).toEqual([]);
  expect(run.verdicts({})).toEqual([]);
  expect(run.plan({ update: true, acceptsNewCode: true }).pending).toEqual([]);
  expect(run.verdicts()).toEqual(["outdated 0,1,2: made by an earlier version of the code"]);
});

test("each result keeps the version of a file that it read", () => {
  const run = finished((one, input) => {
    if (input === "b") one.edit("atlas=2");
    return { used: one.seen("file atlas") };
  });
  expect(run.verdicts({})).toEqual(["blocking 0: atlas changed"]);
  expect(run.verdicts()).toEqual(["outdated 0: atlas changed"]);
  run.ignored.add("atlas");
  expect(run.verdicts()).toEqual([]);
});

test("a file that one call opened counts for the later calls of its process only", () => {
  const run = finished((one, input) => {
    const used = input === "b" ? one.seen("file atlas") : [];
    return { process: "first", used, persistent: used };
  });
  run.edit("atlas=2");
  expect(run.verdicts()).toEqual(["outdated 1,2: atlas changed"]);
});

test("a module that one call imported counts for all", () => {
  const run = finished((one, input) => (input === "c" ? { common: one.seen("module atlas") } : {}));
  expect(run.verdicts()).toEqual([]);
  run.edit("atlas=2");
  expect(run.verdicts()).toEqual(["outdated 0,1,2: atlas changed"]);
});

test("a file that calls overwrite in turn is not a dependency, even if their process has read it", () => {
  const run = finished((one, input) => ({
    process: "first",
    persistent: one.seen("file atlas"),
    outputs: [one.output("atlas", input)],
  }));
  run.edit("atlas=2");
  expect(run.verdicts()).toEqual([]);
});

test("a cache that one call wrote passes changes on to the calls that read it", () => {
  const run = finished((one, input) => {
    if (input !== "a") return { used: one.seen("file cache") };
    const used = one.seen("file atlas");
    return { process: "first", used, persistent: used, outputs: [one.output("cache", "from 1")] };
  });
  expect(run.verdicts()).toEqual([]);
  run.edit("a.dat=2");
  expect(run.verdicts()).toEqual([
    "outdated 0,1,2: a.dat changed",
    "stuck on cache: a.dat changed",
  ]);
  run.edit("a.dat=1, atlas=2");
  expect(run.verdicts()).toEqual([
    "outdated 0,1,2: atlas changed",
    "stuck on cache: atlas changed",
  ]);
  run.edit("atlas=1, cache=edited");
  expect(run.verdicts()).toEqual(["outdated 1,2: cache changed"]);
});

test.each([
  [["b"], ["outdated 1: b.dat changed"]],
  [inputs, inputs.map((input, at) => `outdated ${at}: ${input}.dat changed`)],
])("a file that somebody else changes during its call is an edit: %j", (changed, verdicts) => {
  const run = finished((one, input) => {
    const used = one.seen(`named ${input}.dat`);
    if (changed.includes(input)) one.edit(`${input}.dat=2`);
    return { used };
  });
  expect(run.verdicts()).toEqual(verdicts);
});

test("a call that starts after an edit of its file has the edited version", () => {
  const run = finished((one, input) => {
    if (input === "a") one.edit("b.dat=2");
    return { used: one.seen(`named ${input}.dat`) };
  });
  expect(run.verdicts()).toEqual([]);
  run.edit("b.dat=1");
  expect(run.verdicts()).toEqual(["outdated 1: b.dat changed"]);
});

test("a call that returns to the inputs runs again if another has written its output meanwhile", () => {
  const run = finished((one, input) =>
    input === "a" ? { outputs: [one.output("a.extra", "a")] } : {},
  );
  run.inputs = ["b", "c"];
  run.accept();
  run.inputs = inputs;
  expect(run.verdicts()).toEqual([]);
  run.inputs = ["b", "c", "d"];
  run.run(() => ({ outputs: [run.output("a.extra", "d")] }));
  run.inputs = inputs;
  expect(run.verdicts()).toEqual(["outdated 0: a.extra was overwritten"]);
});

test("a call that returns to the inputs runs again if its output was edited meanwhile", () => {
  const run = finished((one, input) =>
    input === "a"
      ? { outputs: [one.output("a.extra", "a")], used: one.seen("output a.extra") }
      : {},
  );
  run.inputs = ["b", "c"];
  run.accept();
  run.inputs = inputs;
  run.edit("a.extra=2");
  expect(run.verdicts()).toEqual(["outdated 0: a.extra was overwritten"]);
});

const everyInput = ["a", "b", "c", "d"];
const content = fc.constantFrom("1", "2", "3");
const event = fc.oneof(
  fc.record({ type: fc.constant("edit"), input: fc.constantFrom(...everyInput), content }),
  fc.record({ type: fc.constantFrom("edit-atlas", "edit-code"), content }),
  fc.record({
    type: fc.constant("inputs"),
    list: fc.shuffledSubarray(everyInput, { minLength: 1 }),
  }),
  fc.record({ type: fc.constantFrom("update", "compute", "compute", "compute", "kill") }),
);

test("an update computes exactly the calls that would now read something else, or were interrupted", () => {
  const history = fc.property(fc.array(event, { maxLength: 60, size: "max" }), (events) => {
    const run = new SimulatedRun(inputs, "atlas, a.dat, b.dat, c.dat, d.dat");
    const wouldUse = (input: string, code: string) =>
      [...run.seen(`module ${input}.dat, module atlas`).map(([, , hash]) => hash), code].join();
    const used = new Map<string, string>();
    let submitted = { code: run.code, waiting: [] as string[] };
    for (const one of [{ type: "update" } as const, ...events, { type: "update" } as const]) {
      if (one.type === "edit") run.write(`${one.input}.dat`, one.content);
      else if (one.type === "edit-atlas") run.write("atlas", one.content);
      else if (one.type === "edit-code") run.code = one.content;
      else if (one.type === "inputs") run.inputs = one.list;
      else if (one.type === "update") {
        expect(run.plan(update).doubtful.size).toBe(0);
        submitted = { code: run.code, waiting: run.accept() };
        const isStale = (input: string) => used.get(input) !== wouldUse(input, run.code);
        expect(submitted.waiting).toEqual(run.inputs.filter(isStale));
        expect(run.done).toEqual(run.inputs.filter((input) => !isStale(input)));
      } else if (submitted.waiting.length > 0) {
        const input = submitted.waiting.shift() as string;
        if (one.type === "kill") run.start(input);
        else run.compute(input, { used: run.seen(`named ${input}.dat, file atlas`) });
        used.set(input, one.type === "kill" ? "half written" : wouldUse(input, submitted.code));
      }
    }
  });
  fc.assert(history, { numRuns: 300 });
});
