// Modules that were edited after an executor had loaded them: a task that needs them as they are
// now goes back unstarted and the executor is replaced. Real threads and processes, programs of
// their own.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Serialized } from "@acme/protocol";
import { afterAll, afterEach, expect, it, vi } from "vitest";
import { Room } from "./fixtures/room.js";

vi.setConfig({ testTimeout: 60_000 });

let room: Room;
afterEach(() => room.close());
const folder = mkdtempSync(join(tmpdir(), "acme-edited-"));
afterAll(() => rmSync(folder, { recursive: true }));

const functions = {
  closure: "{ fn: (x) => k(x), args: [item(0)] }",
  exported: "{ fn: k, args: [item(0)] }",
  "exported, with an edit further away": "{ fn: far, args: [item(0)] }",
  argument: "{ fn: (x, f) => f(x), args: [item(0), (x) => far(x)] }",
};

/** Writes the module, and teaches a function that a new program packs. */
function teach(name: keyof typeof functions, factor: number): string {
  const serialize = new URL("../../../serialize/dist/index.js", import.meta.url);
  const files = {
    "near.mjs": `export const k = (x) => x * ${factor};`,
    "far.mjs": 'import { k } from "./near.mjs"; export const far = (x) => k(x);',
    "pack.mjs": `
      import { encodeTemplate, item } from "${serialize}";
      import { far } from "./far.mjs";
      import { k } from "./near.mjs";
      const { id, frames } = await encodeTemplate(${functions[name]});
      const texts = frames.map((frame) => Buffer.from(frame).toString("base64"));
      console.log(JSON.stringify({ id, texts }));`,
  };
  for (const [file, text] of Object.entries(files)) writeFileSync(join(folder, file), text);
  const packed = execFileSync("node", [join(folder, "pack.mjs")], { encoding: "utf8" });
  const { id, texts } = JSON.parse(packed) as { id: string; texts: string[] };
  const body = Serialized.acme(texts.map((text) => Buffer.from(text, "base64")));
  room.executors.apply([{ type: "learn", template: id, name, body }]);
  return id;
}

it.each([
  ["closure", "thread"],
  ["closure", "process"],
  ["exported", "thread"],
  ["exported, with an edit further away", "thread"],
  ["argument", "thread"],
] as const)("never runs a function with outdated modules: %s in a %s", async (name, executor) => {
  room = await Room.open({ nthreads: 1 });
  const before = teach(name, 2);
  expect(await room.value(await room.run(before, [2], { executor }))).toBe(4);
  const after = teach(name, 100);
  const first = await room.outcome(await room.run(after, [2], { executor }));
  expect(first.type).toBe("returned");
  if (executor === "thread") await room.until(() => room.count("executor-ready") === 2);
  expect(await room.value(await room.run(after, [2], { executor }))).toBe(200);
  const { error } = await room.failure(await room.run(before, [2], { executor }));
  expect(error).toMatchObject({ code: "MODULE_MISMATCH" });
  expect(error.message).toContain("near.mjs");
});

it("fails a task that rejects a new executor too", async () => {
  room = await Room.open({ nthreads: 1 });
  const template = await room.teach((rejects: boolean) => {
    if (rejects) Reflect.get(globalThis, Symbol.for("acme.task")).replaceExecutor("it is too old");
  });
  await room.value(await room.run(template, [false]));
  expect((await room.outcome(await room.run(template, [true]))).type).toBe("returned");
  await room.until(() => room.count("executor-ready") === 2);
  const { error } = await room.failure(await room.run(template, [true]));
  expect(error).toMatchObject({ code: "TASK_REFUSED" });
  expect(error.message).toMatch(/cannot run here: it is too old, even in a new executor$/);
});
