"""The base class for running one invocation of joblib's ``Parallel`` on acme.

It overrides joblib's batching and timeout. The subclass in ``_stored.py`` stores results in a run
folder, and the one in ``_streamed.py`` stores nothing.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from acme_js._display import SeriesDisplay


class ParallelCalls:
    """One call of ``Parallel``: ``add`` each batch, then ``start``, at last ``stop``.

    ``nested`` has the backend and the ``n_jobs`` for a ``Parallel`` inside a call. joblib reads
    ``pre_dispatch`` calls from its input before ``start``.
    """

    def __init__(
        self,
        parallel: Any,
        options: dict[str, Any],
        nested: tuple[Any, int | None],
        series: Callable[[], SeriesDisplay],
        pre_dispatch: int,
    ) -> None:
        self._parallel, self._timeout = parallel, parallel.timeout
        self._options, self._nested, self._series = options, nested, series
        self._is_generated = getattr(parallel, "n_tasks", None) is None
        self._n_jobs: int = parallel._cached_effective_n_jobs
        parallel.pre_dispatch = pre_dispatch
        # joblib then hands over each call before the generator continues and can change its values.
        parallel.batch_size = parallel._cached_effective_n_jobs = 1

    def _suspend_timeout(self) -> None:
        """Disables joblib's timeout, which would count the wait for a job. The map has its own."""
        self._parallel.timeout = None

    def _restore_timeout(self) -> None:
        self._parallel.timeout = self._timeout
