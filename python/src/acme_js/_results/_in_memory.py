"""Builds what ``compute()`` returns for a map that writes no files."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from acme_js._serve._connection import Event


class Collected:
    """The results in the order of the inputs, with None for a call that has none."""

    def __init__(self, count: int) -> None:
        self.values: list[Any] = [None] * count
        self._reader: Any = None

    def add(self, event: Event) -> None:
        """Reads a result as it arrives, so that the files of large ones do not pile up."""
        if self._reader is None:
            # Only now, since NumPy is to be imported while Node starts.
            from acme_js._results._values import Values

            self._reader = Values()
        self.values[event["position"]] = self._reader.of(event)


def stacked(values: list[Any], shape: Sequence[int | None], dtype: Any) -> Any:
    """Stacks the first output of each call along the axis whose size is None, as ACME does.

    If the calls have further outputs, it returns a list of that array and all of these.
    """
    import numpy

    array = numpy.empty([len(values) if size is None else size for size in shape], dtype)
    slots = numpy.moveaxis(array, list(shape).index(None), 0)
    others: list[Any] = []
    for at, value in enumerate(values):
        # As in files, a list is several outputs unless it fits as a whole.
        is_several = isinstance(value, (list, tuple)) and (
            (len(value), *numpy.shape(value[0])) != slots.shape[1:]
        )
        slots[at], *rest = value if is_several else [value]
        others += rest
    return [array, *others] if others else array
