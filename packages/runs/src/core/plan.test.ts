// Which results a plan keeps, and why it computes the others: single cases, and seeded histories that are
// checked against what each call really read. No folder is involved.
import fc from "fast-check";
import { expect, test } from "vitest";
import { SimulatedRun } from "./fixtures/simulated-run.js";
import type { FilesLine } from "./observed-lines.js";

const inputs = ["a", "b", "c"];
const update = { update: true };

function finished(observed = (_: SimulatedRun, __: string): Partial<FilesLine> => ({})) {
  const run = new SimulatedRun(inputs);
  for (const path of ["a.dat", "b.dat", "c.dat", "d.dat", "atlas", "a.extra"]) run.write(path, "1");
  for (const input of run.accept()) run.compute(input, observed(run, input));
  return run;
}

const outdatedIn = (run: SimulatedRun) => Object.fromEntries(run.plan(update).outdated);

test("nothing is computed again after files were only touched", () => {
  const run = finished();
  run.write("a.dat", "1");
  expect(run.plan(update)).toMatchObject({ kept: 3, pending: [], isRevised: false, warnings: [] });
});

test("an edit stops a plain resume, outdates one call, and changes nothing that readers see", () => {
  const run = finished();
  run.write("b.dat", "2");
  run.inputs = ["d", "b", "a"];
  expect(run.plan().blocking).toEqual(new Map([["b.dat changed", [1]]]));
  expect(run.plan(update)).toMatchObject({ kept: 1, added: 1, removed: 1, pending: [3, 1] });
  expect(outdatedIn(run)).toEqual({ "b.dat changed": [1] });
  expect(run.done).toEqual(inputs);
});

const seenNatively = (run: SimulatedRun, path: string, how: "native" | "rewritten" = "native") =>
  run.readsOf(path).map(([, version]) => [path, version, how] as const);

test("a file that only the preloaded library has seen warns even a strict map, and hides no other change", () => {
  const run = finished((run, input) => ({
    reads: input === "a" ? [...seenNatively(run, "a.extra"), ...run.readsOf("atlas")] : [],
  }));
  run.write("a.extra", "2");
  for (const asked of [{}, { update: true, isRepeat: true }]) {
    const { kept, blocking, warnings } = run.plan({ ...asked, isStrict: true });
    expect([kept, blocking.size]).toEqual([3, 0]);
    expect(warnings.join()).toContain("a.extra changed: call 0");
  }
  expect(outdatedIn(run)).toEqual({ "a.extra changed": [0] });
  run.write("atlas", "2");
  expect(run.plan({ isStrict: true }).blocking).toEqual(new Map([["atlas changed", [0]]]));
});

test("a file that one call rewrites is its input, and one that several rewrite is not", () => {
  const run = finished((run, input) => {
    const paths = input === "a" ? ["a.extra", "atlas"] : ["atlas"];
    for (const path of paths) run.write(path, input);
    return { reads: paths.flatMap((path) => seenNatively(run, path, "rewritten")), wrote: paths };
  });
  expect(outdatedIn(run)).toEqual({});
  run.write("a.extra", "corrected");
  run.write("atlas", "sorted");
  expect(outdatedIn(run)).toEqual({ "a.extra changed": [0] });
});

test("after an undone edit results count again, unless their calls may have written something", () => {
  const run = finished();
  run.code = "second";
  expect(run.accept()).toEqual(inputs);
  expect(run.done).toEqual([]);
  run.start("a");
  run.failUntouched("b");
  run.code = "first";
  expect(run.plan()).toMatchObject({ kept: 2, unfinished: 1, pending: [0] });
  run.accept({});
  expect(run.done).toEqual(["b", "c"]);
});

test("a call that was to be redone stays pending when the run is interrupted", () => {
  const run = finished();
  expect(run.accept({ redo: new Set([1]) })).toEqual(["b"]);
  expect(run.accept({})).toEqual(["b"]);
  run.compute("b");
  expect(run.plan(update).pending).toEqual([]);
});

test("accepted code keeps the results until an update", () => {
  const run = finished();
  run.code = "second";
  expect(run.accept({ acceptsNewCode: true })).toEqual([]);
  expect(run.plan({ update: true, acceptsNewCode: true }).pending).toEqual([]);
  expect(run.plan(update).pending).toEqual([0, 1, 2]);
});

test("each result keeps the version of a file that it read", () => {
  const run = finished((one, input) => {
    if (input === "b") one.write("atlas", "2");
    return { reads: one.readsOf("atlas") };
  });
  expect(run.plan().blocking.size).toBe(0);
  expect(run.plan().warnings).toEqual([expect.stringContaining("atlas changed: call 0")]);
  expect(outdatedIn(run)).toEqual({ "atlas changed": [0] });
  run.ignored.add("atlas");
  expect(outdatedIn(run)).toEqual({});
});

