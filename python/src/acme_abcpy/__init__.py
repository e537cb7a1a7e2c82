"""ABCpy on a Dask cluster, one of acme or any other: a program changes one import.

    from acme_abcpy import Backend      # was: from abcpy.backends import BackendDummy as Backend
    backend = Backend()

Under ``mpirun``, rank 0 runs the program and the other ranks become its workers.

Workers need ABCpy, this package and one thread each, since models of ABCpy keep state while they run.
"""

from __future__ import annotations

import io
import pickle
import threading
from collections.abc import Callable, Iterable
from numbers import Integral
from typing import Any

import cloudpickle
from abcpy.backends.base import BDS, PDS
from abcpy.backends.base import Backend as AbcpyBackend
from distributed import Client, Future, wait

from acme_abcpy._clusters import default_client

__all__ = ["Backend"]


class Backend(AbcpyBackend):
    """Runs ABCpy's maps on the workers of a cluster.

    >>> backend = Backend()                            # the cluster that dask's settings name, or this machine
    >>> backend = Backend(Client("tls://head:8786"))   # that of a client
    >>> sampler = PMCABC([model], [distance], backend, seed=1)

    Parameters
    ----------
    client:
        By default one of the cluster that Dask's settings name; else, under ``mpirun``, of the
        other ranks, on which this call works until the program ends and never returns; else of
        workers on this machine.
    parallelism:
        Into how many tasks a list is split, as in ``BackendSpark``. By default each item is a task.
    process_per_model:
        Must be 1: models that use MPI themselves need ABCpy's ``BackendMPI``.
    """

    parallelism: int | None = None

    def __init__(
        self,
        client: Client | None = None,
        parallelism: int | None = None,
        *,
        process_per_model: int = 1,
    ) -> None:
        if process_per_model != 1:
            raise ValueError(
                f"process_per_model={process_per_model!r} is not supported: each model runs in one "
                "process and gets no MPI communicator. For a model that uses MPI, keep "
                f"abcpy.backends.BackendMPI(process_per_model={process_per_model!r}), or let the "
                "model start its MPI program with subprocess and leave this argument out"
            )
        if parallelism is not None and (not isinstance(parallelism, Integral) or parallelism < 1):
            raise ValueError(f"parallelism must be a whole number of at least 1, not {parallelism!r}")
        if client is not None and not hasattr(client, "scatter"):
            raise TypeError(
                f"the first argument of Backend is a Client of Dask, not a {type(client).__name__}: "
                "pass Client(cluster), or leave it out, as in Backend(parallelism=4)"
            )
        self.parallelism = parallelism
        self.client = default_client() if client is None else client

    def __getstate__(self) -> dict[str, Any]:
        """A sampler that holds its backend is sent along with its methods, without the client."""
        return {name: value for name, value in vars(self).items() if name != "client"}

    def __getattr__(self, name: str) -> Any:
        if name == "client":
            raise RuntimeError(
                "the backend was sent to a call of map(), and works only in the program that made it: "
                "collect or broadcast there what the call needs"
            )
        raise AttributeError(f"{type(self).__name__!r} object has no attribute {name!r}")

    def size(self) -> int:
        """How many calls run at the same time."""
        return sum(self.client.nthreads().values())

    def parallelize(self, python_list: Iterable[Any]) -> _Data:
        items = list(python_list)
        if self.parallelism is None:
            return _Data(items)
        count = min(self.parallelism, len(items))
        slices = [items[i * len(items) // count : (i + 1) * len(items) // count] for i in range(count)]
        return _Data(slices, is_sliced=True)

    def broadcast(self, object: Any) -> _Broadcast:
        [copies] = self.client.scatter([object], broadcast=True, hash=False)
        return _Broadcast(object, copies)

    def map(self, func: Callable[[Any], Any], pds: _Data) -> _Data:
        """Begins at once. Results stay on the workers until they are collected, or mapped again."""
        # Once to each worker, whatever the function holds.
        file = io.BytesIO()
        pickler = _FunctionPickler(file)
        pickler.dump(func)
        [pickled] = self.client.scatter([file.getvalue()], broadcast=True, hash=False)
        calls = self.client.map(
            _call_each if pds.is_sliced else _call,
            pds.items,
            key=f"{getattr(func, '__name__', 'map')}-{pickled.key}",
            function=pickled.key,
            pickled=pickled,
            names=list(pickler.copies),
            values=list(pickler.copies.values()),
            pure=False,
        )
        return _Data(calls, pds.is_sliced)

    def collect(self, pds: _Data) -> list[Any]:
        """All items, in order; or raises what the first of those that failed has raised."""
        results = self._gather(pds)
        return [item for part in results for item in part] if pds.is_sliced else results

    def _gather(self, pds: _Data) -> list[Any]:
        calls = [item for item in pds.items if isinstance(item, Future)]
        if not calls:
            return list(pds.items)
        wait(calls)
        for call in calls:
            if call.status != "finished":
                call.result()
        return self.client.gather(calls)


class _Data(PDS):
    def __init__(self, items: list[Any], is_sliced: bool = False) -> None:
        self.items = items
        self.is_sliced = is_sliced


class _Broadcast(BDS):
    """In the program: the value, and the copies of workers."""

    def __init__(self, object: Any, copies: Future) -> None:
        self.copies = copies
        self._object = object

    def value(self) -> Any:
        return self._object


class _Received(BDS):
    """The same in a function that runs on a worker."""

    def __init__(self, object: Any) -> None:
        self._object = object

    def value(self) -> Any:
        return self._object


class _FunctionPickler(cloudpickle.Pickler):
    """Leaves broadcast values out: they are inputs of each call, which a worker fetches once."""

    def __init__(self, file: io.BytesIO) -> None:
        super().__init__(file)
        self.copies: dict[str, Future] = {}

    def persistent_id(self, obj: Any) -> str | None:
        if not isinstance(obj, _Broadcast):
            return None
        self.copies[obj.copies.key] = obj.copies
        return obj.copies.key


class _FunctionUnpickler(pickle.Unpickler):
    def __init__(self, file: io.BytesIO, values: dict[str, Any]) -> None:
        super().__init__(file)
        self._values = values

    def persistent_load(self, pid: str) -> _Received:
        return _Received(self._values[pid])


_latest = threading.local()


def _call(item: Any, function: str, pickled: bytes, names: list[str], values: list[Any]) -> Any:
    """Calls a function that is unpickled once per thread, as ABCpy's own backend does on each rank."""
    if getattr(_latest, "function", None) != function:
        given = dict(zip(names, values, strict=True))
        _latest.call = _FunctionUnpickler(io.BytesIO(pickled), given).load()
        _latest.function = function
    return _latest.call(item)


def _call_each(items: list[Any], **function: Any) -> list[Any]:
    return [_call(item, **function) for item in items]
