"""Starts a Python process of acme. Its one argument names the role, which ``ps`` then shows.

The programs are imported, so that Python caches their bytecode.
"""

import sys

#: By role: the program that answers the requests, and the further programs that it gets.
ROLES = {
    "calls": ["serve"],
    "check": ["check"],
    "dask-graphs": ["helper", "materialize", "hollow"],
    "scheduler-functions": ["functions"],
}


def main() -> None:
    # Without a file, multiprocessing does not run this script again in the processes it spawns.
    folder = globals().pop("__file__").rpartition("/")[0]
    # Python has put that folder first, where its modules would hide those of the user.
    if not (sys.flags.isolated or getattr(sys.flags, "safe_path", False)):
        del sys.path[0]
    package = sys.modules["_acme"] = type(sys)("_acme")
    package.__path__ = [folder]
    # It redirects standard output, before an import can print anything.
    wire = __import__("_acme.wire").wire.Wire()
    program, *others = (getattr(__import__("_acme." + one), one) for one in ROLES[sys.argv[1]])
    program.serve(wire, *others)


main()
