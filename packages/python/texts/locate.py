"""Says in which file a module is, without running it or its packages. The argument is its name.

It prints the path, or null for a module that is installed or built in, and whether there is one.
"""

import sys

# A json.py in the working folder is not to be imported.
sys.path[:] = [folder for folder in sys.path if folder != ""]

import json  # noqa: E402
import os  # noqa: E402
import types  # noqa: E402


def locate(name: str) -> dict[str, object]:
    sys.path.insert(0, os.getcwd())
    parts = name.split(".")
    folders = None
    for count in range(1, len(parts) + 1):
        prefix = ".".join(parts[:count])
        finders = [finder for finder in sys.meta_path if hasattr(finder, "find_spec")]
        spec = next(filter(None, (finder.find_spec(prefix, folders) for finder in finders)), None)
        if spec is not None and spec.origin is not None and not is_users(spec.origin):
            # It may make submodules when it runs, as os does with os.path.
            return {"exists": True, "path": None}
        if spec is None:
            return {"exists": False, "path": None}
        folders = list(spec.submodule_search_locations or ())
        # The search in a namespace package asks its parent for the folders.
        sys.modules.setdefault(prefix, types.ModuleType(prefix)).__dict__["__path__"] = folders
    return {"exists": True, "path": spec and spec.origin}


def is_users(path: str) -> bool:
    library = os.path.dirname(os.__file__) + os.sep
    return path.endswith(".py") and not path.startswith(library) and "-packages/" not in path


if __name__ == "__main__":
    print("\n" + json.dumps(locate(sys.argv[1])))
