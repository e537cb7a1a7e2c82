"""ACME's cluster setup and cleanup functions, which manage workers for later maps.

The public functions come first. Each ``*_cluster_setup`` ends in ``_set_up``, which starts an
``acme serve`` process that owns the workers. A map gets its connection from ``connected``, at the
end.
"""

from __future__ import annotations

import contextlib
import sys
from collections.abc import Iterator, Sequence
from typing import Any

from acme_js._display import Display
from acme_js._errors import warn
from acme_js._options import camel_case, refuse_unknown
from acme_js._serve import _pool
from acme_js._serve._connection import Connection
from acme_js._serve._nesting import refuse_during_import

#: The remaining positional parameters of ACME's functions, in order.
_WAITING = ("n_workers_startup", "timeout", "interactive", "interactive_wait", "start_client")
_OF_SLURM = (
    "n_cores",
    "n_workers",
    "processes_per_worker",
    "mem_per_worker",
    *_WAITING,
    "job_extra",
)
_OF_SITES = ("mem_per_worker", "cores_per_worker", *_WAITING, "job_extra", "mem_cushion")
_BY_NAME = ("worker_extra_args", "mem_cushion", "processes_per_worker", "walltime", "account")


class Cluster:
    """Workers that a setup function has started. Maps use the newest cluster that is open.

    It stays open until :meth:`Cluster.close`, :func:`cluster_cleanup`, the end of its ``with``
    block or the end of Python. A map's calls get the variables that Python has at that time.
    """

    dashboard_link: str | None
    """The URL of the dashboard, if there is one."""

    def __init__(self, connection: Connection, dashboard_link: str | None = None) -> None:
        self._connection = connection
        self.dashboard_link = dashboard_link
        _started.append(self)

    def close(self) -> None:
        """Stops the workers and cancels their jobs."""
        self._connection.close()

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"<Cluster {self._connection.cluster if self._connection.is_open else 'closed'}>"


_started: list[Cluster] = []


def current() -> Connection | None:
    """Returns the connection of the newest cluster that is still open, if there is one."""
    _started[:] = [one for one in _started if one._connection.is_open]
    return _started[-1]._connection if _started else None


def local_cluster_setup(
    n_workers: int | None = None, mem_per_worker: str | None = None, interactive: bool = True
) -> Cluster:
    """Starts workers on this machine for the maps that follow.

    Parameters
    ----------
    n_workers:
        The number of worker processes; by default one per core.
    mem_per_worker:
        The memory limit of each, such as ``"2 GB"``; by default calls may use all that is free.
    interactive:
        Has no effect. It is accepted for scripts that were written for ACME.
    """
    return _set_up("local", {"n_workers": n_workers, "mem_per_worker": mem_per_worker})


def slurm_cluster_setup(partition: str | None = None, *args: Any, **options: Any) -> Cluster:
    """Starts workers in SLURM jobs for the maps that follow, and waits for the first of them.

    >>> cluster = slurm_cluster_setup("short", n_workers=10, walltime="2:00:00")  # doctest: +SKIP

    The arguments after ``partition`` are best given by name; by position, they have ACME's order.
    ACME's ``interactive`` and ``interactive_wait`` are accepted, but nothing is asked.

    Parameters
    ----------
    partition:
        The partition to submit to; by default SLURM chooses.
    n_workers:
        The number of workers.
    n_cores:
        The cores of each worker, which is also the number of calls that it runs at once.
    mem_per_worker:
        The memory of each worker, such as ``"8 GB"``.
    processes_per_worker:
        The number of worker processes in each job; by default 1.
    walltime, account:
        The time limit of each job, and the account to charge.
    n_workers_startup, timeout:
        How many workers to wait for (by default 1), and for how many seconds.
    job_extra, worker_extra_args:
        Lists of further options for ``sbatch`` and for ``acme-worker``.
    mem_cushion:
        The margin to leave below the partition's memory limit, in MB.
    """
    options = _by_name("slurm_cluster_setup", _OF_SLURM, args, options)
    options["cores_per_worker"] = options.pop("n_cores", None)
    return _set_up("slurm", {"partition": partition, **options})


def esi_cluster_setup(partition: str, n_workers: int = 2, *args: Any, **options: Any) -> Cluster:
    """Starts SLURM workers at the Ernst Strüngmann Institute, or reuses running ones.

    It takes the keywords of :func:`slurm_cluster_setup`, with ``cores_per_worker`` in place of
    ``n_cores``.
    """
    return _at_site("esi", partition, n_workers, args, options)


def bic_cluster_setup(partition: str, n_workers: int = 2, *args: Any, **options: Any) -> Cluster:
    """Starts SLURM workers at the Cooperative Brain Imaging Center, or reuses running ones.

    It takes the arguments of :func:`esi_cluster_setup`.
    """
    return _at_site("bic", partition, n_workers, args, options)


def cluster_cleanup(client: Cluster | None = None) -> None:
    """Stops a cluster (by default the latest) and its jobs, as well as idle local workers."""
    had_warm_workers = _pool.close_idle()
    if client is not None or current() is not None:
        (client or _started[-1]).close()
    elif not had_warm_workers:
        sys.stderr.write("acme: no workers are running, so nothing was cleaned up\n")


def _at_site(
    site: str, partition: str, n_workers: int, args: Sequence[Any], options: dict[str, Any]
) -> Cluster:
    options = _by_name(f"{site}_cluster_setup", _OF_SITES, args, options)
    if current() is not None:
        sys.stderr.write("acme: using the running workers; cluster_cleanup() ends them\n")
        return _started[-1]
    return _set_up(site, {"partition": partition, "n_workers": n_workers, **options})


def _by_name(
    whose: str, names: Sequence[str], args: Sequence[Any], options: dict[str, Any]
) -> dict[str, Any]:
    """Merges a setup function's arguments into one dict. ``whose`` is its name, for errors."""
    if len(args) > len(names):
        raise TypeError(f"{whose} takes the arguments after {names[-1]} by name only")
    refuse_unknown(options, (*names, *_BY_NAME), whose)
    options = {**dict(zip(names, args, strict=False)), **options, "interactive": False}
    if not options.pop("start_client", True):
        raise TypeError(f"{whose} does not support start_client=False: there is no Dask cluster")
    if isinstance(options.get("mem_cushion"), int):
        options["mem_cushion"] = options["mem_cushion"] and f"{options['mem_cushion']} MB"
    return options


def _set_up(site: str, given: dict[str, Any]) -> Cluster:
    options = {camel_case(name): value for name, value in given.items() if value is not None}
    refuse_during_import()
    connection = Connection()
    try:
        with Display() as display:
            started = connection.ask({"op": "setup", "site": site, "options": options}, display)
    except BaseException:
        connection.close()
        raise
    return Cluster(connection, started["dashboard"])


@contextlib.contextmanager
def connected(op: str, options: dict[str, Any]) -> Iterator[Connection]:
    """Yields the current cluster's connection if it is free, and otherwise a pooled one."""
    kept = current() if op == "compute" else None
    if kept is None and getattr(sys.modules.get("distributed.client"), "_global_clients", None):
        warn("the map starts its own workers: it does not use Dask's client")
    if kept is not None and kept.in_use.acquire(blocking=False):
        try:
            yield kept
        finally:
            if kept.cluster is None:
                kept.close()
            kept.in_use.release()
        return
    if kept is not None and not options.get("local"):
        options["client"] = kept.cluster
    with _pool.borrowed(starts_workers=True) as connection:
        try:
            yield connection
        finally:
            if connection.cluster is not None:
                Cluster(connection)
