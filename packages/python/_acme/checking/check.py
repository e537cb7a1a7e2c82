"""Reports the interpreter's version, problems in a function's file, and the file's imports.

``interpreter.ts`` runs this before a map, so that a typo is found before any wait in a queue.
``serve`` is the entry point.
Python 3.6 must be able to run this file and report its version, so modules that need a newer
version are imported late.
"""

import ast
import contextlib
import difflib
import json
import os
import sys
import tokenize
import traceback
from typing import Any


def problem_of(text: str, place: str, name: str) -> str:
    """Returns why the source cannot define the name, or "" if it might."""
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


def examine(request: "dict[str, Any]", name: str, search: Any) -> "dict[str, object]":
    """Checks the module ``name`` without running any of the user's code."""
    info = request["function"]
    # Stop at an installed package, which may create submodules on import, like os.path.
    spec = list(search.specs(name))[-1]
    path = search.file_of(spec)
    text, place = info.get("text"), request.get("place", path)
    if text is None and path is not None:
        # The first call reports a module that cannot be read.
        with contextlib.suppress(OSError, SyntaxError, ValueError), tokenize.open(path) as file:
            text = file.read()
    if "pickled" in info:
        # A pickled function's text contains only imports.
        text = None
    problem = "" if text is None else problem_of(text, place, info["name"].partition(".")[0])
    # A third-party finder may raise. The calls still record what they import.
    with contextlib.suppress(Exception):
        search.follow(name)
    found = {"modules": search.modules(), "parsed": search.parsed()}
    return {"problem": problem, "exists": spec is not None, **found}


def serve(wire: Any) -> None:
    """Answers with a line of JSON, and with a second one if the request asks about the calls."""

    def answer(fields: "dict[str, Any]") -> None:
        wire.answers.write(f"\n{json.dumps(fields)}\n".encode())
        wire.answers.flush()

    request = json.loads(wire.requests.read().decode())
    interpreter = {"executable": sys.executable, "version": sys.version_info[:2]}
    if sys.version_info < tuple(request["oldest"]):
        answer(interpreter)
        return
    # Import these before the user's folders are on sys.path and can shadow standard modules.
    from _acme.checking import check_call
    from _acme.importing import imports, modules, places

    info = request["function"]
    name, stored = modules.prepare(info)
    project = places.Places(modules.project_of(info))
    search = imports.Search(stored, project, sys.path, info.get("package", {}).get("root"))
    examined = examine(request, name, search)
    # Send this answer before checking the calls, because importing the user's module may fail,
    # hang or end the process.
    answer({**interpreter, **examined})
    if "calls" not in request or examined["problem"]:
        return
    for stream in (1, 2):
        os.dup2(os.open(os.devnull, os.O_WRONLY), stream)
    try:
        stored.install(project, lambda *_: None)
        answer({"calls": check_call.answer({**info, **request["calls"], "module": name})})
    finally:
        # Exit without waiting for threads that the import has started.
        os._exit(0)
