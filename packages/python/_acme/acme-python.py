"""Starts a Python process of acme. Its one argument names the role, which ``ps`` then shows.

The programs are imported, so that Python caches their bytecode.
"""

import importlib
import sys

#: For each role: the module that serves requests, followed by the modules passed to it.
ROLES = {
    "calls": ["serving.serve"],
    "check": ["checking.check"],
    "dask-graphs": ["helper", "materialize", "hollow", "importing.user_code"],
    "outline": ["indexing.outline"],
    "places": ["importing.find_places"],
    "scheduler-functions": ["functions"],
}


def main() -> None:
    # Remove __file__, so that multiprocessing does not rerun this script in spawned processes.
    folder = globals().pop("__file__").rpartition("/")[0]
    # Python put this folder first on sys.path, where its modules would shadow the user's.
    if not (sys.flags.isolated or getattr(sys.flags, "safe_path", False)):
        del sys.path[0]
    package = sys.modules["_acme"] = type(sys)("_acme")
    package.__path__ = [folder]
    # Create the message channel (the wire) first: it redirects stdout before any import can print.
    from _acme.wire import Wire

    wire = Wire()
    program, *others = (importlib.import_module(f"_acme.{one}") for one in ROLES[sys.argv[1]])
    program.serve(wire, *others)


main()
