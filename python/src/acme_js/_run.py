"""Reads a run's state, table and results, and waits for, cancels or resumes the run.

``open_run`` returns a ``Run``, whose ``results`` are a lazy ``Results`` sequence. Both send their
requests to ``acme serve``, the Node process that reads the run folder.
"""

from __future__ import annotations

import contextlib
import importlib.util
import operator
import os
from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING, Any

from acme_js._display import Display
from acme_js._errors import warn
from acme_js._options import OF_CODE, OF_DETACH, OURS, for_node, refuse_unknown
from acme_js._report import Report
from acme_js._serve import _pool
from acme_js._serve._connection import Connection, Event, rows_in

if TYPE_CHECKING:
    import pandas
    import xarray

#: How many results are requested at once while iterating.
VALUES_AT_ONCE = 1000

#: The requests that leave a run as it is.
_READS = {"describe", "version", "table", "count", "values", "wait"}
_OF_RESUME = {"n_workers", "partition", "mem_per_worker", "setup_timeout", "verbose", "logfile"}
_OF_RESUME |= OURS - {"pack", "seed", *OF_CODE}


def open_run(
    folder: str | os.PathLike[str], name: str | None = None, *, trust: bool = False
) -> Run:
    """Opens a run that was started from Python, the shell or JavaScript.

    >>> run = open_run("fits").wait()  # doctest: +SKIP
    >>> run.results[run.table()["loss"].idxmin()]  # doctest: +SKIP

    Parameters
    ----------
    folder:
        The ``output_dir`` of the map.
    name:
        The name of the function, if the folder holds runs of several.
    trust:
        Allows reading the pickles of another user's run, and resuming it. Both execute that
        user's code.
    """
    found = Run(os.path.abspath(os.path.expanduser(folder)), name, trust)._look_up()
    return Run(found["folder"], found["name"], trust)


class Run:
    """A run folder, as :func:`open_run` returns it. It always shows what the folder holds now."""

    folder: str
    """The absolute path of the run folder."""
    name: str | None
    """The name of the function."""

    def __init__(self, folder: str, name: str | None, trust: bool = False) -> None:
        self.folder = folder
        self.name = name
        self._which = {"folder": folder, "trust": trust, **({"name": name} if name else {})}

    def describe(self) -> dict[str, Any]:
        """Returns the counts, state and warnings, as ``acme results --json`` prints them.

        ``outdated`` and ``doubtful`` count the results that differ from the files and modules on
        disk, and ``changes`` says why. The counts are ``None`` if the run was not checked.
        """
        return self._read({"op": "describe"})

    @property
    def results_container(self) -> str | None:
        """The path of the HDF5 file with all results."""
        return self._look_up()["container"]

    @property
    def results(self) -> Results:
        """The results of the calls, in the order of the inputs."""
        return Results(self)

    def table(self, frame: str | None = None) -> pandas.DataFrame:
        """Returns a data frame with a row per call: inputs, scalar results, status, time, memory.

        Its index is the position in ``results``. It needs pandas.

        >>> open_run("fits").table("effects").groupby("term")["beta"].mean()  # doctest: +SKIP

        Parameters
        ----------
        frame:
            A field that holds a data frame, a series or a list of dicts, or ``"result_0"`` for the
            whole result. The table then has their rows, each with its ``call`` and inputs.
        """
        try:
            from acme_js._results._table import frame_of
        except ModuleNotFoundError:
            raise ModuleNotFoundError("table() needs pandas: install it", name="pandas") from None
        rows: list[dict[str, Any]] = []
        run = self if frame is None else self._at_present_version()
        meta = run._read({"op": "table"}, lambda event: rows.extend(rows_in(event)))
        for warning in meta["warnings" if frame is None else "runWarnings"]:
            warn(warning)
        calls = frame_of(rows, meta["columns"], meta["inputColumns"])
        if frame is None:
            return calls
        from acme_js._results._long_table import long_table

        return long_table(calls, meta["inputColumns"], run.results._read_all, frame)

    def to_xarray(self, *names: str) -> xarray.Dataset:
        """Returns a dataset with the grid's inputs as dimensions and a variable per result.

        Inputs that are no full grid are coordinates along ``call``. Failed and missing calls are
        NaN. ``names`` selects results; the default is all. It needs xarray.
        ``docs/reference/python-front.md`` has the rules.

        >>> open_run("fits").to_xarray().sel(rate=0.1).mean("seed")  # doctest: +SKIP
        """
        if importlib.util.find_spec("xarray") is None:
            raise ModuleNotFoundError("to_xarray() needs xarray: install it", name="xarray")
        from acme_js._results._xarray import Rows, dataset_of

        run = self._at_present_version()
        rows = Rows()
        meta = run._read({"op": "table", "withLayout": True}, rows.add)
        return dataset_of(rows, meta, run.results._read_all, names)

    def report(self, file: str | os.PathLike[str] | None = None) -> Report:
        """Writes a page with plots, table and failures; by default ``report.html`` in the folder.

        >>> open_run("fits").report()  # doctest: +SKIP
        """
        where = {} if file is None else {"file": os.path.abspath(os.path.expanduser(file))}
        return Report(self._read({"op": "report", **where}))

    def wait(self) -> Run:
        """Shows the progress until the run has ended, and returns the run.

        If calls are missing then, it warns but does not raise. Interrupting it does not cancel the
        run.
        """
        with Display(self.name or "") as display:
            run = self._work({"op": "wait"}, display)
            state, cause = (
                (run["detached"] or {}).get("state"),
                (run["detached"] or {}).get("cause"),
            )
            if state in ("died", "cancelled") or run["missing"]:
                why = cause or state or "stopped"
                display.log(
                    f"acme: WARNING: the run is incomplete ({why}); resume() continues it\n"
                )
            for warning in run["changes"] + run["warnings"]:
                display.log(f"acme: WARNING: {warning}\n" * (warning != cause))
        return self

    def cancel(self) -> Run:
        """Ends a detached run and its jobs. Finished results are kept."""
        self._read({"op": "cancel"})
        return self

    def resume(self, *, detach: bool = False, **options: Any) -> Run:
        """Computes the missing and failed calls with the stored function, on workers of its own.

        Parameters
        ----------
        detach:
            Returns once the calls are submitted. They continue after Python exits.
        **options:
            Options of the map that replace the stored ones, such as a larger ``mem_per_call``.
        """
        refuse_unknown(options, _OF_RESUME | (OF_DETACH if detach else set()), "resume()")
        with Display(self.name or "", options.get("progress", True)) as display:
            self._work({"op": "resume", "detach": detach, "options": for_node(options)}, display)
        return self

    def __repr__(self) -> str:
        run = self.describe()
        state = f", {run['detached']['state']}" if run["detached"] else ""
        counts = f"{run['done']} of {run['calls']} done, {run['failed']} failed"
        for name in "outdated", "doubtful":
            counts += f", {run[name]} {name}" if run[name] else ""
        if run["outdated"] is None and run["changes"]:
            counts += ", not checked for changes"
        return f"<Run of {self.name} in {self.folder}: {counts}{state}>"

    def _look_up(self) -> dict[str, Any]:
        """Like ``describe``, but an observed call that uses it does not depend on the counts."""
        return self._read({"op": "describe", "isLookup": True})

    def _at_present_version(self) -> Run:
        """For reading inputs and results in two requests, between which an update may move calls.
        """
        run = Run(self.folder, self.name)
        run._which = {"version": self._read({"op": "version"}), **self._which}
        return run

    def _pinned(self, connection: Connection | None = None) -> Run:
        """Pins the run's version, so that reads raise if its function or inputs later change."""
        ask = {"op": "version", **self._which}
        self._which["version"] = connection.ask(ask, Display()) if connection else self._read(ask)
        return self

    def _work(self, request: dict[str, Any], display: Display) -> Any:
        """Sends a request to a fresh server process, since a pooled server could neither cancel a
        wait nor unload the run's modules.
        """
        with contextlib.closing(Connection(request["op"] in _READS)) as connection:
            return connection.ask({**request, **self._which}, display)

    def _read(
        self, request: dict[str, Any], on_event: Callable[[Event], None] | None = None
    ) -> Any:
        only_reads = request["op"] in _READS
        with _pool.borrowed(only_reads=only_reads) as connection, Display() as display:
            return connection.ask({**request, **self._which}, display, on_event)


