"""Starts a Python process of acme. Its one argument names the role, which ``ps`` then shows.

The programs are imported, so that Python caches their bytecode.
"""

import sys

#: For each role: the module that serves requests, followed by the modules passed to it.
ROLES = {
    "calls": ["serve"],
    "check": ["check"],
    "dask-graphs": ["helper", "materialize", "hollow", "user_code"],
    "outline": ["outline"],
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
    wire = __import__("_acme.wire").wire.Wire()
    program, *others = (getattr(__import__("_acme." + one), one) for one in ROLES[sys.argv[1]])
    program.serve(wire, *others)


main()
