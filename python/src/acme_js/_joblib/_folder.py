"""Manages the ``output_dir`` of a joblib block (a ``with parallel_config(...)`` statement).

The block's first ``Parallel`` stores its run in the subfolder ``0``, the next in ``1``, and so on.
When the program runs again, they may come in another order. ``BlockFolder.arrange`` therefore has
``acme serve`` move the matching stored run to the current number.
"""

from __future__ import annotations

import contextlib
import glob
import json
import os
import threading
import uuid
from collections.abc import Iterator
from typing import Any

from acme_js._display import Display
from acme_js._errors import AcmeError
from acme_js._serve import _pool
from acme_js._serve._connection import Connection

#: The file with the number that ``n_jobs=-1`` stands for.
N_JOBS_FILE = "n_jobs.json"
_REFUSALS = ("INPUTS_CHANGED", "CODE_CHANGED", "RESULTS_DOUBTFUL")


class BlockFolder:
    def __init__(self, path: str | os.PathLike[str]) -> None:
        self.path = os.path.abspath(os.path.expanduser(path))
        #: Held from :meth:`next_run` to :meth:`arrange`, which may move a later number's run.
        self.lock = threading.Lock()
        #: The folder of a run that has a large array, by the array's file name.
        self.arrays: dict[str, str] = {}
        self._count = 0
        self._displaced: list[str] = []
        self._moves: list[dict[str, str]] = []
        self._is_refused = False

    def next_run(self) -> str:
        return os.path.join(self.path, str(self._count))

    def has_function(self, name: str) -> bool:
        pattern = os.path.join(glob.escape(self.path), "*", ".acme", f".objects-{name}")
        return any(glob.iglob(pattern))

    def arrange(
        self, connection: Connection, request: dict[str, Any], options: dict[str, Any]
    ) -> dict[str, Any]:
        """Moves the stored run with this map's calls to :meth:`next_run`, and advances the number.
        """
        number, self._count = self._count, self._count + 1
        self._is_refused = False
        step = {"block": self.path, "number": number, "displaced": self._displaced, "map": request}
        step.update(update=bool(options.get("update")), keepsSeed=options.get("seed") is not None)
        answer: dict[str, Any] = connection.ask({"op": "arrange", **step}, Display())
        self._displaced = answer["displaced"]
        self._moves += answer["moves"]
        return answer

    @contextlib.contextmanager
    def noting_refusal(self) -> Iterator[None]:
        try:
            yield
        except AcmeError as error:
            self._is_refused = error.code in _REFUSALS
            raise

    def end(self) -> None:
        """Puts the runs back if the block has ended with a refusal."""
        if self._is_refused and self._moves:
            request = {"op": "undoMoves", "block": self.path, "moves": self._moves}
            self._moves, self._displaced = [], []
            # The next block finds them wherever they are.
            with contextlib.suppress(AcmeError), _pool.borrowed() as connection:
                connection.ask(request, Display())

    def stored_n_jobs(self, count: int) -> int:
        """Returns the number that the folder has, and stores ``count`` if it has none."""
        path = os.path.join(self.path, N_JOBS_FILE)
        with contextlib.suppress(FileNotFoundError, ValueError), open(path) as file:
            return int(json.load(file))
        os.makedirs(self.path, exist_ok=True)
        temporary = f"{path}.{uuid.uuid4().hex}.tmp"
        with open(temporary, "w") as file:
            print(count, file=file, flush=True)
            os.fsync(file.fileno())
        os.replace(temporary, path)
        return count
