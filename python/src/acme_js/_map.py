"""Defines ``ParallelMap``, the main class of the Python API, with the interface of ACME's.

It pickles a function and its arguments from a notebook or script, and sends them to ``acme serve``,
a Node process that runs the map. Start at ``compute``, and then read ``_submit``.
"""

from __future__ import annotations

import contextlib
import copy
import operator
import os
import random
import sys
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from acme_js._arguments import Calls, Column, as_now, parameters_of
from acme_js._clusters import connected
from acme_js._config import Config, config_of
from acme_js._definition import Definition
from acme_js._display import Display, ResultPaths, in_notebook
from acme_js._errors import AcmeError, warn
from acme_js._options import (
    OF_ACME,
    OF_CODE,
    OF_DETACH,
    OURS,
    checked,
    for_node,
    initializer_of,
    new_seed,
    refuse_unknown,
)
from acme_js._report import Report
from acme_js._run import Results, Run
from acme_js._serve import _pool
from acme_js._serve._connection import Connection, Event

if TYPE_CHECKING:
    import pandas
    import xarray

    from acme_js._generators import Children
    from acme_js._pickling._objects import PickledMap

#: Options that are ignored when no files are written, as in ACME.
_OF_FILES = ("outputDir", "resultShape", "resultDtype", "cleanupThresholdDays")


