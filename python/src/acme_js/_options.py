"""Validates the Python keywords of a map, and converts them to options for ``acme serve``.

The sets at the top say which names are options. ``refuse_unknown`` checks names, ``checked`` checks
values, and ``for_node`` converts both. A "series" is an ``Executor`` or a joblib block, whose calls
are not known in advance; it uses ``checked_for_series``.
"""

from __future__ import annotations

import difflib
import math
import os
import random
from collections.abc import Iterable, Mapping
from typing import Any

from acme_js._arguments import Calls
from acme_js._keywords import DETACH, IN_SECONDS, NAMES, PER_CALL, RESUME

#: ACME's own options, which are never passed on to the function.
OF_ACME = frozenset(
    """n_inputs write_worker_results cleanup_threshold_days output_dir result_shape result_dtype
    single_file write_pickle partition n_workers mem_per_worker setup_timeout setup_interactive
    stop_client verbose dryrun logfile""".split()
)
OF_DETACH = frozenset(DETACH)
#: Options that are pickled with the function, and so cannot be changed for a stored run.
OF_CODE = ("initializer", "initargs")
#: The options that ACME lacks. A parameter of the function with such a name takes precedence.
OURS = frozenset([*NAMES, *OF_CODE]) - OF_ACME - OF_DETACH

#: The options that can hold for a series of calls, which the program has yet to make. The others
#: would change what a call returns, or concern a single map.
OF_SERIES = (OF_ACME | OURS).difference(
    """n_inputs write_worker_results cleanup_threshold_days result_shape result_dtype result_dims
    units dryrun setup_interactive stop_client""".split()
)
_OUTPUTS = {"single_file": "single", "write_pickle": "serialized", "pack": "packed"}
#: Boolean options that are validated here, because Node does not receive them unchanged.
_SWITCHES = ("write_worker_results", "setup_interactive", "dryrun", *_OUTPUTS)


def refuse_unknown(given: Iterable[str], known: Iterable[str], whose: str) -> None:
    """Raises for an unknown name, and suggests a similar one. ``whose`` names the caller."""
    names = sorted(known)
    for name in given:
        if name not in names:
            near = difflib.get_close_matches(name, names, 1)
            raise TypeError(
                f"{whose} takes no {name}" + "".join(f": did you mean {x}?" for x in near)
            )


def checked(options: dict[str, Any]) -> dict[str, Any]:
    for name in _SWITCHES:
        if not isinstance(options.get(name, False), bool):
            raise TypeError(f"{name} is {options[name]!r}: give True or False")
    if not isinstance(options.get("output_dir") or "", (str, os.PathLike)):
        raise TypeError(f"output_dir is {options['output_dir']!r}: give a path")
    if options.get("initializer") is not None and not callable(options["initializer"]):
        raise TypeError(f"initializer is {options['initializer']!r}: give a function, uncalled")
    if not isinstance(options.get("initargs", ()), (tuple, list)):
        raise TypeError("initargs must be a tuple, as in initargs=(path,)")
    shape = options.get("result_shape")
    if shape is not None:
        if not isinstance(shape, (list, tuple)) or shape.count(None) != 1:
            raise ValueError(f"result_shape is {shape!r}: give a tuple with one None for the calls")
        if shape.count(math.inf) > options.get("write_worker_results", True):
            raise ValueError("result_shape can have one numpy.inf in files, and none in memory")
    return options


def checked_for_series(
    options: dict[str, Any], whose: str, refused: Iterable[str] = ()
) -> dict[str, Any]:
    refuse_unknown(options, OF_SERIES.difference(refused), whose)
    if options.get("redo") not in (None, "doubtful"):
        raise TypeError(f'{whose} takes only redo="doubtful", and no call numbers')
    for name in filter(lambda one: callable(options.get(one)), PER_CALL):
        raise TypeError(f"{name} is a function: {whose} takes one value for all calls")
    return dict(checked(options))


def camel_case(name: str) -> str:
    first, *others = name.split("_")
    return first + "".join(map(str.capitalize, others))


def for_node(given: Mapping[str, Any], calls: Calls | None = None) -> dict[str, Any]:
    """Converts the options, except for the choice of memory or files, which needs the function."""
    options = {name: value for name, value in given.items() if value is not None}
    for name in ("n_inputs", "write_worker_results", "setup_interactive", "dryrun", *OF_CODE):
        options.pop(name, None)
    for name in ("n_workers", "mem_per_worker"):
        if options.get(name) == "auto":
            del options[name]
    outputs = [name for name in _OUTPUTS if options.pop(name, False)]
    if len(outputs) > 1:
        raise ValueError(f"{' and '.join(outputs)} contradict each other: leave one out")
    if outputs:
        options["output"] = _OUTPUTS[outputs[0]]
    resume = {NAMES[name]: options.pop(name) for name in RESUME if name in options}
    options.update({"resume": resume} if resume else {})
    dtype = options.pop("result_dtype", "float")
    if "result_shape" in options:
        import numpy

        options["result_shape"] = ["inf" if x == math.inf else x for x in options["result_shape"]]
        options["result_dtype"] = numpy.dtype(dtype).name
    for name in PER_CALL:
        if callable(options.get(name)) and calls is not None:
            each_call = map(calls.arguments, range(calls.count))
            options[name] = {"values": [options[name](*args, **named) for args, named in each_call]}
    if "after" in options:
        after = options["after"]
        options["after"] = list(map(_stage, after if isinstance(after, (list, tuple)) else [after]))
    for name in options.keys() & IN_SECONDS:
        options[name] = _milliseconds(name, options[name])
    return {NAMES.get(name, name): value for name, value in options.items()}


def _stage(run: Any) -> dict[str, str]:
    """Names the run of a folder, a ``Run`` or a ``ParallelMap``."""
    if isinstance(run, (str, os.PathLike)):
        return {"folder": os.path.abspath(os.path.expanduser(run))}
    run = getattr(run, "run", run)
    if not isinstance(getattr(run, "folder", None), str):
        raise TypeError(f"after is {run!r}: give a Run, a map that has one, or its folder")
    return {"folder": run.folder, **({"name": run.name} if run.name else {})}


def _milliseconds(name: str, seconds: Any) -> Any:
    if isinstance(seconds, dict):
        return {"values": [_milliseconds(name, one) for one in seconds["values"]]}
    if isinstance(seconds, str):
        raise TypeError(f"{name} is {seconds!r}: give a number of seconds")
    return seconds * 1000


def new_seed() -> int:
    """Returns a random seed without advancing the global generator."""
    return random.Random().getrandbits(31)


def initializer_of(options: dict[str, Any]) -> tuple[Any, tuple[Any, ...]]:
    initializer, args = options.get("initializer"), tuple(options.get("initargs", ()))
    if initializer is None and args:
        raise TypeError("initargs are the arguments of an initializer: give initializer= too")
    return initializer, args
