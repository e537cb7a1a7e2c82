// One short map of each kind: names on the way to a Python function, and records on the way back.
// `named-inputs` and `result-columns` try many more forms, for `pnpm test:all`.
import { execFileSync, spawnSync } from "node:child_process";
import { afterAll, expect, it, type TestContext } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { skipWithReason } from "../skip-with-reason.js";
import { FunctionProject } from "./function-project.js";
import { pythonFor } from "./site.js";

const project = new FunctionProject({
  "forms.py": `
import collections, dataclasses, functools, sys

Score = collections.namedtuple("Score", "loss n")

def switched(function):
    @functools.wraps(function)
    def wrapper(*args, verbose=False, **kwargs):
        return function(*args, **kwargs) if verbose else None
    return wrapper

@switched
def score(x):
    return Score(2.5, None) if x is None else Score(float(x), type(x).__name__)

def label(subject, rate=1): return subject

@dataclasses.dataclass
class Fit:
    loss: float
    curve: object

def record(subject):
    import numpy as np
    fit = Fit(float("inf"), np.array([0, 2**60 + 1]))
    return [fit, {"in": Score(fit, [1])}, {"fit": Fit(1, sys)}][subject["subjet"]]
`,
});
afterAll(() => project[Symbol.dispose]());

const acme = new AcmeCommand(project.folder, {});
const map = (context: TestContext, name: string, ...words: string[]) =>
  acme.run(
    "map",
    `forms.py#${name}`,
    ...words,
    "--python",
    pythonFor(context),
    "--local",
    "-w",
    "1",
  );

it("refuses inputs of which one would be ignored in a dict", async (context) => {
  const { exitCode, stderr } = await map(context, "label", "-i", "subjet=1,2", "-s", "rate=5");
  expect([exitCode, stderr]).toEqual([2, expect.stringContaining("subject instead of subjet?")]);
});

it("has the same inputs and named tuples in the table and the container", async (context) => {
  const inputs = ["-i", "x=[1.0,1,null]", "-s", "verbose=true"];
  const { exitCode, stderr } = await map(context, "score", ...inputs, "-o", "out");
  expect(exitCode, stderr).toBe(0);
  expect(await acme.table("out")).toMatchObject([
    { loss: 1, n: "float", result_0: 1 },
    { loss: 1, n: "int", result_0: 1 },
    { loss: 2.5, n: null },
  ]);
  const reader = ["/usr/bin/python3", "python3"].find(
    (candidate) => spawnSync(candidate, ["-c", "import h5py"]).status === 0,
  );
  if (reader === undefined) return skipWithReason(context, "h5py is not installed");
  const read =
    "import h5py; f = h5py.File('out/score.h5'); " +
    "print(*(f[name][:].tolist() for name in ['inputs/x', 'results/loss', 'results/n']))";
  const options = { cwd: project.folder, encoding: "utf8" } as const;
  expect(execFileSync(reader, ["-c", read], options).trim()).toBe(
    "[b'1.0', b'1', b'null'] [1.0, 1.0, 2.5] [b'float', b'int', b'']",
  );
});

it("prints whole records, and names a field that cannot be stored", async (context) => {
  // The input resembles the parameter, but the function visibly reads it as a key.
  const words = ["-i", "subjet=0:3", "--output", "memory", "-q"];
  const { stdout, stderr } = await map(context, "record", ...words);
  const fit = '{"loss":1e999,"curve":[0,1152921504606846977]}';
  expect(stdout.split("\n"), stderr).toEqual([fit, `{"in":{"loss":${fit},"n":[1]}}`, "null"]);
  expect(stderr).toContain("could not be stored: its field fit.curve is of type module");
});
