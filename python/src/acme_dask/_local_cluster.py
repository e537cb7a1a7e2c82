"""Dask's ``LocalCluster`` with acme's scheduler."""

from __future__ import annotations

import asyncio
import inspect
import time
from typing import Any

import distributed
from distributed import Security
from distributed.core import Status

from acme_dask import _options
from acme_dask._command import scheduler_command
from acme_dask._scheduler import POLL_INTERVAL_S, Scheduler

LEAVE_TIMEOUT_S = 5
"""How long to wait for a retired worker to notify its nanny that it is closing."""

_DASKS_SIGNATURE = inspect.signature(distributed.LocalCluster)  # noqa: TID251


# esi-acme recognises a local cluster by the name of its class.
class LocalCluster(distributed.LocalCluster):
    """acme's scheduler and Dask's workers on this machine.

    It has the arguments and methods of ``distributed.LocalCluster``. Connections use TLS with
    temporary certificates, unless ``security`` has others or ``protocol`` is ``"tcp://"``.

    >>> cluster = LocalCluster(n_workers=2, threads_per_worker=1)
    >>> client = Client(cluster)
    >>> cluster.adapt(minimum=1, maximum=8)

    Raises
    ------
    SchedulerError
        If Node is missing, or Node or Dask is too old.
    """

    __signature__ = _DASKS_SIGNATURE
    scheduler: Any
    scheduler_comm: Any

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        # Check Node and Dask now, or Dask would wrap the error in "Cluster failed to start".
        scheduler_command()
        options = {**_DASKS_SIGNATURE.bind(*args).arguments, **kwargs}
        host = options.get("host") or options.get("ip")
        options["protocol"] = _options.scheme_of(options.get("protocol"), host) or "tls"
        if not _options.is_plaintext(options["protocol"]):
            security = options.get("security") or Security()
            if isinstance(security, Security) and not _options.has_certificates(security):
                security = Security.temporary()
            options["security"] = security
        super().__init__(**options)

    async def _start(self) -> None:
        self.scheduler_spec["cls"] = Scheduler
        await super()._start()

    async def _correct_state_internal(self) -> None:
        # SpecCluster closes a nanny right after it has retired the worker. That worker then calls
        # a nanny that no longer answers, and hangs until it is killed after 4 s.
        async with self._lock:
            names = list(set(self.workers) - set(self.worker_spec))
            if names and self.status == self.scheduler.status == Status.running:
                await self._retire(names)
            leaving = [self.workers.pop(name) for name in names if name in self.workers]
            await asyncio.gather(*(worker.close() for worker in leaving))
        await super()._correct_state_internal()

    async def _retire(self, names: list[Any]) -> None:
        """Moves these workers' results elsewhere, and waits until the workers are closing."""
        retired = await self.scheduler_comm.retire_workers(names=names, close_workers=True)
        # A worker stays if no other can take its results. `adapt` retires workers beforehand.
        staying = self.observed - {worker["name"] for worker in retired.values()}
        leaving = [self.workers[name] for name in set(names) & set(self.workers) - staying]
        deadline = time.monotonic() + LEAVE_TIMEOUT_S
        while any(w.status == Status.running for w in leaving) and time.monotonic() < deadline:
            await asyncio.sleep(POLL_INTERVAL_S)

    async def _close(self) -> None:
        # Dask would spend 30 s trying to shut down a scheduler that has already exited.
        if self.scheduler is not None and self.scheduler.status == Status.closed:
            self.shutdown_scheduler = False
            await self.scheduler.close()
        await super()._close()

    @property
    def dashboard_link(self) -> str:
        """The dashboard's URL with its token, or "" if there is no dashboard."""
        return "" if self.scheduler is None else self.scheduler.dashboard_link