class Results:
    """A sequence of what the calls returned, in the order of the inputs.

    It supports ``len()``, indexing, slicing and iteration, and reads each result on demand.
    ``list(results)`` reads all. Reading a missing or failed result raises :class:`AcmeError`.
    """

    def __init__(self, run: Run) -> None:
        self._run = run

    def __len__(self) -> int:
        return self._run._read({"op": "count"})

    def __getitem__(self, which: int | slice) -> Any:
        positions = range(self._count_for(which))
        if isinstance(which, slice):
            return [self._values(at, at + 1)[0] for at in positions[which]]
        if not -len(positions) <= operator.index(which) < len(positions):
            raise IndexError(f"there is no call {which}: the run has {len(positions)} calls")
        return self._values(positions[which], positions[which] + 1)[0]

    def _count_for(self, which: int | slice) -> int:
        """Counts results only as far as ``which`` needs.

        An observed call that reads one result then stays valid when the run gets more.
        """
        if not isinstance(which, slice):
            which = slice(operator.index(which), operator.index(which) + 1)
        bounds = (which.start or 0, which.stop, which.step or 1)
        if which.stop is None or min(map(operator.index, bounds)) < 0:
            return len(self)
        return self._run._read({"op": "count", "atMost": operator.index(which.stop)})

    def __iter__(self) -> Iterator[Any]:
        return self._read_all(range(len(self)))

    def __repr__(self) -> str:
        results = "result" if len(self) == 1 else "results"
        return f"<{len(self)} {results} in {self._run.folder}; list() reads all>"

    def _read_all(self, positions: Sequence[int]) -> Iterator[Any]:
        """Yields the results at ascending positions, and holds only one request's at a time."""
        count = 0
        while wanted := positions[count : count + VALUES_AT_ONCE]:
            start, end = wanted[0], wanted[-1] + 1
            values = self._values(start, end, skip=list(set(range(start, end)) - set(wanted)))
            count += len(values)
            yield from values

    def _values(self, start: int, end: int, skip: Sequence[int] = ()) -> list[Any]:
        from acme_js._results._values import Values

        events: list[Event] = []
        self._run._read({"op": "values", "from": start, "to": end, "skip": skip}, events.append)
        return list(map(Values().of, events))