class ParallelMap:
    """Calls a function once for each entry of its list arguments, on this machine or as batch jobs.

    Nothing runs until :meth:`ParallelMap.compute` or :meth:`ParallelMap.detach` is called.

    >>> pmap = ParallelMap(pow, [2, 4, 6], 2, output_dir="squares")  # doctest: +SKIP
    >>> paths = pmap.compute()  # doctest: +SKIP
    >>> list(pmap.results)  # doctest: +SKIP
    [4, 16, 36]

    Parameters
    ----------
    func:
        The function. It may be defined in a notebook, a script or a module.
    *args:
        Its arguments. Each call gets one entry of every list, tuple, range and 1-d array, and all
        other values whole. :func:`each`, :func:`grid` and :func:`shared` change that.
    **keywords:
        Keyword arguments of the function, and options of the map, such as ``output_dir``,
        ``n_workers``, ``partition``, ``mem_per_call`` and ``walltime``.
        ``docs/reference/python-front.md`` lists all options.
    """

    func: Callable[..., Any]
    """The function."""
    n_inputs: int
    """The number of calls."""
    results_container: str | None
    """The path of the HDF5 file with all results, once the map has been computed."""
    _splits_generators = _refuses_lost_writes = True

    def __init__(self, func: Callable[..., Any], /, *args: Any, **keywords: Any) -> None:
        if not callable(func):
            raise TypeError(f"the first argument must be a function, not {type(func).__name__}")
        parameters = parameters_of(func) or {}
        names = OF_ACME | (OURS - parameters.keys())
        self._options = checked({name: keywords.pop(name) for name in names & keywords.keys()})
        if parameters and not any(one.kind is one.VAR_KEYWORD for one in parameters.values()):
            refuse_unknown(keywords, names | parameters.keys(), "ParallelMap, with this function,")
        self.func, self._args, self._keywords = func, args, keywords
        self._calls = Calls(func, args, keywords, self._options.get("n_inputs", "auto"))
        self.n_inputs = self._calls.count
        self.results_container = None
        name = getattr(getattr(func, "func", func), "__name__", type(func).__name__)
        self._name = name.strip("<>")
        self._definition = Definition(func)
        self._run: Run | None = None
        self._values: list[Any] | None = None
        #: The options of the last computation, with its folder or seed, for ``debug()``.
        self._last_options: dict[str, Any] = {}
        #: All options of the last computation, for ``config``.
        self._used_options = self._options
        self._seed = new_seed()
        #: What the last computation has taken from random generators, for ``debug()``.
        self._children: Children | None = None

    def compute(self, debug: bool = False, **options: Any) -> Any:
        """Runs the calls that have no result yet, and returns the paths of the results.

        Read the values from ``results``, :meth:`ParallelMap.table` or
        :meth:`ParallelMap.to_xarray`. With ``write_worker_results=False``, it returns the values
        and keeps no files.

        Parameters
        ----------
        debug:
            Runs the calls one by one in this process, on its own variables, and returns their
            values. Nothing is stored. The option ``redo`` selects calls.
        **options:
            Options of the map, which override those given to :class:`ParallelMap`. With
            ``update=True``, outdated results are computed again and valid ones are kept.

        Raises
        ------
        MapError
            If calls have failed. The results of the others are kept.
        AcmeError
            If the map cannot run, as when ``output_dir`` holds results of other code or inputs and
            ``update`` is not set.
        """
        if debug:
            self._catch_up()
            options = self._with({**self._last_options, **options}, "compute()")
            values = self._call_here(options, None)
            if options.get("redo") is None:
                self._run, self._values, self.results_container = None, values, None
            return values
        options = self._with(options, "compute()")
        writes = options.get("write_worker_results", True)
        self._run = self._values = self.results_container = None
        self._catch_up()
        calls = self._calls if writes else self._with_task_ids()
        if options.get("dryrun") and not self._try_one(options):
            return None
        if writes:
            answer = self._submit("compute", calls, options, for_node(options, calls))
            self.results_container = answer["container"]
            paths = answer["computed"]
            is_summarized = isinstance(paths, list) and "IPython" in sys.modules
            return ResultPaths(paths) if is_summarized else paths
        for_memory = {k: one for k, one in for_node(options, calls).items() if k not in _OF_FILES}
        # As in ACME, a function that takes `taskID` saves its own results.
        for_memory["output"] = "memory" if calls is self._calls else "none"
        self._seed = for_memory.setdefault("seed", new_seed())
        return self._collect(calls, options, for_memory)

    def debug(self, position: int) -> Any:
        """Runs the call at ``position`` in this process, so that ``%debug`` and breakpoints work.

        As on a worker, the call gets its ``ACME_SEED`` and copies of its arguments and variables.
        Its result is returned but not stored.

        >>> pmap.debug(5)  # doctest: +SKIP
        """
        __tracebackhide__ = True
        if not -self.n_inputs <= operator.index(position) < self.n_inputs:
            raise IndexError(f"there is no call {position}: the map has {self.n_inputs} calls")
        self._definition.refuse_if_replaced()
        return self._call_here(self._with(self._last_options, "debug()"), position)[0]

    def detach(self, **options: Any) -> Run:
        """Submits the calls as a :class:`Run` that continues after Python exits.

        The run has workers of its own, and :func:`open_run` opens it again later. The options are
        those of :meth:`ParallelMap.compute`, and ``then``, ``coordinator`` and
        ``coordinator_options``; see ``docs/guide/detaching.md``.

        >>> run = pmap.detach(mem_per_call="4 GB", walltime="2:00:00")  # doctest: +SKIP
        """
        self._catch_up()
        options = self._with(options, "detach()", OF_DETACH)
        if not options.get("write_worker_results", True):
            raise ValueError("a detached run keeps its results in files: write_worker_results=True")
        self._run = self._values = None
        answer = self._submit("detach", self._calls, options, for_node(options, self._calls))
        self.results_container = answer.get("resultsContainer")
        return self.run

    def plan(self, **options: Any) -> dict[str, Any]:
        """Returns what ``compute(update=True)`` would keep and compute, and why. Changes nothing.

        ``kept``, ``new``, ``unfinished`` and ``removed`` are numbers of calls. ``outdated`` and
        ``doubtful`` have a ``reason`` and the ``calls`` for each cause. ``warnings``, ``watched``
        and ``notWatched`` are lists of texts.
        """
        self._catch_up()
        options = self._with(options, "plan()")
        return self._submit("plan", self._calls, options, for_node(options, self._calls))

    @property
    def run(self) -> Run:
        """The run that this map has computed or detached.

        Reading results through the map raises after a refused ``compute()``, and once another map
        has updated the folder.
        """
        if self._run is None:
            raise AcmeError(
                "this map has stored no results: its compute() was not called, was refused, or "
                "wrote no files. open_run(folder) reads what a folder holds",
                "NO_RUN",
            )
        return self._run

    @property
    def results(self) -> Results | list[Any]:
        """The results of the calls, with their Python types, in the order of the inputs."""
        return self.run.results if self._values is None else self._values

    @property
    def config(self) -> Config:
        """A read-only copy of the settings of the map or its last computation.

        It has ACME's options, and ``func``, ``n_calls``, ``task_ids``, ``stacking_dim`` and
        ``results_container``. ``"auto"`` is not resolved. ``results_container`` and a default
        ``output_dir`` are ``None`` until the map is computed.
        """
        return config_of(self.func, self.n_inputs, self.results_container, self._used_options)

    def table(self, frame: str | None = None) -> pandas.DataFrame:
        """Returns a row per call, or the rows of returned frames, as :meth:`Run.table` does."""
        return self.run.table(frame)

    def to_xarray(self, *names: str) -> xarray.Dataset:
        """Returns the results as a labelled array, as :meth:`Run.to_xarray` does.

        It needs stored results, so it raises after ``write_worker_results=False`` or
        ``debug=True``.

        >>> pmap = ParallelMap(fit, grid(rate=[0.1, 0.5], seed=range(10)))  # doctest: +SKIP
        >>> pmap.compute()  # doctest: +SKIP
        >>> pmap.to_xarray().sel(rate=0.1).mean("seed")  # doctest: +SKIP
        """
        if self._values is not None:
            raise AcmeError(
                "to_xarray() reads stored results, and this map has kept its results in memory: "
                "compute it with write_worker_results=True and without debug=True",
                "NO_RUN",
            )
        return self.run.to_xarray(*names)

    def report(self, file: str | os.PathLike[str] | None = None) -> Report:
        """Writes a page with plots, table and failures, as :meth:`Run.report` does."""
        return self.run.report(file)

    def cleanup(self) -> None:
        """Does nothing: jobs end with their map, and idle local workers exit by themselves.

        This method and ``with ParallelMap(...)`` exist for scripts that were written for ACME.
        """

    def __enter__(self) -> ParallelMap:
        return self

    def __exit__(self, *_: object) -> None:
        self.cleanup()

    def __repr__(self) -> str:
        return f"<ParallelMap of {self._name}: {self.n_inputs} call{'s' * (self.n_inputs != 1)}>"

    def _with(
        self, options: dict[str, Any], whose: str, more: frozenset[str] = frozenset()
    ) -> dict[str, Any]:
        """Validates a method's options, and merges them with the map's.

        ``whose`` names the method in errors, and ``more`` has further option names that it accepts.
        """
        refuse_unknown(options, (OF_ACME | OURS | more) - {"n_inputs"}, whose)
        return checked({"python": sys.executable, **self._options, **options})

    def _catch_up(self) -> None:
        """Spreads the arguments again, since the program may have changed its lists."""
        self._definition.refuse_if_replaced()
        keywords = {name: as_now(one) for name, one in self._keywords.items()}
        count = self._options.get("n_inputs", "auto")
        self._calls = Calls(self.func, map(as_now, self._args), keywords, count)
        self.n_inputs = self._calls.count

    def _with_task_ids(self) -> Calls:
        """Adds each call's number as ``taskID``, if the function has that optional parameter."""
        parameter = (parameters_of(self.func) or {}).get("taskID")
        if parameter is None or parameter.default is parameter.empty:
            return self._calls
        calls = copy.copy(self._calls)
        calls.columns = {**calls.columns, "taskID": Column(list(range(calls.count)))}
        return calls

    def _pickled(
        self, calls: Calls, given: dict[str, Any], connection: Connection, is_here: bool = False
    ) -> PickledMap:
        from acme_js._generators import earlier_children, rewound
        from acme_js._migrations._migration import continue_from
        from acme_js._pickling._objects import PickledMap

        place = self._place(given)
        folder = place.get("outputDir")
        earlier = earlier_children(folder, self._name) or (self._children if is_here else None)
        has_run = folder and os.path.exists(os.path.abspath(os.path.expanduser(folder)))
        stored = connection.ask({"op": "stored", **place}, Display()) if has_run else None
        with rewound(earlier):
            pickled = PickledMap.of(self.func, self._name, calls, initializer_of(given))
            pickled = pickled.spelled_like(stored)
            if self._splits_generators:
                pickled.split_generators(earlier)
            if given.get("write_worker_results", True) and not is_here:
                pickled.add_configs()
            if folder:
                continue_from(pickled, stored, folder)
            if not is_here:
                pickled.surroundings.refuse_differences()
        return pickled

    def _place(self, given: dict[str, Any]) -> dict[str, Any]:
        folder = given.get("write_worker_results", True) and given.get("output_dir")
        return {"function": self._name, **({"outputDir": folder} if folder else {})}

    def _submit(
        self,
        op: str,
        calls: Calls,
        given: dict[str, Any],
        options: dict[str, Any],
        on_value: Callable[[Event], None] | None = None,
    ) -> Any:
        """Sends the map. ``given`` has the Python options, and ``options`` those for Node."""
        shows_progress = options.get("progress", True) and options.get("verbose") is not False
        # Connect first, so that Node starts while NumPy is imported and fingerprints are computed.
        with contextlib.ExitStack() as ending:
            if options.get("stopClient") is True:
                ending.callback(_pool.close_idle)
            connection = ending.enter_context(connected(op, options))
            display = ending.enter_context(self._new_display(shows_progress))
            pickled = self._pickled(calls, given, connection)
            for text in pickled.warnings:
                warn(text)
            if op == "plan":
                return connection.ask(
                    {"op": op, "map": pickled.request, "options": options}, display
                )
            if self._refuses_lost_writes:
                _refuse_lost_writes(pickled, connection, options)
            place = self._store(pickled, connection, display, options, on_value is not None)
            if on_value is not None:
                ending.callback(_release_folder, connection)
            if pickled.generators is not None:
                self._children = pickled.generators.take(place["folder"], self._name)
            run = place["folder"] and Run(place["folder"], place["name"])
            options.update({"outputDir": run.folder} if run else {})
            kept = ("write_worker_results", "seed", *OF_CODE)
            self._last_options = {name: given[name] for name in kept if name in given}
            self._last_options["output_dir"] = place["folder"]
            self._used_options = {**given, **self._last_options}
            try:
                request = {"op": op, "map": pickled.request, "options": options}
                answer = connection.ask(request, display, on_value)
            except BaseException as error:
                from acme_js._debugging._call_source import show_calls_as_python

                show_calls_as_python(error, self.func, self._name, calls)
                # Adopt the run only if calls have ended. If the map was rejected, the folder holds
                # the results of other code or inputs.
                if run and (display.progress.get("done") or display.progress.get("failed")):
                    self._run = run._pinned(connection if connection.is_open else None)
                    self.results_container = run.results_container
                    if isinstance(error, KeyboardInterrupt):
                        display.log(f"acme: interrupted; {self._what_resumes(run)} resumes it\n")
                raise
            self._run = run and run._pinned(connection)
            return answer

    def _store(
        self,
        pickled: PickledMap,
        connection: Connection,
        display: Display,
        options: dict[str, Any],
        is_temporary: bool,
    ) -> Any:
        """Claims a folder, and writes the pickles there. Pops the folder's ``options``."""
        request = {"op": "place", "function": self._name, "isTemporary": is_temporary}
        for name in options.keys() & {"outputDir", "cleanupThresholdDays"}:
            request[name] = options.pop(name)
        place = connection.ask(request, display)
        try:
            pickled.write(place["objects"], not is_temporary and options.get("fsync", True))
            self._written(connection)
        except BaseException:
            # Node has claimed the run for these pickles, and keeps it until it is interrupted.
            with contextlib.suppress(AcmeError):
                connection.ask({"op": "interrupt"}, display)
            raise
        return place

    def _written(self, connection: Connection) -> None:
        """Is called once the function and arguments are stored, before any call starts."""

    def _what_resumes(self, run: Run) -> str:
        return f"the same map with output_dir={run.folder!r}"

    def _new_display(self, shows_progress: bool) -> Display:
        return Display(self._name, shows_progress)

    def _collect(self, calls: Calls, given: dict[str, Any], options: dict[str, Any]) -> Any:
        from acme_js._results._in_memory import Collected, stacked

        collected = Collected(self.n_inputs)
        self._submit("compute", calls, given, options, collected.add)
        if calls is not self._calls:
            return None
        self._values = collected.values
        if (shape := given.get("result_shape")) is None:
            return self._values
        return stacked(self._values, shape, given.get("result_dtype", "float"))

    def _call_here(self, options: dict[str, Any], position: int | None) -> list[Any]:
        """Runs one call in isolation or, without a position, the selected calls as a loop."""
        __tracebackhide__ = True
        from acme_js._debugging._here import LocalCalls, chosen_positions

        calls = self._calls if options.get("write_worker_results", True) else self._with_task_ids()
        seed = self._seed if options.get("seed") is None else options["seed"]
        request = {"op": "variables", "count": calls.count, "seed": seed, **self._place(options)}
        pickled = None
        with _pool.borrowed() as connection:
            # A map that cannot be pickled can still run in this process.
            with contextlib.suppress(TypeError):
                pickled = self._pickled(calls, options, connection, is_here=True)
                request["map"] = pickled.request
            variables = connection.ask(request, Display())
        redo = options.get("redo")
        positions = chosen_positions(variables, redo) if position is None else [position]
        initializer, args = initializer_of(options)
        if initializer is not None:
            initializer(*args)
        local = LocalCalls(self.func, calls, pickled, isolates=position is not None)
        values = []
        for at in positions:
            values.append(local.call(at, variables[at]))
        self._seconds_here = local.seconds
        return values

    def _try_one(self, options: dict[str, Any]) -> bool:
        """Runs a random call here for ``dryrun``, and returns whether to go on with the map."""
        position = random.Random().randrange(self.n_inputs)
        self._call_here(options, position)
        sys.stderr.write(f"acme: call {position} took {self._seconds_here:.2f} s here\n")
        if not options.get("setup_interactive", True) or not (in_notebook() or sys.stdin.isatty()):
            return True
        return not input(f"Run all {self.n_inputs} calls? [Y/n] ").lower().startswith("n")


def _refuse_lost_writes(
    pickled: PickledMap, connection: Connection, options: dict[str, Any]
) -> None:
    """Raises if calls would fill a copy of a container. A finished run can still be opened."""
    if not (names := " and ".join(pickled.only_written())):
        return
    if os.path.exists(os.path.expanduser(options.get("outputDir") or "")):
        plan = connection.ask({"op": "plan", "map": pickled.request, "options": options}, Display())
        if plan["kept"] == pickled.request["count"]:
            return
    raise AcmeError(
        f"{pickled.request['name']} only writes to {names}, but each call has a copy, so this "
        "program would not see what they write: return the value, and collect it from the results",
        "CHANGES_VARIABLE",
    )


def _release_folder(connection: Connection) -> None:
    """Has the temporary folder deleted, through which large results have come."""
    with contextlib.suppress(AcmeError):
        if connection.is_open:
            connection.ask({"op": "release"}, Display())
