"""Finds or starts a Dask cluster for an ABCpy backend that was not given a client.

The entry point is ``default_client``.
"""

from __future__ import annotations

import ast
import inspect
import sys
import warnings
from importlib.machinery import ModuleSpec

import dask
from distributed import Client

from acme_abcpy._mpi import client_of_ranks, is_mpi_launch, launched_processes
from acme_dask import LocalCluster, SchedulerError


def default_client() -> Client:
    """Connects to the configured cluster, else starts one on the MPI ranks or on this machine."""
    processes = launched_processes()
    address = dask.config.get("scheduler-address", None)
    if address:
        # dask-mpi sets the address itself, and lets only one rank continue.
        if processes > 1 and "dask_mpi" not in sys.modules:
            _warn_of_copies(
                processes,
                f"Dask's settings name the scheduler {address}",
                "start the program without a launcher, or unset DASK_SCHEDULER_ADDRESS",
            )
        return Client()
    if processes > 1:
        if is_mpi_launch():
            return client_of_ranks(processes)
        _warn_of_copies(processes, "srun started them without MPI", "use mpirun or srun --mpi=pmi2")
    return _local_client()


def _warn_of_copies(processes: int, cause: str, remedy: str) -> None:
    message = (
        f"each of the {processes} ranks runs the whole program, because {cause}. "
        f"For a single inference, {remedy}"
    )
    warnings.warn(message, RuntimeWarning, stacklevel=4)


def _local_client() -> Client:
    if _is_called_without_main_guard():
        # Worker processes would import the script and run it again, unless its spec is named
        # `__main__`. Its functions and classes are sent by value anyway.
        main = sys.modules["__main__"]
        name = f"{main.__package__}.__main__" if main.__package__ else "__main__"
        main.__spec__ = ModuleSpec(name, None)
    try:
        cluster = LocalCluster(threads_per_worker=1)
    except (SchedulerError, ImportError):
        # Fall back to Dask's scheduler if Node or cryptography is missing.
        return Client(threads_per_worker=1)
    client = Client(cluster)
    # As with Client() alone, closing the client closes its cluster.
    client._start_arg = None
    return client


def _is_called_without_main_guard() -> bool:
    """Whether the main script is at a statement outside of ``if __name__ == "__main__":``."""
    frame = inspect.currentframe()
    while frame is not None and frame.f_locals is not vars(sys.modules["__main__"]):
        frame = frame.f_back
    if frame is None:
        return False
    try:
        script = ast.parse(inspect.getsource(sys.modules["__main__"]))
    except (OSError, TypeError):
        # A notebook or `python -c`: there is no file that workers could import.
        return False
    return not any(
        isinstance(node, ast.If)
        and "__name__" in ast.unparse(node.test)
        and node.lineno <= frame.f_lineno <= (node.end_lineno or node.lineno)
        for node in ast.walk(script)
    )
