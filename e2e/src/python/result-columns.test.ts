// The table columns that Python's record types produce. Their result files are unchanged.
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readSerialized } from "@acme/client";
import { afterAll, expect, it } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { pythonFor } from "./site.js";

const folder = mkdtempSync(join(tmpdir(), "acme-result-columns-"));
const acme = new AcmeCommand(folder, {});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

writeFileSync(
  join(folder, "records.py"),
  `
from dataclasses import dataclass
from decimal import Decimal
from typing import NamedTuple
import numpy as np, pandas as pd

class Score(NamedTuple):
    loss: float
    model: object

@dataclass
class Fit:
    loss: float
    steps: int
    weights: object = None

def make(kind):
    return {
        "dataclass": lambda: Fit(np.float32(0.25), 3, np.zeros(4)),
        "named": lambda: Score(0.5, "linear"),
        "named with object": lambda: Score(0.75, Decimal(1)),
        "series": lambda: pd.Series({"loss": 1.5, "steps": 7}),
        "tuple with object": lambda: (2.5, Decimal(1), {"a": 1}),
        "tuple with None": lambda: (3.5, None, "x"),
        "nested": lambda: {"fit": Fit(4.5, 1), "steps": 2},
        "samples": lambda: pd.Series([1.0, 2.0]),
        "infinite": lambda: {"loss": float("inf"), "range": [float("-inf"), 1]},
    }[kind]()
`,
);

const columns = {
  dataclass: { loss: 0.25, steps: 3 },
  named: { loss: 0.5, model: "linear", result_0: 0.5, result_1: "linear" },
  "named with object": { loss: 0.75 },
  series: { loss: 1.5, steps: 7 },
  "tuple with object": { result_0: 2.5, "result_2.a": 1 },
  "tuple with None": { result_0: 3.5, result_2: "x" },
  nested: { "fit.loss": 4.5, "fit.steps": 1, steps: 2 },
  samples: {},
};

const map = (python: string, kinds: readonly string[], ...more: string[]) =>
  acme.run(
    ...["map", "records.py#make", "-i", `kind=${kinds}`, "--python", python],
    ...["--local", "-w", "1", ...more],
  );

it("turns the scalar fields of records into columns, also after acme tidy", async (context) => {
  const python = pythonFor(context);
  const { exitCode, stderr } = await map(python, Object.keys(columns), "-o", "out");
  expect(exitCode, stderr).toBe(0);
  const expected = Object.values(columns);
  expect(await acme.table("out")).toMatchObject(expected);
  expect(Object.keys((await acme.table("out"))[0] ?? {})).not.toContain("0");

  const payload = join(folder, "out", "make_payload");
  const extensions = readdirSync(payload).map((name) => name.split(".")[1]);
  expect(extensions.join()).toBe("pickle,h5,pickle,pickle,pickle,msgpack,pickle,pickle");
  expect(await readSerialized(join(payload, "make_5.msgpack"))).toEqual([3.5, null, "x"]);
  const load =
    "import pickle; load = lambda k: pickle.load(open(f'out/make_payload/make_{k}.pickle', 'rb')); " +
    "print(load(0).weights.shape, load(2), load(3).to_dict())";
  expect(execFileSync(python, ["-c", load], { cwd: folder, encoding: "utf8" }).trim()).toBe(
    "(4,) Score(loss=0.75, model=Decimal('1')) {'loss': 1.5, 'steps': 7.0}",
  );

  // Without the journal, the files alone have to say what the columns are called.
  writeFileSync(join(folder, "out", ".acme", "manifest.ndjson"), "");
  expect(await acme.table("out")).toMatchObject(expected);
  expect((await acme.run("resume", "out")).exitCode).toBe(0);
  expect((await acme.run("results", "out", "--tidy")).exitCode).toBe(0);
  expect(await acme.table("out")).toMatchObject(expected);
});

it("prints infinity and the fields of a dataclass with --output memory", async (context) => {
  const { stdout } = await map(pythonFor(context), ["infinite", "series"], "--output", "memory");
  expect(stdout.split("\n").map((line) => JSON.parse(line))).toEqual([
    { loss: Infinity, range: [-Infinity, 1] },
    { loss: 1.5, steps: 7 },
  ]);
});
