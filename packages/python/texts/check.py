"""Says which interpreter this is, what is wrong with a function's file, and what that imports.

It is started before a map, so that a typing error costs no wait in a queue, and runs nothing of the
user's. The request comes on standard input; ``interpreter.ts`` is the other side. Any Python 3 can
run it.
"""

import sys

# A json.py in the working folder is not to be imported.
sys.path[:] = [folder for folder in sys.path if folder != ""]

import ast  # noqa: E402
import contextlib  # noqa: E402
import difflib  # noqa: E402
import json  # noqa: E402
import tokenize  # noqa: E402
import traceback  # noqa: E402
import types  # noqa: E402
from typing import Any  # noqa: E402


def problem_of(text: str, place: str, name: str) -> str:
    """Empty if the text may well define the name."""
    try:
        tree = ast.parse(text, place)
    except (SyntaxError, ValueError) as error:
        return "".join(traceback.format_exception_only(type(error), error)).strip()
    is_dynamic = any(word in text for word in ("import *", "globals(", "exec(", "__getattr__"))
    if is_dynamic or name in compile(tree, place, "exec").co_names or "global " in text:
        return ""
    names = [node.name for node in tree.body if isinstance(node, ast.FunctionDef)]
    near = difflib.get_close_matches(name, names, 3, 0.6)
    if near:
        return f"{place} has no {name}: did you mean {' or '.join(near)}?"
    return f"{place} has no {name}; its functions are: {', '.join(names) or 'none'}"


def load(path: str) -> types.ModuleType:
    module = types.ModuleType("_acme_check")
    with open(path, encoding="utf-8") as file:
        exec(compile(file.read(), path, "exec"), vars(module))
    return module


def examine(request: "dict[str, Any]") -> "dict[str, object]":
    modules, places, imports = map(load, request["programs"])
    facts = request["function"]
    name, stored = modules.prepare(facts)
    root = facts.get("package", {}).get("root")
    search = imports.Search(stored, places.Places(modules.project_of(facts)), root)
    # An installed package may make submodules when it runs, as os does with os.path.
    spec = list(search.specs(name))[-1]
    path = search.file_of(spec)
    text, place = facts.get("text"), request.get("place", path)
    if text is None and path is not None:
        # The first call reports a module that cannot be read.
        with contextlib.suppress(OSError, SyntaxError, ValueError), tokenize.open(path) as file:
            text = file.read()
    if "pickled" in facts:
        # Its text has only imports.
        text = None
    problem = "" if text is None else problem_of(text, place, facts["name"].partition(".")[0])
    # A finder that a package has installed may fail; calls still record what they import.
    with contextlib.suppress(Exception):
        search.follow(name)
    found = [one for one in search.found.items() if not stored.has(one[0])]
    return {"problem": problem, "exists": spec is not None, "modules": found}


if __name__ == "__main__":
    answer = {"executable": sys.executable, "version": sys.version_info[:2]}
    asked = json.loads(sys.stdin.buffer.read().decode())
    examined = examine(asked) if sys.version_info >= tuple(asked["oldest"]) else {}
    print("\n" + json.dumps({**answer, **examined}))
