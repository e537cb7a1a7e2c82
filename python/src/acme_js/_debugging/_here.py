"""Runs a map's calls in this process, so that a debugger can step into them.

``ParallelMap.debug`` and ``compute(debug=True)`` use ``LocalCalls.call`` for each call.
"""

from __future__ import annotations

import abc
import contextlib
import copy
import functools
import inspect
import os
import time
import types
from collections.abc import Callable, Iterator, Sequence
from typing import Any

import numpy

from _acme.pickling import definitions
from acme_js._arguments import Calls
from acme_js._fingerprints._fingerprint import Fingerprints
from acme_js._pickling._objects import PickledMap


class LocalCalls:
    """Calls the notebook's own functions and classes, with data copied as for a worker.

    Without ``isolates`` only the arguments are copied, and a call may change the notebook's
    variables. ``pickled`` is None if the function or the arguments cannot be pickled.
    """

    def __init__(
        self, function: Callable[..., Any], calls: Calls, pickled: PickledMap | None, isolates: bool
    ) -> None:
        self._function, self._calls = function, calls
        self._pickled, self._isolates = pickled, isolates
        self._found = pickled.found if pickled else Fingerprints()
        #: How long the last call took.
        self.seconds = 0.0

    def call(self, position: int, variables: dict[str, str]) -> Any:
        __tracebackhide__ = True
        with self._copies(position) as (function, (args, keywords)), _environment(variables):
            start = time.perf_counter()
            value = function(*args, **keywords)
            # On a worker, the body of a generator runs during the call.
            value = list(value) if self._isolates and inspect.isgenerator(value) else value
            self.seconds = time.perf_counter() - start
            return value

    @contextlib.contextmanager
    def _copies(self, position: int) -> Iterator[Any]:
        """Yields the function and copied arguments, and afterwards restores the variables."""
        memo = {id(one): one for one in self._found.alive if self._stays(one)}
        memo.update({**self._found.imported, **self._found.definitions})
        memo.update({id(one): one for one in definitions.objects_of_process()})

        def copied(value: Any) -> Any:
            known = len(memo)
            try:
                return copy.deepcopy(value, memo)
            except Exception:
                # Use an uncopyable object as it is, and remove its partial copies from the memo.
                for key in list(memo)[known:]:
                    del memo[key]
                return value

        with contextlib.ExitStack() as restoring:
            for assign, value in list(self._variables()) if self._isolates else ():
                restoring.callback(assign, value)
                assign(copied(value))
            args, keywords = self._calls.arguments(position)
            function = copied(self._function) if self._isolates else self._function
            arguments = [*map(copied, args)], {k: copied(one) for k, one in keywords.items()}
            if self._pickled is not None:
                self._pickled.start_streams(position, memo)
                if self._isolates:
                    restoring.enter_context(self._pickled.global_streams(position))
            yield function, arguments

    def _stays(self, value: Any) -> bool:
        """Whether the call gets this very object instead of a copy."""
        if isinstance(value, numpy.ndarray) and not value.flags.writeable:
            return True
        if self._pickled is not None and self._pickled.surroundings.state.is_linked(value):
            return True
        is_variable = id(value) in self._found.code.marks
        return (is_variable and not self._isolates) or bool(
            self._found.users_modules.home_of(value)
        )

    def _variables(self) -> Iterator[tuple[Callable[[Any], None], Any]]:
        """Yields a setter and the current value for each variable in which the code keeps data."""
        for holder in self._found.definitions.values():
            if isinstance(holder, types.FunctionType) and not definitions.library_of(holder):
                scope = holder.__globals__
                for name, value in definitions.globals_of(holder).items():
                    if (id(scope), name) not in self._found.initialized:
                        yield functools.partial(scope.__setitem__, name), value
                for _, cell, value in definitions.closure_of(holder):
                    yield functools.partial(setattr, cell, "cell_contents"), value
                for name in ("__defaults__", "__kwdefaults__", "__dict__"):
                    yield functools.partial(setattr, holder, name), getattr(holder, name)
            elif type(holder) in (type, abc.ABCMeta):
                for name, value in definitions.members_of(holder).items():
                    if not name.startswith("__") and not hasattr(type(value), "__get__"):
                        yield functools.partial(setattr, holder, name), value


@contextlib.contextmanager
def _environment(variables: dict[str, str]) -> Iterator[None]:
    before = {name: os.environ[name] for name in variables if name in os.environ}
    os.environ.update(variables)
    try:
        yield
    finally:
        for name in variables:
            os.environ.pop(name, None)
        os.environ.update(before)


def chosen_positions(variables: list[dict[str, str]], redo: Any) -> Sequence[int]:
    """The positions of the calls whose numbers are in ``redo``, or of all calls."""
    positions = {int(one["ACME_TASK_ID"]): at for at, one in enumerate(variables)}
    if isinstance(redo, str) or (redo is not None and not hasattr(redo, "__iter__")):
        raise TypeError(f"redo is {redo!r}: give a list of the calls' numbers")
    try:
        return range(len(variables)) if redo is None else [positions[one] for one in redo]
    except KeyError as error:
        raise ValueError(f"redo names the call {error}, which this map does not have") from None
