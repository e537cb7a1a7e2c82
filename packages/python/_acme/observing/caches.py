"""Tracks the files that cached functions (``functools.lru_cache``) have read.

A later call that hits the cache depends on those files, although it never opens them. ``Caches``
reports each cache's files and hits.
"""

from __future__ import annotations

import functools
import itertools
import sys
import types
import weakref
from collections.abc import Callable
from typing import Any

from _acme.importing.places import Places


class Caches:
    """Tracks the functions with ``functools.lru_cache`` or ``cache`` that have opened files.

    A later call can use such a file's content without opening it. Only the hit count reveals this.
    """

    _KIND = type(functools.lru_cache(len))

    def __init__(self, places: Places) -> None:
        self._places = places
        self._reports: weakref.WeakKeyDictionary[Any, dict[str, Any]] = weakref.WeakKeyDictionary()
        #: The caches of the user's functions, and their misses when they were last checked.
        self._misses: weakref.WeakKeyDictionary[Any, int] = weakref.WeakKeyDictionary()
        #: Saves going through a weak dictionary after every call.
        self._has_reports = False
        self._numbers = itertools.count()
        #: The caches, by the file and line of the function that they wrap.
        self._by_place: dict[tuple[str, int], weakref.WeakSet[Any]] = {}

    def install(self) -> None:
        """Hooks ``update_wrapper`` to find every new cache, even on methods and closures."""
        original = functools.update_wrapper

        @functools.wraps(original)
        def update_wrapper(wrapper: Any, wrapped: Any, *args: Any, **keywords: Any) -> Any:
            code = getattr(wrapped, "__code__", None) if type(wrapper) is self._KIND else None
            if isinstance(code, types.CodeType):
                place = (code.co_filename, code.co_firstlineno)
                self._by_place.setdefault(place, weakref.WeakSet()).add(wrapper)
                if self._places.is_users_source(code.co_filename) is not False:
                    self._misses[wrapper] = 0
            return original(wrapper, wrapped, *args, **keywords)

        vars(functools)["update_wrapper"] = update_wrapper

    def note(self, path: str) -> None:
        """Adds a file to the caches whose functions are running now."""
        frame: types.FrameType | None = sys._getframe()
        while frame is not None:
            place = (frame.f_code.co_filename, frame.f_code.co_firstlineno)
            for cache in list(self._by_place.get(place, ())):
                self._add(cache, [path])
            frame = frame.f_back

    def note_unplaced(self, find_paths: Callable[[], list[str]]) -> None:
        """Adds files that compiled code has opened, whose reader is unknown, to each of the user's
        caches that has had a miss.
        """
        misses = {cache: cache.cache_info().misses for cache in list(self._misses)}
        missed = [cache for cache, count in misses.items() if count != self._misses[cache]]
        if missed and (paths := find_paths()):
            self._misses.update(misses)
            for cache in missed:
                self._add(cache, paths)

    def _add(self, cache: Any, paths: list[str]) -> None:
        if cache not in self._reports:
            self._has_reports = True
            self._reports[cache] = {"id": next(self._numbers), "hits": 0, "paths": []}
        self._reports[cache]["paths"].extend(paths)

    def take(self) -> list[dict[str, Any]]:
        """The hits and the new files of each cache since the last time."""
        taken: list[dict[str, Any]] = []
        if not self._has_reports:
            return taken
        for cache, before in list(self._reports.items()):
            hits = cache.cache_info().hits
            # `cache_clear` resets the count.
            new_hits = hits - before["hits"] if hits >= before["hits"] else hits
            if new_hits > 0 or before["paths"]:
                taken.append({**before, "hits": new_hits})
            before.update(hits=hits, paths=[])
        return taken
