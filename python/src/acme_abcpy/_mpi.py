"""A cluster on the ranks of an MPI job: rank 0 runs the program, and each other rank a worker.

The launcher only passes on the scheduler's address and credentials. All else goes through Dask's
connections, so ranks that have no work do not spin in MPI.

``client_of_ranks`` builds the cluster. The two functions before it detect an MPI launch.
"""

from __future__ import annotations

import asyncio
import functools
import logging
import os
import sys

from distributed import Client, Security, Worker
from distributed.core import Status
from distributed.utils import silence_logging_cmgr

from acme_abcpy._world import join_world
from acme_dask import LocalCluster

JOIN_TIMEOUT_S = 120
"""How long to wait for all ranks to connect, once each of them has called ``Backend()``."""

# The order matters: under mpirun in a SLURM job, SLURM's variables do not describe the ranks.
_SIZE_VARIABLES = ("OMPI_COMM_WORLD_SIZE", "PMI_SIZE", "SLURM_STEP_NUM_TASKS")
_MPI_VARIABLES = ("OMPI_COMM_WORLD_RANK", "PMI_RANK", "PMIX_RANK")


def launched_processes() -> int:
    """How many copies of this program mpirun or srun has started; 1 without a launcher."""
    sizes = (os.environ.get(name, "") for name in _SIZE_VARIABLES)
    return next((int(size) for size in sizes if size.isdigit()), 1)


def is_mpi_launch() -> bool:
    """Whether the launcher lets these processes find each other through MPI."""
    return any(name in os.environ for name in _MPI_VARIABLES)


# Cached, because only rank 0 reaches a second Backend(), which must reuse the first cluster.
@functools.cache
def client_of_ranks(size: int) -> Client:
    """Returns a client on rank 0. Other ranks run workers until rank 0 ends, and then exit."""
    world = join_world(size)
    if world.rank != 0:
        contact = world.bcast(None)
        if contact is None:
            sys.exit(1)  # Rank 0 reports why there is no scheduler.
        with silence_logging_cmgr(logging.WARNING):
            asyncio.run(_work(f"rank-{world.rank}", *contact))
        sys.exit(0)

    contact = None
    try:
        cluster = LocalCluster(n_workers=0, host=None if _is_one_machine(size) else "0.0.0.0")
        contact = cluster.scheduler_address, cluster.security
    finally:
        world.bcast(contact)
    client = Client(cluster)
    client.wait_for_workers(size - 1, timeout=JOIN_TIMEOUT_S)
    return client


def _is_one_machine(size: int) -> bool:
    local = os.environ.get("OMPI_COMM_WORLD_LOCAL_SIZE") or os.environ.get("MPI_LOCALNRANKS")
    return local == str(size) if local else os.environ.get("SLURM_STEP_NUM_NODES") == "1"


async def _work(name: str, address: str, security: Security) -> None:
    # Without a memory limit, as in ABCpy's BackendMPI: a paused rank would stall the inference.
    async with Worker(
        address,
        security=security,
        name=name,
        nthreads=1,
        memory_limit=0,
        dashboard_address=None,
        death_timeout=JOIN_TIMEOUT_S,
    ) as worker:
        # A heartbeat during the scheduler's shutdown would print a long traceback on each rank.
        logging.getLogger("distributed.worker").addFilter(
            lambda _: worker.status not in (Status.closing, Status.closed)
        )
        await worker.finished()
