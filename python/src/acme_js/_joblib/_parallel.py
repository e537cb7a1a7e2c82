"""Runs one invocation of joblib's ``Parallel`` on acme. Start at ``ParallelCalls``.

It reads the calls, submits them in groups to a ``Runner``, and passes the outcomes to joblib. As
for an ``Executor``, the option ``output_dir`` selects the runner: that of ``_stored.py`` stores
results, and that of ``_live.py`` does not.
"""

from __future__ import annotations

import sys
import threading
import time
from collections.abc import Callable, Sequence
from typing import Any, Protocol

from acme_js._errors import AcmeError
from acme_js._joblib._calls import Callback, Item, Outcome
from acme_js._joblib._errors import for_joblib
from acme_js._joblib._inputs import YieldedCalls

#: Inputs are read ahead up to this many calls, or this many bytes once each job has two calls.
AHEAD_CALLS, AHEAD_BYTES = 2000, 2**27
#: A slow generator is read for this long before its calls are submitted.
READING_SECONDS = 0.2
#: The most calls of a ``Parallel`` whose runner needs them all before the first starts.
CALLS_MAX = 1_000_000

#: Takes the position of a call in its ``Parallel``, and its outcome.
OnEnd = Callable[[int, Outcome], None]


class Runner(Protocol):
    """Computes the calls of one ``Parallel``. Only ``cancel`` is called during ``deliver``."""

    #: Whether all calls must come in one ``submit``.
    needs_all_calls: bool
    #: Where the large arguments of a generator wait, or None for the temporary folder.
    spill_folder: str | None

    def submit(self, inputs: YieldedCalls, positions: range) -> None:
        """Takes a group of calls, and closes ``inputs`` once it no longer needs them."""

    def deliver(self, on_end: OnEnd, waits: bool) -> None:
        """Reports the calls that have ended. With ``waits``, it waits for at least one.

        The exception of a call may be its outcome. Any other failure is raised.
        """

    def cancel(self) -> None:
        """Makes ``deliver`` end soon."""

    def close(self) -> None:
        """Stops the calls that have not finished. May be called more than once."""


class ParallelCalls:
    """Use ``add`` for each call that joblib dispatches, then ``start``, and finally ``stop``."""

    def __init__(self, parallel: Any, runner: Runner) -> None:
        self._parallel, self._timeout, self._runner = parallel, parallel.timeout, runner
        self._is_generated = getattr(parallel, "n_tasks", None) is None
        self._least_calls = 2 * parallel._cached_effective_n_jobs
        # joblib reads so many calls before `start`. With "all", it would ignore an exception of the
        # generator and return an empty list.
        parallel.pre_dispatch = CALLS_MAX + 1 if runner.needs_all_calls else 1
        # joblib then hands over each call before the generator continues and can change its values.
        parallel.batch_size = parallel._cached_effective_n_jobs = 1
        #: The calls that have been read but not submitted, and their callbacks.
        self._inputs = YieldedCalls(runner.spill_folder, self._is_generated)
        self._waiting: list[Callback] = []
        self._submitted_count = 0
        #: The callback of each submitted call, and its share of its group's bytes, by position.
        self._open: dict[int, tuple[Callback, float]] = {}
        self._open_bytes = 0.0
        self._thread: threading.Thread | None = None
        self._is_stopped = False

    def add(self, items: Sequence[Item], callback: Callback) -> None:
        if len(self._waiting) >= CALLS_MAX:
            raise ValueError(
                f"the backend acme takes at most {CALLS_MAX:,} calls in one Parallel: let each "
                "call do more work, or split them over several"
            )
        [item] = items
        # The callback comes first, so that it can report a failure to copy the arguments.
        self._waiting.append(callback)
        self._inputs.add(item)

    def start(self) -> None:
        """Computes the calls. If ``Parallel`` returns a generator, they go on in a thread."""
        if not self._waiting:
            return
        try:
            self._read_ahead()
            # This thread submits, since scikit-learn's settings and the calling search are its own.
            self._submit()
            if not self._parallel.return_generator:
                return self._deliver_all()
        except AcmeError as error:
            # The exception of a call keeps its own cause.
            raise for_joblib(error, self._timeout)  # noqa: B904
        # joblib's timeout would count the wait for a job. The map has its own.
        self._parallel.timeout = None
        self._thread = threading.Thread(target=self._work_in_thread, name="acme map", daemon=True)
        self._thread.start()

    def stop(self) -> None:
        """Cancels the calls that have not finished."""
        self._is_stopped = True
        self._runner.cancel()
        # A generator may be collected in any thread, or when no other thread runs any more.
        if self._thread is threading.current_thread() or sys.is_finalizing():
            return
        if self._thread is not None:
            self._thread.join()
        self._parallel.timeout = self._timeout
        self._inputs.close()
        self._waiting, self._open = [], {}
        self._runner.close()

    def _goes_on(self) -> bool:
        """``Parallel`` is aborting once a call, or the generator of its inputs, has raised."""
        return not (self._is_stopped or self._parallel._aborting)

    def _has_inputs(self) -> bool:
        return self._parallel._original_iterator is not None and self._goes_on()

    def _read_ahead(self) -> bool:
        """Reads more inputs. Returns True if it stopped only because its time ran out."""
        end = time.monotonic() + READING_SECONDS
        while self._has_inputs() and time.monotonic() < end:
            count = len(self._open) + len(self._waiting)
            is_full = count >= AHEAD_CALLS or self._open_bytes + self._inputs.size >= AHEAD_BYTES
            if is_full and count >= self._least_calls:
                return False
            self._parallel.dispatch_next()
        return self._has_inputs()

    def _submit(self) -> None:
        """Submits the waiting calls as one group, so that their shared arrays are hashed once."""
        if not (self._waiting and self._goes_on()):
            return
        inputs, callbacks = self._inputs, self._waiting
        self._inputs = YieldedCalls(self._runner.spill_folder, self._is_generated)
        self._waiting = []
        positions = range(self._submitted_count, self._submitted_count + len(callbacks))
        self._submitted_count = positions.stop
        share = inputs.size / len(callbacks)
        self._open.update(zip(positions, ((one, share) for one in callbacks), strict=True))
        self._open_bytes += inputs.size
        self._runner.submit(inputs, positions)

    def _deliver_all(self) -> None:
        """Passes outcomes to joblib and submits further calls, until none is left.

        joblib reads one more input for each result that it gets.
        """
        while self._open and self._goes_on():
            # Results do not wait for a slow generator, nor does that wait for slow calls.
            may_read_more = self._read_ahead()
            if 2 * len(self._waiting) >= len(self._open) or not self._has_inputs():
                self._submit()
            if self._goes_on():
                self._runner.deliver(self._end, waits=not may_read_more)
            if not self._open:
                self._submit()

    def _work_in_thread(self) -> None:
        """Runs ``_deliver_all``. A failure reaches joblib as the outcome of an unfinished call."""
        try:
            self._deliver_all()
        except BaseException as error:
            raised = for_joblib(error, self._timeout) if isinstance(error, AcmeError) else error
            callback = next(iter(self._open.values()))[0] if self._open else self._waiting[0]
            callback(raised)

    def _end(self, position: int, outcome: Outcome) -> None:
        callback, size = self._open.pop(position)
        self._open_bytes -= size
        callback(outcome)
