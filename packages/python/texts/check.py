"""Says which interpreter this is, and what is wrong with a file, without running that.

It is started before a map, so that a typing error costs no wait in a queue. The arguments are the
names of the file and of its function; the text comes on standard input. Any Python 3 can run it.
"""

import sys

# A json.py in the working folder is not to be imported.
sys.path[:] = [folder for folder in sys.path if folder != ""]

import ast  # noqa: E402
import difflib  # noqa: E402
import json  # noqa: E402
import traceback  # noqa: E402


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


if __name__ == "__main__":
    source = sys.stdin.buffer.read().decode()
    problem = problem_of(source, *sys.argv[1:]) if sys.argv[1:] else ""
    facts = {"executable": sys.executable, "version": sys.version_info[:2], "problem": problem}
    print("\n" + json.dumps(facts))
