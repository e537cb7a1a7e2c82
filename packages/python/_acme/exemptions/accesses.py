"""The accesses of libraries that are not the call's: to variables, the command line and folders."""

from __future__ import annotations

from _acme.exemptions import one_of

#: Libraries read hundreds of variables that change no result. Only these look up variables which
#: the user's code or configuration has named. One that holds a path counts whoever reads it.
SETTINGS_LIBRARIES = {"configargparse", "decouple", "environ", "environs", "omegaconf", "starlette"}

#: Only these parse the command line for the program. Other libraries read it for their logs.
PARSERS = {
    *("argparse", "optparse", "getopt", "click", "typer", "fire", "docopt", "absl", "tyro"),
    *("configargparse", "jsonargparse", "simple_parsing", "tap", "hydra", "omegaconf"),
    *("pydantic_settings", "draccus", "pyrallis", "cyclopts", "plac"),
}

#: The modules whose listings are no data.
SEARCHING_MODULES = {
    # Its pattern counts instead.
    "glob": "glob",
    # These search for modules and packages. pip and setuptools have copies of them.
    "imports": one_of(
        "((pip|setuptools)._vendor.)?(importlib|importlib_metadata|pkg_resources).* site _acme.*"
    ),
}

#: Where model compilers write modules, besides the folders that ``tempfile`` creates. Such a module
#: follows from code that counts.
GENERATED_FOLDER = r"/(?:\.acme|\.cache|\.cupy|\.pytensor|\.triton|torchinductor_[^/]*)/"
