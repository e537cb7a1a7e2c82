// The warnings of Python calls are counted by call, and a map, `acme results` and the report agree on the
// count. The same places show a failed call in Python's syntax, with the cause of its error.
import { describeRun, ParallelMap, python, waitForRun } from "@acme/client";
import { CallProcess } from "@acme/python";
import { execa } from "execa";
import { expect, it } from "vitest";
import { itInSoak } from "../soak-mode.js";
import { FunctionProject, program } from "./function-project.js";
import { testedPython } from "./tested-python.js";

const cases = `
import logging, warnings

warnings.warn("on import")

class Unstable(UserWarning): pass

def plain(): warnings.warn("again", Unstable)
def silent(): pass
def both(): plain(); warnings.warn("overflow", RuntimeWarning); plain()
def failing(): plain(); 1 / 0
def hidden_by_default(): warnings.warn("old", DeprecationWarning)
def ignored():
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", Unstable)
        both()
def recorded():
    with warnings.catch_warnings(record=True):
        warnings.simplefilter("always")
        plain()
def raised():
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        plain()
def once(): warnings.simplefilter("once"); plain()
def logged(): logging.captureWarnings(True); plain()

def f(name): globals()[name]()
`;

it("reports the categories that each call of one process has shown", async () => {
  const expected: [string, string[] | undefined][] = [
    ["silent", undefined],
    ["plain", ["Unstable"]],
    ["plain", ["Unstable"]],
    ["silent", undefined],
    ["both", ["Unstable", "RuntimeWarning"]],
    ["failing", ["Unstable"]],
    ["hidden_by_default", undefined],
    ["ignored", ["RuntimeWarning"]],
    ["recorded", undefined],
    ["raised", undefined],
    ["once", ["Unstable"]],
    ["once", ["Unstable"]],
    ["logged", ["Unstable"]],
  ];
  const child = new CallProcess({ executable: testedPython(), cwd: ".", env: process.env });
  const found = [];
  try {
    await child.load({ text: cases, filename: "cases.py", name: "f", form: "value" });
    for (const [name] of expected) {
      await child.call({ args: [name], keywords: {}, environment: {} }).catch(() => {});
      found.push([name, child.warned]);
    }
  } finally {
    await child.exit();
  }
  expect(found).toEqual(expected);
});

const study = `
import warnings

def f(subject, exact=False):
    if subject % 3 == 1:
        warnings.warn("no convergence", RuntimeWarning)
    if subject == 4 and exact:
        try:
            {}["weight"]
        except KeyError as error:
            raise RuntimeError("no model") from error
    return subject

def whole(config):
    raise ValueError
`;

async function acme(project: FunctionProject, ...words: string[]): Promise<string> {
  const options = { cwd: project.folder, all: true } as const;
  return (await execa(process.execPath, [program, ...words], options)).all;
}

it("shows the same warnings and causes in the map, the log, the summary and the report", async () => {
  using project = new FunctionProject({ "study.py": study });
  const inputs = ["--share", "exact=true", "--input", "subject=0:6"];
  const { stderr } = await project.acme(["map", "study.py#f", ...inputs, "-o", "out"]);
  const line = /2 of 6 calls warned: RuntimeWarning \(calls 1, 4\); .* log \S*out 1/;
  const chain = /KeyError: 'weight'.*direct cause.*RuntimeError: no model/s;
  expect(stderr).toMatch(line);
  expect(stderr).toContain('the first says "no convergence"');
  expect(stderr).toMatch(chain);
  expect(stderr).toContain("call 4, f(exact=True, subject=4)");
  expect(await acme(project, "results", "out")).toMatch(line);
  const log = await acme(project, "log", "out", "4");
  expect(log).toContain("RuntimeWarning: no convergence");
  expect(log).toMatch(chain);
  await acme(project, "results", "out", "--report");
  expect(project.read("out/report.html")).toContain(
    "2 of 6 calls warned: RuntimeWarning (calls 1, 4)",
  );
  expect(project.read("out/report.html")).toMatch(chain);
  expect(project.read("out/.acme/errors/f_4.json")).toMatch(chain);
  expect(project.read("out/failures.json")).toMatch(chain);
  // Call 1 is kept, and call 4 fails again.
  expect((await project.acme(["resume", "out"])).stderr).toMatch(line);
}, 60_000);

itInSoak("shows named inputs as a dict if the function takes them as one", async () => {
  using project = new FunctionProject({ "study.py": study });
  const { stderr } = await project.acme(["map", "study.py#whole", "--input", "rate=1.0"]);
  expect(stderr).toContain("call 0, whole({'rate': 1.0})");
});

itInSoak(
  "counts batches of short calls in a packed run, also after an update and tidying",
  async () => {
    using project = new FunctionProject({ "study.py": study });
    const map = (range: string, ...more: string[]) =>
      project.acme(["map", "study.py#f", "--input", range, "--pack", "-o", "out", ...more]);
    expect((await map("0:3000")).stderr).toContain("1000 of 3000 calls warned");
    expect(await acme(project, "log", "out", "2998")).toContain("no convergence");
    const line = "998 of 2994 calls warned: RuntimeWarning (calls 10, ";
    expect((await map("9:3003", "--update")).stderr).toContain(line);
    expect(await acme(project, "results", "out", "--tidy")).toContain(line);
  },
  120_000,
);

itInSoak(
  "counts the calls of a detached run, and keeps the count when only the container is left",
  async () => {
    using project = new FunctionProject({ "study.py": study });
    const outputDir = project.path("out");
    const map = new ParallelMap(python(`${project.path("study.py")}:f`), [0, 1, 2, 7]);
    await map.detach({ outputDir, local: true, nWorkers: 1, python: testedPython() });
    const warned = [1, 3].map((index) => ({ index, categories: ["RuntimeWarning"] }));
    expect((await waitForRun(outputDir)).warned).toEqual(warned);
    await acme(project, "results", "out", "--tidy");
    expect((await describeRun(outputDir)).warned).toEqual(warned);
    expect(await acme(project, "results", "out")).toContain("2 of 4 calls warned");
  },
  120_000,
);
