// A failed Python call shows the text that Python itself prints for the exception.
import { CallProcess, type PythonException } from "@acme/python";
import { execa } from "execa";
import { afterAll, beforeAll, expect, it } from "vitest";
import { FunctionProject } from "./function-project.js";
import { testedPython } from "./tested-python.js";

const text = `
import sys

def cause():
    try:
        int("seven")
    except ValueError as error:
        raise LookupError("no such subject") from error

def context():
    try:
        1 / 0
    finally:
        open("/no/such/file")

def suppressed():
    try:
        1 / 0
    except ZeroDivisionError:
        raise KeyError from None

def chain(length=40):
    error = OSError("the first error")
    for attempt in range(length):
        error, error.__cause__ = RuntimeError(f"attempt {attempt}"), error
    raise error

def cycle():
    first, second = ValueError("a"), TypeError("b")
    first.__cause__, second.__cause__ = second, first
    raise first

def syntax():
    compile("x = (1,", "model.txt", "exec")

def group():
    if sys.version_info < (3, 11):
        cause()
    try:
        cause()
    except LookupError as error:
        error.add_note("in fold 2")
        inner = ExceptionGroup("inner", [ValueError("two\\nlines"), error])
    raise ExceptionGroup("outer", [inner, OSError(2, "gone")])

def noted():
    error = ValueError("bad")
    error.__notes__ = ["in fold 2"]
    raise error

def long_chain():
    chain(400)

def wrapped_import():
    try:
        import no_such_module
    except ImportError as error:
        raise RuntimeError("no backend") from error

def f(name):
    globals()[name]()
`;

const project = new FunctionProject({ "cases.py": text });
let python: CallProcess;

beforeAll(async () => {
  python = new CallProcess({ executable: testedPython(), cwd: project.folder, env: process.env });
  const path = project.path("cases.py");
  await python.load({ text, path, filename: "cases.py", name: "f", form: "value" });
});

afterAll(async () => {
  await python.exit();
  project[Symbol.dispose]();
});

const failureOf = (name: string) =>
  python
    .call({ args: [name], keywords: {}, environment: {} })
    .catch((error: unknown) => error) as Promise<PythonException>;

const loop = `
import cases, sys, traceback
try:
    cases.f(sys.argv[1])
except Exception as error:
    traceback.print_exception(type(error), error, error.__traceback__.tb_next, file=sys.stdout)
`;

it.each(["cause", "context", "suppressed", "chain", "cycle", "syntax", "group", "wrapped_import"])(
  "prints the case %s as Python does",
  async (name) => {
    const env = { PYTHONPATH: project.folder, PYTHONDONTWRITEBYTECODE: "1" };
    const { stdout } = await execa(testedPython(), ["-c", loop, name], { env });
    expect(stdout).toContain("Traceback");
    expect((await failureOf(name)).stack).toBe(stdout);
  },
);

it("shows a note once, also where Python does not print notes", async () => {
  expect((await failureOf("noted")).stack).toMatch(/\nValueError: bad\nin fold 2$/);
});

it("keeps the first and the last error of a chain that is too long to show", async () => {
  const { stack = "" } = await failureOf("long_chain");
  expect(stack).toMatch(/^OSError: the first error\n.*characters omitted.*: attempt 399$/s);
  expect(stack.length).toBeLessThan(33_000);
});
