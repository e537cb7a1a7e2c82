// Which tidying of Python modules counts. All cases are outlined by one process, and no call runs; each harmless
// edit has near misses that can change a value. `module-edits.test.ts` in `e2e` follows some through real maps.
import { execFileSync } from "node:child_process";
import { pythonArguments } from "@acme/python";
import { expect, test } from "vitest";
import { changedCode, type ModuleOutline } from "../edits/code-meaning.js";

/** The text of `study.py`, and a replacement that is made in it and in `config.py`. */
type Case = readonly [study: string, before: string, after: string];

const config = `import shutil
LIMIT = 5
def helper(x):
    inner = x + 1
    return inner
`;
const study = (top: string, ...lines: string[]) =>
  `${top}\ndef fit(x):\n${lines.map((line) => `    ${line}\n`).join("")}`;

/** Returns the cases whose edit counts, if `fit` and `helper` ran and the mapped function has these names. */
function counting(cases: readonly Case[], names = ["fit"]): Case[] {
  const modules = cases.flatMap(([text, before, after]) => {
    const texts = [text, config];
    expect(texts.join()).toContain(before);
    const versions = [...texts, ...texts.map((one) => one.replaceAll(before, after))];
    return versions.map((one, at) => [at % 2 ? "config.py" : "study.py", btoa(one)] as const);
  });
  const input = JSON.stringify({ names, modules, files: {} });
  const answer = JSON.parse(
    String(execFileSync(process.env.PYTHON ?? "python3", pythonArguments("outline"), { input })),
  );
  const outlines = modules.map(([path, sha256], at): ModuleOutline => {
    return { path, sha256, name: path.replace(".py", ""), parts: answer.outlines[at].parts };
  });
  return cases.filter(([text], index) => {
    const [before, now] = [0, 2].map((at) => outlines.slice(4 * index + at, 4 * index + at + 2));
    const uses = [
      ["study.py", "ran", "fit"] as const,
      ...(text.includes("helper(") ? [["config.py", "ran", "helper"] as const] : []),
    ];
    return changedCode(before ?? [], now ?? [], { entries: [answer.root], uses }).length > 0;
  });
}

function check(harmless: readonly Case[], harmful: readonly Case[]): void {
  expect(counting([...harmless, ...harmful])).toEqual(harmful);
}

const swapped = (one: string, other: string): Case => [
  study(`${one}\n${other}`, "return np, scipy, os, a, b"),
  `${one}\n${other}`,
  `${other}\n${one}`,
];

test("the order of imports", () =>
  check(
    [
      swapped("import scipy", "import numpy as np"),
      swapped("from scipy import a", "import os"),
      swapped("import scipy.stats", "import scipy.signal"),
      [study("from scipy import b, a", "return a, b"), "b, a\n", "a\nfrom scipy import b\n"],
      [study("import scipy, os", "return scipy, os"), "scipy, os\ndef", "os\nimport scipy\ndef"],
    ],
    [
      swapped("import numpy as np", "import jax.numpy as np"),
      swapped("from math import sqrt as a", "from cmath import sqrt as a"),
      swapped("import config", "import scipy"),
      swapped("from scipy import *", "from numpy import a"),
      swapped("import numpy as np", "os.environ['A'] = '1'"),
      [study("from m import p as a, q as b", "return a - b"), "a, q as b", "b, q as a"],
    ],
  ));

const removed = (line: string, top: string, value: string): Case => [
  study(`${line}\n${top}`, `return ${value}`),
  `${line}\n`,
  "",
];

