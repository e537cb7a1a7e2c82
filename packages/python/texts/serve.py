"""Makes the calls of one function for a slot of our worker, one after the other on the main thread.

It needs nothing but the standard library. ``call-process.ts`` is the other side: the
first request names the function, and each further one is a call.
"""

from __future__ import annotations

import contextlib
import faulthandler
import functools
import importlib
import json
import os
import pickle
import resource
import sys
import time
import traceback
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from . import debugger, draws, fields, held, modules, observe, pools, results, source
from . import ending as endings

CAUSES_MAX = 5
SIGNAL_WAIT_SHARE = 0.05
SIGNAL_WAIT_SECONDS = 0.5
OWN_FILES = (
    os.path.dirname(sys._getframe().f_code.co_filename),
    "<_acme_",
    "<frozen importlib",
    importlib.__file__,
)


def serve(wire: Any) -> None:
    holder = held.Holder(wire)
    faulthandler.enable()
    flush = _output_flusher()
    pid = os.getpid()
    ending = endings.Ending()
    request = wire.receive()
    is_attached = request is not None and json.loads(request[0])["isAttached"]
    if is_attached:
        debugger.attach()
    else:
        debugger.refuse_breakpoints()

    def function_of(facts: dict[str, Any]) -> tuple[Any, Callable[[Any, str], Any]]:
        if "pickled" in facts:
            from . import notebook, pickled, pickler

            function: Any = notebook.Function(facts)
            stored = pickled.Results(results, pickler.dumps, facts.get("rank")).stored
        else:
            function, stored = source.Function(None, facts), results.stored
        if is_attached:
            return function, debugger.shown
        return function, functools.partial(fields.with_fields, stored)

    calls = Calls(function_of, ending)
    usage = Usage()
    step: Callable[[Sequence[bytes]], Any] = calls.load
    while request is not None:
        sent: list[memoryview] = []
        kept: list[memoryview] = []
        head: dict[str, Any] = {"outcome": "done", "buffers": []}
        has_result = False
        try:
            body, head["buffers"], sent, kept = held.pickled(step(request), calls.holds_arrays)
            has_result = step == calls.call
            step = calls.call
            # Those of a failed call wait for the next result, since only results are compared.
            head["randomStates"] = calls.draws.take() or None
        except BaseException as error:
            sent, kept = [], []
            head.update(outcome="failed", buffers=[])
            described = _described(error, source, calls.notebook)
            if debugger.has_quit(error):
                described.update(debugger.quit_facts(is_attached))
            elif is_attached and not ending.has_begun and os.getpid() == pid:
                debugger.post_mortem(error, OWN_FILES)
            body = json.dumps(described).encode()
        flush()
        if os.getpid() != pid:
            # The function has forked, and the copy has come back here.
            os._exit(0)
        if ending.has_begun:
            # Whatever the function has made of the interruption is no result.
            sys.exit(endings.TERMINATED)
        with ending.between_calls():
            # Before the usage, whose reset would count as something that the call wrote.
            head["files"] = calls.reports and calls.reports.take(has_result)
            answer_bytes = len(body) + sum(buffer.nbytes for buffer in sent + kept)
            head["usage"] = usage.take(answer_bytes)
            wire.answer(json.dumps(head).encode(), body)
            while sent:
                wire.write(sent.pop(0))
            holder.hand_over(kept)
            request = wire.receive()
            ending.has_begun = request is None


class Calls:
    def __init__(
        self,
        function_of: Callable[[dict[str, Any]], tuple[Any, Callable[[Any, str], Any]]],
        ending: Any,
    ) -> None:
        #: Gives the function, and the rule for storing its results.
        self._function_of = function_of
        self.reports: Any = None
        #: The function, if it comes from a notebook.
        self.notebook: Any = None
        #: Whether the worker lets this process write the large arrays of the current call.
        self.holds_arrays = False
        self._ending = ending
        #: The pickles of the arguments of the call before.
        self._pickles: list[Sequence[bytes]] = []

    def load(self, request: Sequence[bytes]) -> None:
        facts = json.loads(request[0])
        module, finder = modules.prepare(facts)
        project = modules.project_of(facts)
        self._variables, observer = pools.share(finder, project)
        self.reports = observe.Reports(observer, finder)
        self.draws = draws.Draws(module)
        self._function, self._stored = self._function_of({**facts, "module": module})
        self.notebook = self._function if "pickled" in facts else None
        try:
            if "text" in facts and "pickled" not in facts:
                # Without the advice for a missing module, which is to name its file.
                importlib.import_module(module)
            self._function.find()
        except SystemExit as error:
            message = (
                f"{facts.get('filename', module)} called sys.exit({error.code!r}) while it was "
                'imported: put what it does as a script below if __name__ == "__main__":'
            )
            raise RuntimeError(message).with_traceback(error.__traceback__) from None
        self._form = facts["form"]
        self._folder = os.getcwd()

    def call(self, request: Sequence[bytes]) -> Any:
        head = json.loads(request[0])
        self.holds_arrays = head["holdsArrays"]
        pieces = iter(request[1:])
        self._pickles = [
            [next(pieces) for _ in range(count)] if count else self._pickles[at]
            for at, count in enumerate(head["pieces"])
        ]
        # Made anew each time, so that a call which changes an argument harms no other.
        values = [pickle.loads(one[0], buffers=map(bytearray, one[1:])) for one in self._pickles]
        count = len(values) - len(head["keywords"])
        self._variables.publish(head["environment"])
        self.reports.begin()
        os.chdir(self._folder)
        keywords = {name: values[count + at] for at, name in enumerate(head["keywords"])}
        with _awaiting_signal(self._ending), self.draws.watching():
            value = self._function.call(*values[:count], **keywords)
        return self._stored(value, self._form)


