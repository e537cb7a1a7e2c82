// What it costs to observe the files of Python calls; run it with --before and a checkout that does not.
// Each figure is of a whole command, from the shell to its end.
import { mkdirSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { interpreterOfRelease, newestMinorVersion } from "#e2e/harness/python-environments.js";
import type { Repetition } from "../repetition.js";
import type { Sample, Workload } from "../workload.js";

const functions = {
  tiny: "def f(i): return i",
  reading: 'def f(i):\n    with open(f"data/{i}.csv") as file: return len(file.read())',
  pandas: `
import pandas as pd
def f(i):
    frame = pd.read_csv(f"data/{i}.csv")
    parts = [part.merge(part, on="x").describe() for _, part in frame.groupby("group")]
    return float(pd.concat(parts).sum().sum())`,
};

/** GNU time counts the processes that have ended, which is all of them here. */
async function timed(repetition: Repetition, calls: number, name: string, expected: string) {
  const { folder, checkout, python } = repetition;
  const args = [
    ...["-f", "used: %e %U %S %M", process.execPath, join(checkout, "packages/acme/bin/acme.js")],
    ...["map", "work.py#f", "-i", `0:${calls}`, "--python", python, "--local", "-w", "2"],
    ...["-o", "out", "--update"],
  ];
  const [output] = await repetition.measure(() =>
    repetition.start({ file: "/usr/bin/time", args, env: {}, cwd: folder }).succeeded(),
  );
  if (!output.includes(expected)) throw new Error(`"${expected}" is missing in\n${output}`);
  const used = /used: (.*)/.exec(output)?.[1]?.split(" ").map(Number) ?? [];
  const [seconds, user, system, kilobytes] = used as [number, number, number, number];
  return {
    [`${name} (s)`]: seconds,
    [`${name}, CPU (s)`]: user + system,
    [`${name}, largest process (MB)`]: kilobytes / 1000,
  };
}

async function run(repetition: Repetition, kind: keyof typeof functions, fullCalls: number) {
  const calls = repetition.quick ? Math.ceil(fullCalls / 10) : fullCalls;
  const { folder } = repetition;
  const rows = Array.from({ length: kind === "pandas" ? 2_000 : 10 }, (_, x) => `${x % 50},${x}`);
  mkdirSync(join(folder, "data"));
  for (let i = 0; i < calls && kind !== "tiny"; i++) {
    writeFileSync(join(folder, `data/${i}.csv`), ["group,x", ...rows].join("\n"));
  }
  writeFileSync(join(folder, "work.py"), functions[kind]);
  const sample: Sample = await timed(repetition, calls, "first run", `${calls}/${calls}`);
  if (kind !== "reading") return sample;
  return { ...sample, ...(await timed(repetition, calls, "nothing to do", `${calls} kept`)) };
}

/** The statements that are timed, by name. */
const fileWork = {
  import: "import sklearn.ensemble",
  walk: 'names = [name for _, _, names in os.walk("data") for name in names]',
  "walk with sizes":
    'size = sum(os.path.getsize(f"{at}/{name}") for at, _, names in os.walk("data") for name in names)',
};

const smallFunctions = "def add(a, b): return a + b\ndef step(x): return add(x, 1) % 7";

/** Compares calls with the same function in a plain interpreter. */
async function timeInside(
  repetition: Repetition,
  python: string,
  [name, work]: readonly [name: string, statement: string],
  flags: readonly string[],
): Promise<Sample> {
  const { folder, checkout } = repetition;
  const calls = repetition.quick ? 3 : 15;
  const output = (file: string, ...args: string[]) =>
    repetition.start({ file, args, env: {}, cwd: folder }).succeeded();
  const acme = (...args: string[]) =>
    output(process.execPath, join(checkout, "packages/acme/bin/acme.js"), ...args);
  const lines = ["start = time.perf_counter()", work, "return 1e3 * (time.perf_counter() - start)"];
  const text = `import os, time\n${smallFunctions}\ndef f(i):\n    ${lines.join("\n    ")}`;
  writeFileSync(join(folder, "work.py"), text);
  const plain: number[] = [];
  for (let i = 0; i < calls; i++)
    plain.push(Number(await output(python, "-B", "-c", "import work; print(work.f(0))")));
  const options = ["--python", python, "--local", "-w", "1", ...flags];
  await acme("map", "work.py#f", "-i", `0:${calls}`, ...options, "-o", name);
  const rows = (await acme("results", name, "--table", "jsonl")).trim().split("\n");
  const observed = rows.map((row): number => JSON.parse(row).result_0);
  return {
    [`${name}, plain (ms)`]: Math.min(...plain),
    [`${name}, observed (ms)`]: Math.min(...observed),
  };
}

async function runInside(repetition: Repetition): Promise<Sample> {
  const { folder, python } = repetition;
  for (let i = 0; i < 10_000; i++) {
    mkdirSync(join(folder, `data/${i % 100}`), { recursive: true });
    writeFileSync(join(folder, `data/${i % 100}/${i}.csv`), "1");
  }
  const sample = {};
  for (const work of Object.entries(fileWork))
    Object.assign(sample, await timeInside(repetition, python, work, ["--calls-per-process", "1"]));
  return sample;
}

/** Python 3.11 and older tell what has run in another way than later releases. */
async function runTightLoop(repetition: Repetition): Promise<Sample> {
  const sample = {};
  for (const release of ["3.10", `3.${newestMinorVersion()}`]) {
    const work = [`Python ${release}`, "for x in range(3_000_000): step(x)"] as const;
    // One call at a time, as in the plain interpreter.
    const alone = ["--cpus-per-call", `${availableParallelism()}`];
    Object.assign(sample, await timeInside(repetition, interpreterOfRelease(release), work, alone));
  }
  return sample;
}

const common = { others: [], environment: "functions" } as const;

export const observing: readonly Workload[] = [
  {
    ...common,
    name: "observing-tiny",
    measures: "500 calls of a Python function that does nothing",
    run: (repetition) => run(repetition, "tiny", 500),
  },
  {
    ...common,
    name: "observing-pandas",
    measures: "20 Python calls that read a table, and group, merge and describe it with pandas",
    run: (repetition) => run(repetition, "pandas", 20),
  },
  {
    name: "observing-inside",
    measures:
      "the time inside a Python call that imports scikit-learn or walks 10,000 files, " +
      "and of the same function in a plain interpreter; the quickest of 15",
    others: [],
    environment: "scikit-learn",
    run: runInside,
  },
  {
    ...common,
    name: "observing-code",
    measures:
      "the time inside a Python call that makes 6 million calls of small functions, " +
      "and of the same function in a plain interpreter; the quickest of 15",
    run: runTightLoop,
  },
  ...[10, 30, 100].map(
    (thousands): Workload => ({
      ...common,
      name: `observing-${thousands}k`,
      measures: `${thousands},000 Python calls that each open a small file, and an update after them`,
      slow: true,
      run: (repetition) => run(repetition, "reading", thousands * 1000),
    }),
  ),
];
