"""Reads the arguments of a live pool's calls, and shortens the pickles of their results.

Functions and classes that both sides have are only referred to, by their place in the layers of the
copy of the program. So they cost nothing, and a result has the program's own classes.
"""

from __future__ import annotations

import functools
import io
import mmap
import os
import pickle
from collections.abc import Sequence
from typing import Any

from _acme.observing import native
from _acme.pickling import definitions
from _acme.pooling import messages

#: The layers of the copy that this process has loaded.
layers: Sequence[Any] = ()

_open = native.unrecorded_opener()


def known(layer: int, position: int) -> Any:
    """Pickles name this function. The program's unpickler has its own in its place."""
    return layers[layer].objects()[position]


class _Layered(pickle.Unpickler):
    def persistent_load(self, reference: tuple[int, int]) -> Any:
        return known(*reference)


def decoded(value: Any, folder: str) -> Any:
    if type(value) is not tuple:
        return value
    kind, data, buffers = value
    if kind == messages.KNOWN:
        return known(data, buffers)
    data = _mapped(data, folder) if type(data) is str else data
    buffers = [_mapped(one, folder) if type(one) is str else bytearray(one) for one in buffers]
    if kind == messages.PICKLED:
        return pickle.loads(data, buffers=buffers)
    return _Layered(io.BytesIO(data), buffers=buffers).load()


def _mapped(name: str, folder: str) -> mmap.mmap:
    """Maps a file copy-on-write, so that processes share its unmodified pages."""
    path = os.path.join(folder, name)
    try:
        descriptor = _open(os.fsencode(path), os.O_RDONLY | os.O_CLOEXEC)
    except FileNotFoundError:
        raise FileNotFoundError(
            f"{path}, which holds a large argument, is missing here: work in a folder that all "
            "nodes share"
        ) from None
    try:
        return mmap.mmap(descriptor, 0, access=mmap.ACCESS_COPY)
    finally:
        os.close(descriptor)


class References:
    """Refers to the definitions in these layers, as ``pickler.references``."""

    def __init__(self, loaded: Sequence[Any]) -> None:
        self._layers = loaded

    def __call__(self, definition: Any) -> Any:
        place = self._places.get(id(definition))
        return place and (known, place)

    @functools.cached_property
    def _places(self) -> dict[int, tuple[int, int]]:
        return {
            id(one): (number, position)
            for number, layer in enumerate(self._layers)
            for position, one in layer.objects().items()
            if issubclass(type(one), definitions.DEFINITIONS)
        }