test("a file that one call opened counts for the later calls of its process only", () => {
  const run = finished((one, input) => {
    const reads = input === "b" ? one.readsOf("atlas") : [];
    return { process: "first", reads, lasting: reads };
  });
  run.write("atlas", "2");
  expect(outdatedIn(run)).toEqual({ "atlas changed": [1, 2] });
});

test("a module that one call imported counts for all", () => {
  const run = finished((_, input) => (input === "c" ? { modules: [["atlas", "1"]] } : {}));
  expect(outdatedIn(run)).toEqual({});
  run.write("atlas", "2");
  expect(outdatedIn(run)).toEqual({ "atlas changed": [0, 1, 2] });
});

test("files that calls write are not dependencies, and deleted inputs only warn", () => {
  const run = finished((one) => ({
    process: "first",
    lasting: one.readsOf("atlas"),
    wrote: ["atlas"],
  }));
  run.write("atlas", "2");
  run.present.set("a.dat", undefined);
  expect(run.plan(update)).toMatchObject({ kept: 3, warnings: [expect.stringMatching(/a\.dat$/)] });
});

test("a cache that one call wrote passes changes on to the calls that read it", () => {
  const run = finished((one, input) => {
    if (input !== "a") return { reads: one.readsOf("cache") };
    const reads = one.readsOf("atlas");
    one.write("cache", "from 1");
    return { process: "first", reads, lasting: reads, wrote: ["cache"] };
  });
  expect(outdatedIn(run)).toEqual({});
  run.write("a.dat", "2");
  expect(outdatedIn(run)).toEqual({ "a.dat changed": [0] });
  run.write("a.dat", "1");
  run.write("atlas", "2");
  expect(outdatedIn(run)).toEqual({ "atlas changed": [0, 1, 2] });
  run.write("atlas", "1");
  run.write("cache", "edited");
  expect(outdatedIn(run)).toEqual({ "cache changed": [1, 2] });
});

test("a file that changes during its call is an edit, unless most calls' files do", () => {
  const changing = (changes: (input: string) => boolean) =>
    finished((one, input) => {
      const named = one.readsOf(`${input}.dat`);
      if (!changes(input)) return {};
      one.write(`${input}.dat`, "2");
      return { named, changed: [`${input}.dat`] };
    });
  expect(outdatedIn(changing((input) => input === "b"))).toEqual({ "b.dat changed": [1] });
  const warnings = [expect.stringContaining("counts as output")];
  expect(changing(() => true).plan(update)).toMatchObject({ kept: 3, warnings });
});

test("a call that returns to the inputs runs again if another has written its output meanwhile", () => {
  const run = finished((_, input) => (input === "a" ? { wrote: ["a.extra"] } : {}));
  run.inputs = ["b", "c"];
  run.accept();
  run.inputs = inputs;
  expect(outdatedIn(run)).toEqual({});
  run.write("a.extra", "2");
  expect(outdatedIn(run)).toEqual({ "a.extra was overwritten": [0] });
});

test("other package versions are reported, and outdate nothing", () => {
  const run = finished((_, input) => ({
    environment: { version: "3.12.1", packages: { numpy: input === "a" ? "1.26.4" : "2.1.0" } },
  }));
  const warnings = [expect.stringContaining("numpy (1.26.4, 2.1.0)")];
  expect(run.plan(update)).toMatchObject({ kept: 3, warnings });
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
    const run = new SimulatedRun(inputs);
    for (const path of ["atlas", ...everyInput.map((input) => `${input}.dat`)])
      run.write(path, "1");
    const wouldUse = (input: string, code: string) =>
      [...run.readsOf(`${input}.dat`, "atlas").map(([, { sha256 }]) => sha256), code].join();
    const used = new Map<string, string>();
    let submitted = { code: run.code, waiting: [] as string[] };
    for (const one of [{ type: "update" } as const, ...events, { type: "update" } as const]) {
      if (one.type === "edit") run.write(`${one.input}.dat`, one.content);
      else if (one.type === "edit-atlas") run.write("atlas", one.content);
      else if (one.type === "edit-code") run.code = one.content;
      else if (one.type === "inputs") run.inputs = one.list;
      else if (one.type === "update") {
        submitted = { code: run.code, waiting: run.accept() };
        const isStale = (input: string) => used.get(input) !== wouldUse(input, run.code);
        expect(submitted.waiting).toEqual(run.inputs.filter(isStale));
        expect(run.done).toEqual(run.inputs.filter((input) => !isStale(input)));
      } else if (submitted.waiting.length > 0) {
        const input = submitted.waiting.shift() as string;
        if (one.type === "kill") run.start(input);
        else run.compute(input, { reads: run.readsOf("atlas") });
        used.set(input, one.type === "kill" ? "half written" : wouldUse(input, submitted.code));
      }
    }
  });
  fc.assert(history, { numRuns: 300 });
});
