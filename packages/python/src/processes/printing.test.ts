// Goal: a call's output survives a crash and stays with its call, although a rush beyond the log's size
// is buffered. Method: real functions in an unbuffered process, as a worker starts it.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, type TestContext } from "vitest";
import { CallProcess } from "./call-process.js";
import { pythonIn } from "./fixtures/python-in.js";

const text = `import os, sys, time
def lines(count):
    for _ in range(count): print("x" * 99)
def f(code):
    return eval(code)`;

/** Runs a batch, and returns the output of each call with its value or the code of its error. */
async function run(context: TestContext, ...codes: string[]) {
  const home = mkdtempSync(join(tmpdir(), "printing-"));
  let output = "";
  const python = new CallProcess({
    executable: pythonIn(context, home, home),
    cwd: home,
    env: { ...process.env, PYTHONUNBUFFERED: "1" },
    onOutput: (bytes) => {
      output += bytes;
    },
  });
  context.onTestFinished(() => python.exit().then(() => rmSync(home, { recursive: true })));
  await python.load({ text, filename: "f.py", name: "f", form: "value" });
  const [first, ...later] = codes.map((code) => ({ args: [code], keywords: {}, environment: {} }));
  const ends: { readonly output: string; readonly value: unknown }[] = [];
  for (const at of codes.keys()) {
    const answer = at === 0 ? python.call(first!, later) : python.nextAnswer();
    const value = await answer.catch((error) => error.code);
    ends.push({ output, value });
    output = "";
  }
  return ends;
}

const line = `${"x".repeat(99)}\n`;

it("divides a rush by call, and leaves the next call unbuffered until its log is full", async (context) => {
  const [rush, crash] = await run(
    context,
    "lines(30_000), print('end', end='')",
    "lines(10_000), print('last', end=''), os._exit(1)",
  );
  expect(rush?.output === `${line.repeat(30_000)}end`).toBe(true);
  expect(crash?.output === `${line.repeat(10_000)}last`).toBe(true);
  expect(crash?.value).toBe("PYTHON_CRASHED");
});

it.for([
  ["a pause", "print('last'), time.sleep(1)"],
  ["a flush", "print('last', flush=True)"],
  ["a message", "print('la', end=''), print('st', file=sys.stderr)"],
  ["a fork", "print('last'), os.fork() and os.wait()"],
])("has the end of a rush after %s and a crash", async ([, code], context) => {
  const [crash] = await run(context, `lines(12_000), ${code}, os._exit(1)`);
  expect(crash?.output === `${line.repeat(12_000)}last\n`).toBe(true);
});

it("buffers only what is beyond the log", async (context) => {
  const buffers = (count: number) =>
    `any(lines(1) or not sys.stdout.write_through for _ in range(${count}))`;
  const ends = await run(context, buffers(12_000), buffers(10_000));
  expect(ends.map(({ value }) => (value as unknown[])[1])).toEqual([true, false]);
});