@contextlib.contextmanager
def _awaiting_signal(ending: Any) -> Iterator[None]:
    """A signal to the whole job may have cut a call short before our worker has got its own."""
    start = time.perf_counter()
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    yield
    if ending.has_users_handler or resource.getrusage(resource.RUSAGE_CHILDREN) != children:
        time.sleep(min((time.perf_counter() - start) * SIGNAL_WAIT_SHARE, SIGNAL_WAIT_SECONDS))


def _described(error: BaseException, source: Any, notebook: Any, depth: int = 0) -> dict[str, Any]:
    frames = traceback.extract_tb(error.__traceback__)
    own = [frame for frame in frames if not frame.filename.startswith(OWN_FILES)]
    message = type(error).__name__
    with contextlib.suppress(Exception):
        message = str(error)
    if isinstance(error, ModuleNotFoundError) and sys.executable not in message:
        message = str(source._missing(error))
    notes = [str(note) for note in getattr(error, "__notes__", ())]
    if isinstance(error, TypeError) and not own and "unexpected keyword" in message:
        notes.append("Named inputs and columns are keyword arguments: **_ takes those not needed.")
    lines = "".join(traceback.format_list(own)).rstrip()
    if notebook is not None:
        notes += notebook.advice(error, message) if depth == 0 else []
        for filename, cell in notebook.cells.items():
            lines = lines.replace(f'File "{filename}"', cell)
    cause = error.__cause__ or (None if error.__suppress_context__ else error.__context__)
    return {
        "module": type(error).__module__,
        "name": type(error).__name__,
        "message": message,
        "args": list(_plain_arguments(error)),
        "traceback": lines,
        "notes": notes,
        "cause": (
            _described(cause, source, notebook, depth + 1) if cause and depth < CAUSES_MAX else None
        ),
    }


def _plain_arguments(error: BaseException) -> Iterator[Any]:
    for argument in error.args:
        is_plain = isinstance(argument, (str, int, type(None)))
        yield argument if is_plain else f"<{type(argument).__name__}>"


def _output_flusher() -> Callable[[], None]:
    """What a call has printed belongs in its own log, also if C or Fortran has buffered it."""
    flushes: list[Callable[[], Any]] = [lambda: sys.stdout.flush(), lambda: sys.stderr.flush()]
    with contextlib.suppress(ImportError, OSError, AttributeError):
        import ctypes

        fflush = ctypes.CDLL(None).fflush
        flushes.append(lambda: fflush(None))

    def flush() -> None:
        for one in flushes:
            with contextlib.suppress(Exception):
                one()

    return flush


class Usage:
    """The CPU time of this process and its ended children, and their peak memory in each call."""

    def __init__(self) -> None:
        self._children_peak = 0
        self._status = self._reset = -1
        # Only Linux can reset the peak; elsewhere it is that of all calls so far.
        with contextlib.suppress(OSError):
            self._status = os.open("/proc/self/status", os.O_RDONLY)
            self._reset = os.open("/proc/self/clear_refs", os.O_WRONLY)

    def take(self, answer_bytes: int) -> dict[str, float]:
        """The answer is still in memory, but is not among what the process keeps."""
        own = resource.getrusage(resource.RUSAGE_SELF)
        children = resource.getrusage(resource.RUSAGE_CHILDREN)
        peak = resident = own.ru_maxrss
        with contextlib.suppress(OSError, IndexError):
            status = os.pread(self._status, 4096, 0)
            peak = int(status.split(b"VmHWM:")[1].split(None, 1)[0])
            resident = int(status.split(b"VmRSS:")[1].split(None, 1)[0])
            os.write(self._reset, b"5")
        if children.ru_maxrss > self._children_peak:
            self._children_peak = children.ru_maxrss
            peak = max(peak, children.ru_maxrss)
        seconds = own.ru_utime + own.ru_stime + children.ru_utime + children.ru_stime
        unit = 1 if sys.platform == "darwin" else 1024
        kept = max(0, resident * unit - answer_bytes)
        return {"cpuMs": seconds * 1000, "peakBytes": peak * unit, "keptBytes": kept}
