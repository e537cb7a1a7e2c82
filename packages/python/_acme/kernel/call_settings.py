"""Finds the kernel's settings that count for one call, although they do not for most others.

These are the seeds of the generators from which the call has drawn, Matplotlib's settings if its
product is a figure, and print options if it is a text. ``CallSettings.take`` reports them with the
digests that the kernel has sent, and a later plan compares those.
"""

from __future__ import annotations

import functools
import os
import re
import sys
import types
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from _acme.exemptions.settings import OF_FIGURES, OF_TEXTS, PRINTING_LIBRARIES
from _acme.observing.openers import after_import, hide_wrappers
from _acme.randomness import global_generators

#: How deep the lists and dicts of a result are searched.
DEPTH_MAX = 3

_FILE_NAME = re.compile(r"\S*(/\S*|\.[A-Za-z]\w*)")
#: A text without a number, a line break, a bracket or an ellipsis is a label.
_FORMATTED = re.compile(r"[\d\n\[(]|\.\.\.")
_SAVED, _RENDERED = "saved to a file", "rendered in memory"

#: What the running call has done with figures.
_figures: set[str] = set()


def setting_name(role: str, library: str) -> str:
    """How messages name the settings of a library that are ``OF_FIGURES`` or ``OF_TEXTS``."""
    return "the settings of Matplotlib" if role == OF_FIGURES else f"the print options of {library}"


def counts_for(role: str, value: Any) -> bool:
    """Whether a result is nothing but the name of a saved figure, or nothing but a text."""
    has_text = False
    for one in _leaves(value, DEPTH_MAX):
        if isinstance(one, str):
            has_text = has_text or bool(_FORMATTED.search(one) and not _FILE_NAME.fullmatch(one))
        elif one is not None and not isinstance(one, os.PathLike):
            return False
    return has_text or role == OF_FIGURES


class CallSettings:
    """``digests`` has those of the kernel's settings that differ from their defaults, by name.

    It is None for a map that was stored without them, whose calls then report nothing.
    """

    def __init__(self, digests: Mapping[str, str] | None) -> None:
        self._digests = digests
        self._names: list[str] = []
        _watch_figures()

    def begin_call(self) -> None:
        _figures.clear()

    def add_draws(self, modules: Iterable[str]) -> None:
        self._names += map(global_generators.setting_name, modules)

    def add_stream(self) -> None:
        """A stream follows from all entries of the call's arguments; see ``edit-judge.ts``."""
        self._names.append("a random stream")

    def add_result(self, value: Any) -> None:
        if type(value) in (int, float) and not _figures:
            return
        is_product = _RENDERED in _figures or (_figures and counts_for(OF_FIGURES, value))
        if is_product or _has_figure(value):
            self._names.append(setting_name(OF_FIGURES, "matplotlib"))
        if counts_for(OF_TEXTS, value):
            loaded = (one for one in PRINTING_LIBRARIES if one in sys.modules)
            self._names += (setting_name(OF_TEXTS, one) for one in loaded)

    def take(self) -> dict[str, str]:
        if not self._names:
            return {}
        names, self._names = self._names, []
        return {} if self._digests is None else {x: self._digests.get(x, "") for x in names}


def _leaves(value: Any, depth: int) -> Iterator[Any]:
    if depth > 0 and isinstance(value, (list, tuple, dict)):
        for one in value.values() if isinstance(value, dict) else value:
            yield from _leaves(one, depth - 1)
    else:
        yield value


def _has_figure(value: Any) -> bool:
    """Looks only at the start of a result, since it may be a long list of numbers."""
    artist = getattr(sys.modules.get("matplotlib.artist"), "Artist", None)
    first = zip(range(20), _leaves(value, DEPTH_MAX)) if artist else ()
    return any(artist in type(one).__mro__ for _, one in first)


@functools.cache
def _watch_figures() -> None:
    def of_canvas(module: types.ModuleType) -> None:
        _wrap(module.FigureCanvasBase, "print_figure", lambda _, filename, *__, **___: filename)

    def of_images(module: types.ModuleType) -> None:
        _wrap(module, "imsave", lambda fname, *_, **__: fname)

    def of_pixels(module: types.ModuleType) -> None:
        _wrap(module.FigureCanvasAgg, "buffer_rgba", lambda _: None)

    after_import("matplotlib.backend_bases", of_canvas)
    after_import("matplotlib.image", of_images)
    after_import("matplotlib.backends.backend_agg", of_pixels)


def _wrap(owner: Any, name: str, target_of: Callable[..., Any]) -> None:
    """Makes a function note where its figure goes, which ``target_of`` finds in its arguments."""
    original = getattr(owner, name)

    @functools.wraps(original)
    def noting(*args: Any, **keywords: Any) -> Any:
        earlier = set(_figures)
        try:
            value = original(*args, **keywords)
        except BaseException as error:
            hide_wrappers(error)
            raise
        # Saving a figure renders it too, so only the outermost function counts.
        _figures.intersection_update(earlier)
        target = target_of(*args, **keywords)
        _figures.add(_RENDERED if target is None or hasattr(target, "getvalue") else _SAVED)
        return value

    setattr(owner, name, noting)
