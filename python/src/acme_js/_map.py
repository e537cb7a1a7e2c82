"""ACME's ``ParallelMap``, for functions and values of a notebook or script."""

from __future__ import annotations

import contextlib
import copy
import os
import random
import sys
import time
import warnings
from collections.abc import Callable, Iterator
from typing import Any, NoReturn

from acme_js import _clusters
from acme_js._arguments import Calls, Column, parameters_of
from acme_js._connection import Connection, Event
from acme_js._display import Display, in_notebook
from acme_js._errors import AcmeError
from acme_js._options import OF_ACME, OF_DETACH, OURS, checked, for_node, refuse_unknown
from acme_js._report import Report
from acme_js._run import Results, Run

#: They mean nothing without files, where ACME ignores them too.
_OF_FILES = ("outputDir", "resultShape", "resultDtype", "cleanupThresholdDays")


class ParallelMap:
    """Calls a function once for each entry of its list arguments, on workers.

    It takes ACME's arguments and options. ``docs/reference/python-front.md`` lists them with the
    further ones, which ``compute()`` and ``detach()`` take too.

    >>> with ParallelMap(pow, [2, 4, 6], 2, output_dir="squares") as pmap:  # doctest: +SKIP
    ...     pmap.compute()
    >>> list(pmap.results)  # doctest: +SKIP
    [4, 16, 36]
    """

    def __init__(self, func: Callable[..., Any], /, *args: Any, **keywords: Any) -> None:
        if not callable(func):
            raise TypeError(f"the first argument must be a function, not {type(func).__name__}")
        parameters = parameters_of(func) or {}
        names = OF_ACME | (OURS - parameters.keys())
        self._options = checked({name: keywords.pop(name) for name in names & keywords.keys()})
        if parameters and not any(one.kind is one.VAR_KEYWORD for one in parameters.values()):
            refuse_unknown(keywords, names | parameters.keys(), "ParallelMap, with this function,")
        self._calls = Calls(func, args, keywords, self._options.get("n_inputs", "auto"))
        self.func = func
        self.n_inputs = self._calls.count
        #: The path of the HDF5 file with all results, once the map has been computed.
        self.results_container: str | None = None
        name = getattr(getattr(func, "func", func), "__name__", type(func).__name__)
        self._name = name.strip("<>")
        self._was_defined = self._is_defined()
        self._run: Run | None = None
        self._values: list[Any] | None = None

    def compute(self, debug: bool = False, **options: Any) -> Any:
        """Makes the calls that have no result yet, and returns the paths of the results.

        With ``write_worker_results=False`` it returns the values. So it does with ``debug=True``,
        which makes the calls here, one after the other, and stores nothing.
        """
        options = self._with(options, "compute()")
        writes = options.get("write_worker_results", True)
        calls = self._calls if writes else self._with_task_ids()
        self._run = self._values = self.results_container = None
        if debug:
            self._values = [self._call_here(calls, at) for at in range(calls.count)]
            return self._values
        if options.get("dryrun") and not self._try_one(calls, options):
            return None
        if writes:
            answer = self._submit("compute", calls, for_node(options, calls))
            self.results_container = answer["container"]
            return answer["computed"]
        for_memory = {k: one for k, one in for_node(options, calls).items() if k not in _OF_FILES}
        # As in ACME, a function that is told its number saves its results itself.
        for_memory["output"] = "memory" if calls is self._calls else "none"
        events: list[Event] = []
        self._submit("compute", calls, for_memory, events.append)
        return self._collect(events, options) if calls is self._calls else None

    def detach(self, **options: Any) -> Run:
        """Submits the calls to go on without Python. :func:`open_run` finds them again later."""
        options = self._with(options, "detach()", OF_DETACH)
        if not options.get("write_worker_results", True):
            raise ValueError("a detached run keeps its results in files: write_worker_results=True")
        self._run = self._values = None
        answer = self._submit("detach", self._calls, for_node(options, self._calls))
        self.results_container = answer.get("resultsContainer")
        return self.run

    def plan(self, **options: Any) -> dict[str, Any]:
        """What ``update=True`` would keep and compute, and why. Changes nothing."""
        return self._submit(
            "plan", self._calls, for_node(self._with(options, "plan()"), self._calls)
        )

    @property
    def run(self) -> Run:
        """The run folder that this map has computed or detached."""
        if self._run is None:
            raise AcmeError(
                "this map has stored no results: its compute() was not called, was refused, or "
                "wrote no files. open_run(folder) reads what a folder holds",
                "NO_RUN",
            )
        return self._run

    @property
    def results(self) -> Results | list[Any]:
        """What the calls have returned, with their Python types, in the order of the inputs."""
        return self.run.results if self._values is None else self._values

    @property
    def config(self) -> NoReturn:
        raise AttributeError("ACME's config is not supported; its output_dir is pmap.run.folder")

    def table(self) -> Any:
        """A pandas data frame with a row per call: inputs, scalar results, status, time, memory."""
        return self.run.table()

    def report(self, file: str | os.PathLike[str] | None = None) -> Report:
        """Writes a page with plots, table and failures, which a notebook shows inline."""
        return self.run.report(file)

    def cleanup(self) -> None:
        """Does nothing: workers that were started for a map end with it."""

    def __enter__(self) -> ParallelMap:
        return self

    def __exit__(self, *_: object) -> None:
        self.cleanup()

    def __repr__(self) -> str:
        return f"<ParallelMap of {self._name}: {self.n_inputs} call{'s' * (self.n_inputs != 1)}>"

    def _with(
        self, options: dict[str, Any], whose: str, more: frozenset[str] = frozenset()
    ) -> dict[str, Any]:
        refuse_unknown(options, (OF_ACME | OURS | more) - {"n_inputs"}, whose)
        return checked({"python": sys.executable, **self._options, **options})

    def _is_defined(self) -> bool:
        """Whether the function's name still means it, in the notebook or module that made it."""
        return getattr(self.func, "__globals__", {}).get(self._name, self.func) is self.func

    def _with_task_ids(self) -> Calls:
        parameter = (parameters_of(self.func) or {}).get("taskID")
        if parameter is None or parameter.default is parameter.empty:
            return self._calls
        calls = copy.copy(self._calls)
        calls.columns = {**calls.columns, "taskID": Column(list(range(calls.count)))}
        return calls

    def _submit(
        self,
        op: str,
        calls: Calls,
        options: dict[str, Any],
        on_value: Callable[[Event], None] | None = None,
    ) -> Any:
        shows_progress = options.get("progress", True) and options.get("verbose") is not False
        if self._was_defined and not self._is_defined():
            warnings.warn(
                f"{self._name} was defined again after this map was made, and the map still has "
                "the earlier function: make a new ParallelMap for the new one",
                stacklevel=3,
            )
        # Node starts while NumPy is imported and the fingerprints are made.
        with _connected(op) as connection, Display(self._name, shows_progress) as display:
            from acme_js._objects import PickledMap

            pickled = PickledMap(self.func, self._name, calls)
            if op == "plan":
                return connection.ask(
                    {"op": op, "map": pickled.request, "options": options}, display
                )
            wish: dict[str, Any] = {
                k: options.pop(k) for k in ("outputDir", "cleanupThresholdDays") if k in options
            }
            wish.update(op="place", function=self._name, isTemporary=on_value is not None)
            place = connection.ask(wish, display)
            pickled.write(place["objects"], on_value is None and options.get("fsync", True))
            run = place["folder"] and Run(place["folder"], place["name"])
            options.update({"outputDir": run.folder} if run else {})
            try:
                request = {"op": op, "map": pickled.request, "options": options}
                answer = connection.ask(request, display, on_value)
            except BaseException as error:
                # After a refusal the folder holds the results of other code or inputs.
                if run and (display.progress.get("done") or display.progress.get("failed")):
                    self._run = run._pinned()
                    self.results_container = run.results_container
                    if isinstance(error, KeyboardInterrupt):
                        folder = f"output_dir={run.folder!r}"
                        display.say(f"acme: interrupted; the same map with {folder} resumes it\n")
                raise
            self._run = run and run._pinned(connection)
            return answer

    def _collect(self, events: list[Event], options: dict[str, Any]) -> Any:
        import numpy

        from acme_js._values import Values

        reader = Values()
        found = {event["position"]: reader.of(event) for event in events}
        self._values = [found.get(at) for at in range(self.n_inputs)]
        shape = options.get("result_shape")
        if shape is None:
            return self._values
        sizes = [self.n_inputs if size is None else size for size in shape]
        stacked = numpy.empty(sizes, options.get("result_dtype", "float"))
        slots = numpy.moveaxis(stacked, list(shape).index(None), 0)
        others: list[Any] = []
        for at, value in enumerate(self._values):
            # As in files, a list is several outputs unless it fits as a whole.
            is_several = isinstance(value, (list, tuple)) and (
                (len(value), *numpy.shape(value[0])) != slots.shape[1:]
            )
            slots[at], *rest = value if is_several else [value]
            others += rest
        return [stacked, *others] if others else stacked

    def _call_here(self, calls: Calls, position: int) -> Any:
        args, keywords = copy.deepcopy(calls.arguments(position))
        return self.func(*args, **keywords)

    def _try_one(self, calls: Calls, options: dict[str, Any]) -> bool:
        position, start = random.Random().randrange(calls.count), time.perf_counter()
        self._call_here(calls, position)
        sys.stderr.write(f"acme: call {position} took {time.perf_counter() - start:.2f} s here\n")
        if not options.get("setup_interactive", True) or not (in_notebook() or sys.stdin.isatty()):
            return True
        return not input(f"Run all {calls.count} calls? [Y/n] ").lower().startswith("n")


@contextlib.contextmanager
def _connected(op: str) -> Iterator[Connection]:
    """That of the running workers, if the map can use them; else one of its own."""
    kept = _clusters.current() if op == "compute" else None
    if kept is None and getattr(sys.modules.get("distributed.client"), "_global_clients", None):
        warnings.warn("the map starts its own workers: it does not use Dask's client", stacklevel=5)
    connection = kept or Connection()
    try:
        yield connection
    finally:
        if connection.cluster is None:
            connection.close()
        elif kept is None:
            _clusters.Cluster(connection)
