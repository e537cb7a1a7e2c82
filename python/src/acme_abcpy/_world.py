"""Lets rank 0 of an MPI job send one value, the scheduler's contact, to the other ranks.

``join_world`` returns an object for that broadcast. It uses mpi4py, or else speaks PMI (Process
Management Interface), the protocol by which a launcher such as mpirun serves its processes.
"""

from __future__ import annotations

import os
import pickle
import sys
import textwrap
from typing import Any, Protocol

PMI_VALUE_LENGTH = 512
"""PMI limits a whole request to 1024 characters."""


class World(Protocol):
    @property
    def rank(self) -> int: ...

    def bcast(self, value: Any, /) -> Any:
        """Returns rank 0's value on every rank."""


def join_world(size: int) -> World:
    """Connects to the launcher's ranks, of which there must be ``size``."""
    # Prefer PMI, because mpi4py's wheels cannot load Debian's and Ubuntu's MPICH. But once mpi4py
    # is imported, it owns the connection to the launcher.
    if "PMI_FD" in os.environ and "mpi4py.MPI" not in sys.modules:
        return _PmiWorld()
    try:
        from mpi4py import MPI
    except (ImportError, RuntimeError) as error:
        raise RuntimeError(
            f"this program was started as {size} MPI ranks, which need mpi4py to form one cluster: "
            f"{error}. Install mpi4py for this MPI, or start the program without mpirun"
        ) from error
    if MPI.COMM_WORLD.size != size:
        library = MPI.Get_library_version().splitlines()[0].split(",")[0]
        raise RuntimeError(
            f"the launcher started {size} ranks, but mpi4py sees {MPI.COMM_WORLD.size}: its MPI "
            f"library ({library}) does not match the launcher. Use the mpirun of that library, or "
            "build mpi4py for this one: `pip install --force-reinstall --no-binary mpi4py mpi4py`"
        )
    return MPI.COMM_WORLD


class _PmiWorld:
    """Uses the key-value store of the launcher, in version 1 of the PMI wire protocol."""

    def __init__(self) -> None:
        self.rank = int(os.environ["PMI_RANK"])
        self._connection = open(int(os.environ["PMI_FD"]), "r+b", buffering=0, closefd=False)

    def bcast(self, value: Any, /) -> Any:
        self._ask("init", pmi_version=1, pmi_subversion=1)
        store = self._ask("get_my_kvsname")["kvsname"]
        if self.rank == 0:
            parts = textwrap.wrap(pickle.dumps(value).hex(), PMI_VALUE_LENGTH)
            for key, part in [("count", str(len(parts))), *enumerate(parts)]:
                self._ask("put", kvsname=store, key=f"acme-{key}", value=part)
        self._ask("barrier_in")

        def get(key: object) -> str:
            return self._ask("get", kvsname=store, key=f"acme-{key}")["value"]

        text = "".join(get(index) for index in range(int(get("count"))))
        self._ask("finalize")
        return pickle.loads(bytes.fromhex(text))

    def _ask(self, command: str, **fields: object) -> dict[str, str]:
        words = [f"{name}={value}" for name, value in {"cmd": command, **fields}.items()]
        self._connection.write(f"{' '.join(words)}\n".encode())
        line = self._connection.readline().decode()
        answer = dict(word.split("=", 1) for word in line.split() if "=" in word)
        if not answer or answer.get("rc", "0") != "0":
            raise RuntimeError(
                f"the MPI launcher did not carry out the PMI request {command!r}: {line!r}. "
                "Import mpi4py.MPI before Backend(), which then uses that instead"
            )
        return answer
