"""Tells in microseconds that the program is as it was examined, which has taken milliseconds.

``Watch`` may raise a false alarm, which costs only another examination. It compares three things:
the process's settings, which objects the variables hold, and the content of those that are data.
"""

from __future__ import annotations

import operator
import sys
import threading
import time
import types
from collections.abc import Iterable
from typing import Any

from acme_js._errors import AcmeError
from acme_js._fingerprints._fingerprint import Fingerprints
from acme_js._live._contents import Content, Reducer, content_of
from acme_js._live._glances import Settings
from acme_js._live._holdings import Holdings
from acme_js._pickling._objects import PickledMap
from acme_js._program._history import program_stack

#: A variable is large from this size of its content on.
LARGE_BYTES = 2**16
#: Until the program waits, a large variable is compared this often, or up to this many bytes.
COMPARISONS, COMPARED_BYTES = 2, 2**22
#: How many places in the program are remembered as examined.
PLACES_MAX = 1000

Place = tuple[int, ...]


class Doubt:
    """Belongs to the calls that were submitted without a comparison of some large variables."""

    def __init__(self) -> None:
        self.variables: set[_Large] = set()
        self.is_settled = False
        #: Set if one has changed, so that they may have got another value than in a loop.
        self.error: AcmeError | None = None


class Watch:
    """``restless`` has the names of the large variables that were seen to change in place.

    ``earlier`` is a watch of the same program, whose values were just found to be the same.
    """

    def __init__(
        self, pickled: PickledMap, reducer: Reducer, restless: set[str], earlier: Watch | None
    ) -> None:
        self._reducer, self._restless = reducer, restless
        self._holdings = holdings = Holdings(pickled)
        self._held = holdings.read()
        self.objects = holdings.objects()
        self._small: list[Any] = []
        self.large: dict[int, _Large] = {}
        for key, (name, value) in holdings.data.items():
            known = earlier.large.get(key) if earlier else None
            content = known.content if known else content_of(value, reducer)
            holdings.references[key] += content.references
            if content.size < LARGE_BYTES:
                self._small.append(value)
            else:
                self.large[key] = known or _Large(name, value, content)
        self._small_digest = content_of(self._small, reducer).digest
        self._settings = Settings()
        #: Where the program was examined, each with what keeps the ids in it valid.
        self._places: dict[Place, object] = earlier._places if earlier else {}
        self._reached: dict[int, list[_Large]] = {}
        self._has_changed = False
        #: False until the submission for which the program was examined has ended.
        self._is_old = False
        self._left_at = 0.0
        self.doubt: Doubt | None = None
        #: Whether that doubt concerns the latest submission.
        self.has_skipped = False

    def add_place(self, place: Place) -> None:
        """Notes that the program was examined at this place, which must be the present one."""
        if self._holdings.is_complete and len(self._places) < PLACES_MAX:
            self._places[place] = [one.f_code for one in program_stack()]

    def is_unchanged(self, place: Place) -> bool:
        """Leaves out the content of large variables, for which there is ``confirm_large``."""
        return place in self._places and self._settings.are_unchanged() and self._holds_the_same()

    def has_same_values(self) -> bool:
        """Compares all variables, and settles the doubt."""
        skipped = self.doubt.variables if self.doubt else set()
        self.settle()
        if self._holds_the_same() and self._is_old:
            self._compare(one for one in self.large.values() if one not in skipped)
        return not self._has_changed

    def confirm_large(self, definition: Any) -> bool:
        """Returns False if a large variable has changed. Adds those that it skips to ``doubt``.

        Unless ``definition`` is None, only those count that a call of it may use.
        """
        self.has_skipped = False
        if not self.large or not self._is_old:
            return True
        used = self.large.values() if definition is None else self._reached_from(definition)
        has_paused = self._has_paused(used)
        for one in used:
            is_steady = one.name not in self._restless and one.may_be_skipped()
            if is_steady and not has_paused:
                self.doubt = self.doubt or Doubt()
                self.doubt.variables.add(one)
                self.has_skipped = True
            elif self.doubt is not None and one in self.doubt.variables:
                self.settle()
            else:
                self._compare([one])
        return not self._has_changed

    def settle(self) -> None:
        """Ends the doubt."""
        if (doubt := self.doubt) is not None:
            changed = self._compare(doubt.variables)
            if names := [one.name for one in changed if one.has_other_fingerprint()]:
                doubt.error = _changed_in_place(names[0])
            doubt.is_settled, self.doubt = True, None

    def note_submission(self) -> None:
        self._left_at, self._is_old = time.monotonic(), True

    def note_wait(self) -> None:
        for one in self.large.values():
            one.comparisons = 0

    def has_paused(self) -> bool:
        return self._has_paused(self.large.values())

    def _has_paused(self, variables: Iterable[_Large]) -> bool:
        """Whether more time has passed since the last submission than a comparison takes."""
        return time.monotonic() - self._left_at > sum(one.seconds for one in variables)

    def _holds_the_same(self) -> bool:
        if not self._has_changed:
            held = self._holdings.read()
            is_same = len(held) == len(self._held) and all(map(operator.is_, held, self._held))
            if is_same and self._small:
                is_same = content_of(self._small, self._reducer).digest == self._small_digest
            self._has_changed = not is_same
        return not self._has_changed

    def _reached_from(self, definition: Any) -> list[_Large]:
        if id(definition) not in self._reached:
            keys = self._holdings.reached_from(definition) & self.large.keys()
            self._reached[id(definition)] = [self.large[key] for key in keys]
        return self._reached[id(definition)]

    def _compare(self, variables: Iterable[_Large]) -> list[_Large]:
        """Returns those that have changed."""
        changed = [one for one in variables if not one.is_unchanged(self._reducer)]
        self._restless.update(one.name for one in changed if one.comparisons > 1)
        self._has_changed |= bool(changed)
        return changed


