"""Carries out the steps of a request, and answers each before the next one starts.

So the worker has the result of every finished call, even if the next one blocks or crashes.
``call-answers.ts`` reads the answers, and describes their pieces.
"""

from __future__ import annotations

import json
import math
import os
import struct
import time
from collections.abc import Callable
from typing import Any

from _acme.serving import debugger, line
from _acme.serving.ending import Ending
from _acme.serving.failures import OWN_FILES
from _acme.serving.printing import Printing
from _acme.serving.usage import Usage
from _acme.storing import held

#: The call's time, the process's CPU time, its peak and present memory, and whether it is the last.
NUMBERS = struct.Struct("<4d?")

Details = dict[str, Any]


class Answers:
    """``calls`` is the ``Calls`` of ``serve.py``, whose methods the steps are."""

    def __init__(self, wire: Any, calls: Any, ending: Ending) -> None:
        self._wire, self._calls, self._ending = wire, calls, ending
        self._pickles = held.Pickles()
        self._holder = held.Holder(wire)
        self._printing = Printing()
        self._usage = Usage()
        #: The last short pickle, and the sizes of its large buffers. A repeat of it is not sent.
        self._last_body = b""
        self._last_sizes: list[int] = []

    def run(self, request: dict[str, Any], steps: list[Callable[[], Any]]) -> None:
        # JSON has null for a limit that is infinite.
        limits = {k: one for k, one in request.get("limits", {}).items() if one is not None}
        deadline = time.perf_counter() + limits.get("ms", math.inf) / 1000
        room = limits.get("answerBytes", math.inf)
        kept_max = limits.get("keptBytes", math.inf)
        calls, ending, is_call = self._calls, self._ending, request["op"] == "call"
        self._holder.forget_layouts()
        for step in steps:
            details, result, is_last = self._outcome(step)
            users_handler = ending.suspend_users_handler()
            # Report file activity first. Measuring usage and printing the output marker both
            # write, and would be attributed to the call.
            if calls.reports and (files := calls.reports.take(is_call and "failed" not in details)):
                details["files"] = files
            if calls.notebook and (settings := calls.notebook.settings.take()):
                details.setdefault("files", {})["settings"] = settings
            if request["op"] == "unload":
                self._usage.forget()
            answer_bytes = len(result.body) + sum(map(len, result.buffers))
            cpu_ms, peak_bytes, kept_bytes = self._usage.take(answer_bytes)
            pieces, sent, kept = self._divide(result, details)
            room -= sum(map(len, pieces)) + sum(map(len, sent))
            is_spent = kept_bytes >= kept_max or room <= 0 or time.perf_counter() >= deadline
            is_last = is_last or is_spent or step is steps[-1]
            if not is_last:
                calls.print_marker()
            numbers = NUMBERS.pack(calls.seconds * 1000, cpu_ms, peak_bytes, kept_bytes, is_last)
            self._wire.answer(numbers, json.dumps(details).encode() if details else b"", *pieces)
            # Free each buffer as soon as it is sent or written.
            del result, pieces
            while sent:
                self._wire.write(sent.pop(0))
            if kept:
                self._holder.hand_over(kept)
            ending.restore(users_handler)
            if is_last:
                return

    def _divide(
        self, result: held.Pickled, details: Details
    ) -> tuple[list[Any], list[memoryview], list[memoryview]]:
        """Returns an answer's pieces, the buffers to send after it, and those to hand over.

        Held buffers whose layout is known are written here.
        """
        body, buffers, holdable = result
        sizes = [len(one) for one in buffers if len(one) >= held.LARGE_BYTES]
        is_repeat = body == self._last_body
        if not is_repeat or sizes != self._last_sizes:
            self._holder.forget_layouts()
        self._last_body, self._last_sizes = body if len(body) < held.LARGE_BYTES else b"", sizes
        pieces: list[Any] = [b"" if is_repeat else body]
        if not sizes:
            return pieces + buffers, [], []
        held_at = set(holdable if self._calls.holds_arrays else ())
        large = [(at, one) for at, one in enumerate(buffers) if len(one) >= held.LARGE_BYTES]
        details["large"] = [(at, len(one), at in held_at) for at, one in large]
        pieces += [one if len(one) < held.LARGE_BYTES else b"" for one in buffers]
        kept = [one for at, one in large if at in held_at]
        if kept and (sums := self._holder.write_ahead(kept)) is not None:
            details["written"], kept = sums, []
        return pieces, [one for at, one in large if at not in held_at], kept

    def _outcome(self, step: Callable[[], Any]) -> tuple[Details, held.Pickled, bool]:
        """Returns what is special about a step, its result, and whether it must end the batch."""
        calls = self._calls
        details: Details = {}
        calls.seconds, is_last = 0, False
        try:
            value = step()
            self._ending.await_signal(calls.seconds, self._usage.poll_children())
            result = self._pickles.of(value)
            if calls.streams and (states := calls.streams.draws.take()):
                details["copiedStates"] = states
        except BaseException as error:
            result, is_last = self._failure(error, details)
        if calls.warned and (categories := calls.warned.take()):
            details["warned"] = categories
        if calls.reuse:
            calls.reuse.note_imports()
        self._printing.end_call()
        line.flush()
        if line.current is not None and line.current.is_retiring:
            details["isRetiring"] = is_last = True
        self._ending.confirm_outcome()
        return details, result, is_last

    def _failure(self, error: BaseException, details: Details) -> tuple[held.Pickled, bool]:
        calls = self._calls
        self._usage.poll_children()
        # The worker may want to replace a process that has run out of memory.
        lacks_memory = type(error).__name__.endswith("MemoryError")
        is_due_to_reuse = bool(calls.reuse and calls.reuse.may_be_due_to_reuse(error))
        details.update(failed=True, isDueToReuse=is_due_to_reuse)
        has_quit = debugger.has_quit(error)
        shown = debugger.quit_error(error, calls.is_attached) if has_quit else error
        body = json.dumps(calls.failure(shown)).encode()
        may_debug = calls.is_attached and not has_quit and not self._ending.has_begun
        if may_debug and os.getpid() == self._ending.pid:
            debugger.post_mortem(error, OWN_FILES)
        return held.Pickled(body, [], []), lacks_memory or is_due_to_reuse
