// Which edits of Python modules cost a call.
import { test } from "vitest";
import { type CodeCase, followEdits } from "../rerun/fixtures/edited-code.js";
import { firstInCi } from "../soak-mode.js";
import { testedPython } from "./tested-python.js";

const python = testedPython();

/** A study whose value is this expression. */
const study = (top: string, value: string) => `${top}\ndef fit(s):\n    return str(${value})\n`;
const models = "def fit_a():\n    return 1\ndef fit_b():\n    return 2\n";
const noted = 'def helper(x: int = 0):\n    "adds one"\n    return x + 1\n';
const library = (text: string) => ({
  "site-packages/tool.py": `import inspect, typing\n${text}\n`,
});

const cases: CodeCase[] = [
  {
    name: "comments, layout, docstrings, hints and unused functions",
    files: {
      "study.py": study("from helpers import helper, other", "helper( 1 )"),
      "helpers.py": `${noted}def other():\n    return 5\n`,
    },
    harmless: [
      ["study.py", "from helpers", '"""A study."""\n# teh\nfrom typing import Any\n\nfrom helpers'],
      [
        "study.py",
        "(s):\n    return str(helper( 1 ))",
        "(s: Any) -> str:\n    return str(\n helper(1))",
      ],
      ["helpers.py", 'int = 0):\n    "adds one"', 'float = 0):\n    "Adds one."'],
      ["helpers.py", "return 5", "return 6\ndef plot(x, title='a'):\n    print(x)"],
    ],
    harmful: [
      ["helpers.py", "x + 1", "x + other()"],
      ["helpers.py", "return 6", "return 7"],
    ],
  },
  {
    name: "a function that only getattr finds",
    files: {
      "study.py": study("import models", 'getattr(models, "fit_" + s)()'),
      "models.py": models,
    },
    harmless: [["models.py", "return 2", "return 3\ndef plot():\n    pass"]],
    harmful: [["models.py", "return 1", "return 4"]],
  },
  {
    name: "imports, constants and local variables that a linter tidies",
    files: {
      "study.py": study("import shutil, math\nimport models\nOLD = 1", "models.fit_a()"),
      "models.py": "import math\nK = 4\ndef fit_a():\n    tmp = math.sqrt(K)\n    return tmp\n",
    },
    harmless: [
      ["study.py", "import shutil, math\nimport models\nOLD = 1", "import models"],
      ["models.py", "tmp = math.sqrt(K)\n    return tmp", "root = math.sqrt(K)\n    return root"],
    ],
    harmful: [
      ["models.py", "K = 4", "K = 9"],
      ["models.py", "import math", "import cmath as math"],
    ],
  },
  {
    name: "hints that a dataclass and a library read",
    files: {
      "study.py": study(
        "import dataclasses, tool\n@dataclasses.dataclass\nclass Rate:\n    x: int\n" +
          "class Model:\n    def __init__(self, k: int): pass",
        "[dataclasses.fields(Rate)[0].type, tool.hints(Model)]",
      ),
      ...library("def hints(kind): return str(inspect.signature(kind))"),
    },
    harmless: [["study.py", "x: int", "x: int  # per second"]],
    harmful: [
      ["study.py", "x: int", "x: float"],
      ["study.py", "k: int", "k: str"],
    ],
  },
  {
    name: "modules that an import did not find, and the main block",
    files: {
      "study.py": study(
        "import importlib.util, wave\ntry: from local import RATE\nexcept ImportError: RATE = 1\n" +
          'if __name__ == "__main__": print(1)',
        '[RATE, bool(importlib.util.find_spec("site_" + s)), getattr(wave, "own", 0)]',
      ),
    },
    harmless: [
      ["study.py", "print(1)", "print(2)"],
      ["site_b.py", "", "pass"],
    ],
    harmful: [
      ["site_a.py", "", "pass"],
      ["local.py", "", "RATE = 5"],
      ["wave.py", "", "own = 1"],
    ],
  },
  {
    name: "docstrings of models and enums, and a lookup in another module",
    files: {
      "study.py": study(
        'import enum, models, tool\nclass Kind(enum.Enum):\n    "one"\n    A = 1\nclass Model(dict):\n    "two"',
        '[tool.docs(Kind, Model), getattr(models, ["fit_a"][0])()]',
      ),
      "models.py": models,
      ...library("def docs(*kinds): return [one.__doc__ for one in kinds]"),
    },
    harmless: [["study.py", "", "def plot(): pass"]],
    harmful: [
      ["study.py", '"one"', '"first"'],
      ["study.py", '"two"', '"second"'],
    ],
  },
  {
    name: "eval in a function that is named, but never run",
    files: {
      "study.py": study(
        'import models\ndef pick(s): return eval("models.fit_" + s)()',
        'pick(s) if s == "b" else 0',
      ),
      "models.py": models,
    },
    harmless: [["models.py", "return 1", "return 3"]],
    harmful: [
      ["study.py", '== "b"', '== "a"'],
      ["models.py", "return 3", "return 4"],
    ],
  },
  {
    name: "a function that is compiled, but never run",
    files: {
      "study.py": study(`import tool\n${models}`, "tool.compiled(fit_a)"),
      ...library("def compiled(f): return f.__code__.co_consts"),
    },
    harmless: [["study.py", "return 2", "return 3"]],
    harmful: [["study.py", "return 1", "return 1000"]],
  },
  {
    name: "a new function that a lookup had missed",
    files: {
      "study.py": study("import models", 'hasattr(models, f"hook_{s}")'),
      "models.py": models,
    },
    harmful: [["models.py", "", "def hook_a():\n    pass\n"]],
  },
  {
    name: "source that a library reads",
    files: {
      "study.py": study(
        "import tool\nclass Model:\n    def run(self):\n        pass  # one",
        "tool.text(Model())",
      ),
      ...library("def text(model): return inspect.getsource(model.run)"),
    },
    harmful: [["study.py", "# one", "# two"]],
  },
  ...[
    ["vars(models)", "[k for k in vars(models) if k[0] != '_']"],
    ["dir()", "dir(models)[-2:]"],
    ["inspect", "[k for k, _ in inspect.getmembers(models, inspect.isfunction)]"],
    ["a library", "tool.names(models)"],
    ["import_module", "dir(importlib.import_module('mod' + 'els'))[-2:]"],
    ["sys.modules", "list(sys.modules['models'].__dict__)[-1]"],
    ["globals()", "models.names()"],
  ].map(
    ([name, value = ""]): CodeCase => ({
      name: `a module that ${name} enumerates`,
      files: {
        "study.py": study("import importlib, inspect, sys, models, tool", value),
        "models.py": `def names():\n    return [k for k in globals() if k[0] != '_']\n${models}`,
        ...library("def names(module): return sorted(vars(module))[-1]"),
      },
      harmless: [["models.py", "return 1", "return 1  # one"]],
      harmful: [["models.py", "", "def zeta():\n    pass\n"]],
    }),
  ),
  ...[
    ["helper.__doc__", "adds one"],
    ["inspect.getdoc(helper)", "adds one"],
    ["tool.doc(helper)", "adds one"],
    ["helper.__annotations__", "int"],
    ["typing.get_type_hints(helper)", "int"],
    ["tool.named('helper')", "int"],
  ].map(
    ([value = "", text = ""]): CodeCase => ({
      name: `what ${value} reads`,
      files: {
        "study.py": study("import inspect, typing, tool\nfrom helpers import helper", value),
        "helpers.py": noted,
        ...library(
          "def doc(f): return f.__doc__\n" +
            "def named(name): return typing.get_type_hints(getattr(__import__('helpers'), name))",
        ),
      },
      harmful: [["helpers.py", text, "float"]],
    }),
  ),
  {
    name: "a module's docstring, and a decorator's view",
    files: {
      "study.py": study(
        '"usage"\nimport tool\n@tool.doc\ndef helper():\n    "one"',
        "[__doc__, helper]",
      ),
      ...library("def doc(f): return f.__doc__"),
    },
    harmful: [
      ["study.py", "usage", "Usage"],
      ["study.py", '"one"', '"two"'],
    ],
  },
  {
    name: "definitions with effects, and functions that shadow others",
    files: {
      "study.py": study(
        "from helpers import *\nnumbers = iter(range(9))",
        "[next(numbers), abs(-1)]",
      ),
      "helpers.py": noted,
    },
    harmful: [
      ["study.py", "", "def plot(x=next(numbers)):\n    pass\n"],
      ["helpers.py", "", "def abs(x):\n    return 0\n"],
    ],
  },
  {
    name: "a module that only a call finds",
    files: {
      "study.py": study("import importlib", 'importlib.import_module("plugin_" + s).fit_a()'),
      "plugin_a.py": models,
    },
    harmless: [
      ["plugin_a.py", "return 2", "return 3  # unused"],
      ["plugin_a.py", "", "# more\n"],
    ],
    harmful: [["plugin_a.py", "return 1", "return 4"]],
  },
  {
    name: "a module that only an unused function imports",
    files: {
      "study.py": study("def plot():\n    import figures", "s"),
      "figures.py": "size = 1\n",
    },
    harmless: [
      ["figures.py", "1", "2"],
      ["study.py", "import figures", "pass"],
    ],
  },
  {
    name: "the exports of a package",
    files: {
      "study.py": study("import lab", "lab.first()"),
      "lab/__init__.py":
        'from .models import fit_a as first, fit_b\n__all__ = ["first", "fit_b"]\n',
      "lab/models.py": `${models}def fit_c():\n    return 3\n`,
    },
    harmless: [
      ["lab/models.py", "return 2", "return 5"],
      ["lab/__init__.py", "fit_b\n", "fit_b, fit_c\n"],
    ],
    harmful: [["lab/__init__.py", "fit_a as", "fit_c as"]],
  },
  ...["fork", "spawn"].map(
    (method): CodeCase => ({
      name: `a function that only a pool runs, with ${method}`,
      files: {
        "study.py": study(
          "import multiprocessing, models",
          `multiprocessing.get_context("${method}").Pool(1).apply(getattr(models, "fit_" + s))`,
        ),
        "models.py": models,
      },
      harmless: [["models.py", "", "def plot():\n    pass\n"]],
      harmful: [["models.py", "return 1", "return 4"]],
    }),
  ),
  {
    name: "a module that another program imports too",
    files: {
      "study.py": study(
        "import subprocess, sys, models",
        'subprocess.check_output([sys.executable, "other.py"])',
      ),
      "other.py": "import models\nprint(models.fit_b())\n",
      "models.py": models,
    },
    harmful: [["models.py", "return 2", "return 4"]],
  },
  {
    name: "a module that reads its own text or lines",
    files: {
      "study.py": study(
        "import models",
        "[len(open(models.__file__).read()), len(open(__file__).read())]",
      ),
      "models.py": models,
    },
    harmful: [
      ["models.py", "", "# more\n"],
      ["study.py", "", "# more\n"],
    ],
  },
];

test.each(firstInCi(2, cases))("$name", (code) =>
  followEdits(code, {
    words: ["study.py#fit", "--python", python],
    loop: [python, "-c", "import study; print(study.fit('a'))"],
  }),
);