class _Large:
    def __init__(self, name: str, value: Any, content: Content) -> None:
        self.name, self._value, self.content = name, value, content
        #: How often it was read since the program has last waited, and how long that takes.
        self.comparisons, self.seconds = 1, 0.0
        #: Unlike its content, this ignores what reading the value has cached in it.
        self._fingerprint: str | None = None

    def is_unchanged(self, reducer: Reducer) -> bool:
        start = time.monotonic()
        is_same = content_of(self._value, reducer).digest == self.content.digest
        self.comparisons, self.seconds = self.comparisons + 1, time.monotonic() - start
        if is_same and self._fingerprint is None and self._is_budget_spent():
            self._fingerprint = self._fingerprint_now()
        return is_same

    def may_be_skipped(self) -> bool:
        return self._fingerprint is not None and self._is_budget_spent()

    def has_other_fingerprint(self) -> bool:
        return self._fingerprint_now() != self._fingerprint

    def _is_budget_spent(self) -> bool:
        count = self.comparisons
        return count >= COMPARISONS and count * self.content.size >= COMPARED_BYTES

    def _fingerprint_now(self) -> str:
        try:
            return Fingerprints().of(self.name, self._value).digest
        except TypeError:
            # Such a variable of a module is left to the workers' import.
            return "unsent"


def _changed_in_place(name: str) -> AcmeError:
    return AcmeError(
        f"the large variable {name} was changed in place while calls were being submitted, so it "
        "is unknown which value this call should have got: wait for the results before you change "
        f"it, or assign a changed copy to {name}",
        "VARIABLE_CHANGED",
    )


def place_of(function: int) -> Place:
    """Where the program submits a function, which decides what set-up it has made."""
    place = [function]
    frames: list[types.FrameType | None] = [sys._getframe(1)]
    if threading.get_ident() != (main := threading.main_thread().ident):
        frames.append(sys._current_frames().get(main or 0))
    for frame in frames:
        while frame is not None:
            place += id(frame.f_code), frame.f_lasti
            frame = frame.f_back
    return tuple(place)
