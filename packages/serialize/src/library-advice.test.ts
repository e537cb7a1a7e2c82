// The advice for a value that cannot be sent must be about something that the user can change.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { encodeTemplate } from "./calls/encode-call.js";

const library = `
exports.schema = () => { const seen = new WeakSet(); return { check: (x) => seen.has(x) }; };
exports.evaluator = () => ({ run: (text) => eval(text) });
exports.marked = () => ({ options: { [Symbol("mark")]: 1 } });
exports.Model = class Model { #weights = []; };
exports.wrap = (fn) => (x) => fn(x);
`;
const folder = mkdtempSync(join(tmpdir(), "acme-advice-"));
afterAll(() => rmSync(folder, { recursive: true }));
mkdirSync(join(folder, "node_modules"));
writeFileSync(join(folder, "node_modules", "library.js"), library);
const { schema, evaluator, marked, Model, wrap } = createRequire(join(folder, "main.js"))(
  "library",
);

const adviceOf = (fn: () => unknown, ...args: unknown[]): Promise<string | undefined> =>
  encodeTemplate({ fn, args }).then(
    () => "it was sent",
    ({ message }: Error) => message.split("what to do: ")[1],
  );

it.each([schema, evaluator])(
  "names the variable that leads into a library's code",
  async (make) => {
    const rules = { row: make() };
    const helper = () => rules.row;
    expect(await adviceOf(() => helper())).toMatch(
      /^move 'rules' into a module of its own, export/,
    );
  },
);

it.each([marked(), new Model()])("offers a module for any other object too", async (thing) => {
  expect(await adviceOf(() => thing)).toMatch(/.; or move 'thing' into a module/);
});

it("names the user's variable behind a library's wrapper", async () => {
  const inner = schema();
  const wrapped = wrap(() => inner);
  expect(await adviceOf(() => wrapped())).toMatch(/^move 'inner' /);
});

it.each([schema(), marked()])("advises a module in place of an argument", async (thing) => {
  expect(await adviceOf(() => 1, thing)).toMatch(/library's object.*module that exports it/);
});

it("keeps the advice for a problem in the user's own function", async () => {
  // biome-ignore lint/security/noGlobalEval: a function that cannot be sent
  const own = (text: string) => eval(text);
  expect(await adviceOf(() => own)).not.toMatch(/move '|it was sent/);
});
