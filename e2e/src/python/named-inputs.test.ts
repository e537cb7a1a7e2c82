// How named inputs and the columns of a table reach a Python function from the shell, also through
// decorators, and which calls are refused before any worker starts.
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { each, ParallelMap, python } from "@acme/client";
import { calledFromShell } from "@acme/map";
import { afterAll, expect, it } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { pythonFor } from "./site.js";

const folder = mkdtempSync(join(tmpdir(), "acme-named-inputs-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const file = join(folder, "forms.py");
writeFileSync(
  file,
  `
import functools

def timed(function, report=lambda text: None):
    def wrapper(*args, **kwargs):
        report(f"{kwargs}")
        return function(*args, **kwargs)
    return wrapper

class Counted:
    def __init__(self, function):
        self.function = function
    def __call__(self, *args, **kwargs):
        return self.function(*args, **kwargs)

def quiet(function):
    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        kwargs.pop("verbose", None)
        return function(*args, **kwargs)
    return wrapper

def switched(function):
    @functools.wraps(function)
    def wrapper(*args, verbose=False, **kwargs):
        return [*function(*args, **kwargs), verbose]
    return wrapper

@switched
def switched_lone(x): return [x]
def plain(subject, rate=0.1): return [subject, rate]
def defaults(subject=0, rate=0.1): return [subject, rate]
def one_default(rate=0.1): return [rate]
def row(row): return [row]
def options(x, options): return [x, options]
def anything(*args, **kwargs): return [list(args), kwargs]
def only_names(**kwargs): return [kwargs]
partial = functools.partial(plain, rate=0.2)

@timed
def wrapped(subject, rate=0.1): return [subject, rate]
@timed
@Counted
@timed
def wrapped_thrice(subject, rate=0.1): return [subject, rate]
@timed
def wrapped_row(row): return [row]
@timed
def wrapped_lone(subject): return [subject]
@functools.lru_cache
def cached(subject, rate=0.1): return [subject, rate]
@quiet
def filtered(subject, rate=0.1): return [subject]
`,
);

type Case = [name: string, args: unknown[], namedArguments: number];

async function call(executable: string, [name, args, namedArguments]: Case) {
  const fn = calledFromShell(python(`${file}:${name}`), [args], namedArguments);
  const map = new ParallelMap(fn, ...args.map((value) => each([value])));
  const [result] = await map.compute({ debug: true, output: "memory", python: executable });
  return result;
}

const both = { subject: 1, rate: 0.5 };

it.concurrent.for<[...Case, expected: unknown]>([
  ["plain", [both], 1, [1, 0.5]],
  ["plain", [{ subject: 1 }, { rate: 0.5 }], 2, [1, 0.5]],
  ["row", [both], 1, [both]],
  ["options", [1, { rate: 0.5 }], 1, [1, { rate: 0.5 }]],
  ["plain", [1, { a: 1 }], 0, [1, { a: 1 }]],
  ["anything", [7, both], 1, [[7], both]],
  ["only_names", [{ subject: 1 }, { rate: 0.5 }], 2, [both]],
  ["wrapped", [both], 1, [1, 0.5]],
  ["wrapped_thrice", [both], 1, [1, 0.5]],
  ["wrapped_row", [both], 1, [both]],
  ["wrapped_lone", [{ subject: 1 }], 1, [1]],
  ["switched_lone", [{ x: 1, verbose: true }], 1, [1, true]],
  ["switched_lone", [1, { verbose: true }], 1, [1, true]],
  ["switched_lone", [both, { verbose: true }], 2, [both, true]],
  ["plain", [{ id: 1 }], 1, [{ id: 1 }, 0.1]],
  ["plain", [{ id: 1, rate: 2 }, { rate: 0.5 }], 2, [{ id: 1, rate: 2 }, 0.5]],
  ["plain", [{ id: 1, rate: 2 }], 0, [{ id: 1, rate: 2 }, 0.1]],
  ["filtered", [{ subject: 1, verbose: true }], 1, [1]],
])("%s takes %j", async ([name, args, count, expected], context) => {
  context.expect(await call(pythonFor(context), [name, args, count])).toEqual(expected);
});

it.concurrent.for<[...Case, message: string]>([
  ["plain", [1, { rat: 0.5 }], 1, "Did you mean rate?"],
  ["plain", [{ subjet: 1, rate: 0.5 }], 1, "Did you mean subject instead of subjet?"],
  ["wrapped", [{ id: 1, rate: 0.5 }], 1, "rate keeps its default"],
  ["one_default", [{ rat: 0.5 }], 1, "no parameter rat"],
  ["defaults", [{ id: 1 }, { rate: 0.5 }], 2, "no parameter id"],
  ["defaults", [{ rate: 1 }, { rate: 0.5 }], 2, "rate is both"],
  ["plain", [{ rate: 0.5, subject: 1, age: 3 }], 1, "no parameter age"],
  ["wrapped", [{ subject: 1, rat: 0.5 }], 1, "no parameter rat"],
  ["cached", [{ subject: 1, rat: 0.5 }], 1, "no parameter rat"],
  ["partial", [{ subject: 1, rat: 0.5 }], 1, "no parameter rat"],
])("%s refuses %j", async ([name, args, count, message], context) => {
  await context
    .expect(call(pythonFor(context), [name, args, count]))
    .rejects.toMatchObject({ name: "ArgumentError", message: expect.stringContaining(message) });
});

it("refuses a misspelt name before it starts or submits anything", async (context) => {
  const acme = new AcmeCommand(folder, {});
  const words = ["forms.py#plain", "-i", "1,2", "-s", "rat=0.5", "--python", pythonFor(context)];
  for (const more of [[], ["--detach"]]) {
    const { exitCode, stderr } = await acme.run("map", ...words, "--local", "-o", "typo", ...more);
    expect([exitCode, stderr]).toEqual([2, expect.stringContaining("no parameter rat")]);
    expect(existsSync(join(folder, "typo", ".acme"))).toBe(false);
  }
});