test("unused imports", () =>
  check(
    [
      removed("import os.path", "", "x"),
      [study("from config import LIMIT", "return LIMIT"), "import LIMIT", "import LIMIT, helper"],
      removed("from math import sqrt", "import numpy as np", "np.sqrt(x)"),
      removed("from pathlib import Path", "def plot(): return Path()", "x"),
      [study("import config, shutil", "return config.helper(shutil)"), "import shutil\nL", "L"],
    ],
    [
      removed("from math import pow", "", "pow(x, 2)"),
      removed("import xml.dom as d", "import xml", "xml.dom"),
      removed("from logging import handlers", "import logging", "logging.handlers"),
      removed("from __future__ import annotations", "", "x"),
      removed("from math import nothing", "", "x"),
      removed("import readline", "", "x"),
      removed("import seaborn", "", "x"),
      removed("import math", "", "x.query('a > @math.pi')"),
      removed("import math", "", "eval(x)"),
      [study("import config", "return config.shutil"), "import shutil\n", ""],
    ],
  ));

const limit = (top: string, value: string): Case => [study(top, `return ${value}`), "= 5", "= 6"];

test("constants", () => {
  const unused = limit("import config", "config.helper(x)");
  check(
    [
      unused,
      limit("OLD: int = 5", "x.query('a > 1'), x.eval(), vars(x)"),
      limit("OLD = 5\ndef plot(): return OLD", "x"),
      removed("OLD = (1, 'a', [-2.5])", "", "x"),
    ],
    [
      limit("import config", "config.LIMIT"),
      limit("from config import LIMIT as L", "L"),
      limit("from config import *", "LIMIT"),
      limit("import config", "getattr(config, 'LIM' + x)"),
      limit("import config", "'{0.LIMIT}'.format(config)"),
      limit("import config", "vars(config)"),
      limit("import config, tool", "tool.load('config')"),
      limit("import importlib, config", "importlib.import_module(x)"),
      limit("OLD = 5", "globals()[x]"),
      limit("OLD = 5", "x.query('a > @OLD')"),
      limit("OLD = 5", "x.query(x.text)"),
      limit("OLD = 5\nimport tool", "tool.fit('y ~ I(a * OLD)')"),
      limit("OLD = 5\nimport statsmodels.formula.api as smf", "smf.logit(x)"),
      limit("__version__ = 5", "x"),
      limit("OLD = print(end='') or 1 == 5", "x"),
    ],
  );
  for (const name of ["LIMIT", "getattr", "query", "(other names)"])
    expect(counting([unused], ["fit", name]), name).toEqual([unused]);
});

const renamed = (value: string, top = "", after = "root"): Case => [
  study(top, "tmp = x + 1; b = 2", value),
  "tmp",
  after,
];

test("names of local variables", () =>
  check(
    [
      renamed("return tmp * b, x.root"),
      renamed("return [tmp + one for one in x], lambda: tmp"),
      renamed("return x.query('a > @b'), x.eval()"),
      [study("", "try: pass", "except OSError as tmp: return tmp"), "tmp", "error"],
      [`class A:\n  def m(self):\n    "A tmp."\n    tmp = 1\n${study("", "A()")}`, "tmp", "a"],
      [study("import config", "return config.helper(x)"), "inner", "other"],
    ],
    [
      renamed("return tmp - b", "", "b"),
      [study("", "a = 1; b = 2", "return a - b"), "a - b", "b - a"],
      [study("", "return x"), "x", "y"],
      [study("import G, H", "return [G for G in x], G"), "[G for G in x], G", "[H for H in x], H"],
      renamed("return (lambda tmp: tmp)(**x)"),
      renamed("return f'{tmp=}'"),
      renamed("return locals()"),
      renamed("return vars()"),
      renamed("return eval(x)"),
      renamed("return x.query('a > @t' 'mp')"),
      renamed("return x.query(f'a > @{x}')"),
      renamed("return ev(x)", "from numexpr import evaluate as ev"),
      renamed("return duckdb.sql(x)", "import duckdb"),
      renamed("return tool.fit('y ~ t' 'mp')", "import tool"),
      renamed("return peek()", "import sys\ndef peek(): return sys._getframe(1).f_locals"),
      renamed("return ask(x)", "def ask(x): return x.query('a > @root', level=1)"),
      renamed("return tmp", "import tool\n@tool.config"),
    ],
  ));
