"""Runs the calls of one function for a worker slot, one at a time on the main thread.

It needs only the standard library. ``call-process.ts`` sends these requests:

    prepare, suits   only to a spare process, which starts before its function is known
    load             the function, once for each map
    unload, reset    after a map and before the next, if the process is kept
    call             a batch of calls, each of which is answered separately

``serve`` is the main loop. ``Calls`` carries out the requests, ``Answers`` sends their outcomes,
and ``Usage`` measures CPU time and memory.
"""

from __future__ import annotations

import contextlib
import faulthandler
import functools
import hashlib
import importlib
import json
import math
import os
import pickle
import resource
import stat
import sys
import time
import traceback
import weakref
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from _acme import results, source
from _acme.importing import modules
from _acme.importing.places import OWN_FOLDER
from _acme.observing import context_reads, native, pools
from _acme.observing.reports import Reports
from _acme.randomness import generators
from _acme.randomness.streams import Streams
from _acme.reusing.spare import Spare
from _acme.serving import debugger, tracebacks
from _acme.serving.ending import TERMINATED, Ending
from _acme.serving.printing import Printing
from _acme.serving.warned import Warned
from _acme.storing import fields, frames, held

#: How many chained causes of an exception are described.
CAUSES_MAX = 5
#: ``_awaiting_signal`` waits for this share of a call's duration, but at most this long.
SIGNAL_WAIT_SHARE = 0.05
SIGNAL_WAIT_SECONDS = 0.5
#: The modules that a notebook function needs besides its own packages.
NOTEBOOK_PROGRAMS = ("_acme.kernel.notebook", "_acme.storing.pickled", "zipfile")
#: Frames whose file names start with one of these are left out of tracebacks.
OWN_FILES = (OWN_FOLDER, "<_acme_", "<frozen importlib", importlib.__file__)


def serve(wire: Any) -> None:
    # Python 3.14 adds a C stack, which would push the user's lines out of a crash's last output.
    options: dict[str, Any] = {"c_stack": False} if sys.version_info >= (3, 14) else {}
    faulthandler.enable(**options)
    ending = Ending()
    calls = Calls(ending, wire.answers.fileno())
    answers = Answers(wire, calls, ending)
    while True:
        with ending.between_calls():
            request = wire.receive()
            ending.has_begun = request is None
        if request is None:
            return
        head = json.loads(request[0])
        if head["op"] == "call":
            steps = calls.batch(head["calls"], request[1:])
        else:
            steps = [functools.partial(getattr(calls, head["op"]), head)]
        answers.run(head, steps)


class Answers:
    """Carries out the steps of a request, and sends the outcome of each."""

    def __init__(self, wire: Any, calls: Calls, ending: Ending) -> None:
        self._wire, self._calls, self._ending = wire, calls, ending
        self._holder = held.Holder(wire)
        self._flush = _output_flusher()
        self._pid = os.getpid()
        self._usage = Usage()

    def run(self, request: dict[str, Any], steps: list[Callable[[], Any]]) -> None:
        # JSON has null for a limit that is infinite.
        limits = {k: one for k, one in request.get("limits", {}).items() if one is not None}
        deadline = time.perf_counter() + limits.get("ms", math.inf) / 1000
        room = limits.get("answerBytes", math.inf)
        for step in steps:
            head, body, sent, kept = self._outcome(step)
            with self._ending.between_calls():
                reports = self._calls.reports
                # Report file activity first. Measuring usage and printing the output marker both
                # write, and would be attributed to the call.
                has_result = request["op"] == "call" and head["outcome"] == "done"
                head["files"] = reports and reports.take(has_result)
                sent_bytes = len(body) + sum(buffer.nbytes for buffer in sent)
                if request["op"] == "unload":
                    self._usage.forget()
                head["usage"] = self._usage.take(sent_bytes + sum(one.nbytes for one in kept))
                room -= sent_bytes
                has_grown = head["usage"]["keptBytes"] >= limits.get("keptBytes", math.inf)
                is_spent = has_grown or room <= 0 or time.perf_counter() >= deadline
                head["isLast"] |= is_spent or step is steps[-1]
                if not head["isLast"]:
                    self._calls.print_marker()
                self._wire.answer(json.dumps(head).encode(), body)
                while sent:
                    self._wire.write(sent.pop(0))
                self._holder.hand_over(kept)
            if head["isLast"]:
                return

    def _outcome(self, step: Callable[[], Any]) -> tuple[dict[str, Any], bytes, Any, Any]:
        """Returns an answer's head and body, the buffers to send now, and the buffers to hold."""
        calls, start = self._calls, time.perf_counter()
        head: dict[str, Any] = {"outcome": "done", "isLast": False}
        try:
            body, head["buffers"], sent, kept = held.pickled(step(), calls.holds_arrays)
            head["copiedStates"] = (calls.streams and calls.streams.draws.take()) or None
        except BaseException as error:
            sent, kept = [], []
            # The worker may want to replace a process that has run out of memory.
            lacks_memory = type(error).__name__.endswith("MemoryError")
            head["isDueToReuse"] = bool(calls.reuse and calls.reuse.may_be_due_to_reuse(error))
            head.update(outcome="failed", buffers=[], isLast=lacks_memory or head["isDueToReuse"])
            has_quit = debugger.has_quit(error)
            shown = debugger.quit_error(error, calls.is_attached) if has_quit else error
            body = json.dumps(calls.failure(shown)).encode()
            may_debug = calls.is_attached and not has_quit and not self._ending.has_begun
            if may_debug and os.getpid() == self._pid:
                debugger.post_mortem(error, OWN_FILES)
        head["warned"] = (calls.warned and calls.warned.take()) or None
        if calls.reuse:
            calls.reuse.note_imports()
        self._flush()
        if os.getpid() != self._pid:
            # The function forked, and this is the child returning from it.
            os._exit(0)
        if self._ending.has_begun:
            # Discard the outcome of a call that was interrupted by SIGTERM.
            sys.exit(TERMINATED)
        head["ms"] = (time.perf_counter() - start) * 1000
        return head, body, sent, kept


class Calls:
    """The state of the process and its loaded function. ``serve`` calls the method that has the
    name of a request, or ``batch`` for the request ``call``.
    """

    def __init__(self, ending: Ending, answers: int) -> None:
        self._answers = answers
        self.reports: Any = None
        self.streams: Any = None
        self.warned: Any = None
        #: Set if this process may serve further maps.
        self.reuse: Any = None
        self._function: Any = None
        #: The function, if it comes from a notebook.
        self.notebook: Any = None
        self.is_attached = False
        #: Whether the worker lets this process write the large arrays of the current call.
        self.holds_arrays = False
        self._ending = ending
        self._finder = modules.StoredModules({}, {})
        # The import hooks outlive the last garbage collection. If they held the function, the
        # files in its module's variables would never be flushed.
        this = weakref.ref(self)
        self._finder.listeners.append(
            lambda *code: (streams := getattr(this(), "streams", None)) and streams.note_code(*code)
        )
        self._observer: Any = None
        #: A duplicate of stderr for markers, since a call may redirect the original.
        self._output = os.dup(2)
        #: The pickled arguments of the previous call.
        self._pickles: list[Sequence[bytes]] = []

    def _observe(self, spec: dict[str, Any]) -> None:
        if self._observer is None:
            self._library = native.Library(spec.get("records"))
            project, has_library = modules.project_of(spec), self._library.is_loaded
            self._variables, self._observer = pools.share(self._finder, project, has_library)
        # Unset Jupyter's inline Matplotlib backend, which needs a notebook to draw in.
        if "pickled" in spec and "backend_inline" in os.environ.get("MPLBACKEND", ""):
            del os.environ["MPLBACKEND"]

    def prepare(self, spec: dict[str, Any]) -> None:
        self._observe(spec)
        packages = [*NOTEBOOK_PROGRAMS, *spec["packages"]]
        self._spare = Spare(packages, modules.installed_path(spec), self._observer)

    def suits(self, spec: dict[str, Any]) -> bool:
        project, path = modules.project_of(spec), modules.installed_path(spec)
        return self._spare.suits(project, path, spec["pickled"].get("modules", ()))

    def load(self, spec: dict[str, Any]) -> bool:
        """Loads the function.

        Returns whether output markers reach the worker, since a wrapper script may redirect them.
        """
        self.is_attached = spec["isAttached"]
        if self.is_attached:
            debugger.attach()
        else:
            debugger.refuse_breakpoints()
        module = self._set_up_imports(spec)
        in_kernel = spec.get("pickled", {}).get("versions", {})
        self.reports = Reports(self._observer, self._finder, in_kernel, self._library)
        self.streams = Streams(module, spec)
        self.warned = Warned(spec.get("pickled", {}).get("warningFilters", ()))
        self._choose_function({**spec, "module": module})
        try:
            with self.streams.importing():
                if "text" in spec and "pickled" not in spec:
                    # Import directly, because on failure `find` would advise naming the file.
                    importlib.import_module(module)
                self._function.find()
        except SystemExit as error:
            message = (
                f"{spec.get('filename', module)} called sys.exit({error.code!r}) while it was "
                'imported: put what it does as a script below if __name__ == "__main__":'
            )
            raise RuntimeError(message).with_traceback(error.__traceback__) from None
        if self.reuse is not None:
            self.reuse.note_load()
        self._form, self._marker = spec["form"], spec["marker"].encode()
        self._folder = os.getcwd()
        is_separate = not os.path.sameopenfile(self._output, self._answers)
        return is_separate and stat.S_ISSOCK(os.fstat(self._output).st_mode)

    def unload(self, _: dict[str, Any]) -> str | None:
        """Drops the function. Returns why this process must end with its map, if it must."""
        if self.notebook is not None:
            self.notebook.close()
        self.warned.close()
        self._function = self.notebook = self.streams = self.warned = None
        self._pickles = []
        reason: str | None = self.reuse.unload(self.reports.modules)
        return reason

    def reset(self, spec: dict[str, Any]) -> str | None:
        """Returns why this process cannot load the next function, if it cannot."""
        reason: str | None = self.reuse.reset(spec, self.reports.modules)
        return reason

    def _set_up_imports(self, spec: dict[str, Any]) -> str:
        """Returns the name of the function's module."""
        self._observe(spec)
        if "keptFor" in spec:
            from _acme.reusing.reuse import Reuse

            self.reuse = self.reuse or Reuse(spec, self._finder, self._observer)
            self.reuse.is_strict = spec["keptFor"] == "same code"
        module, stored = modules.prepare(spec)
        command_line = spec.get("commandLine", {})
        sys.argv = [command_line.get("script", sys.argv[0]), *command_line.get("args", ())]
        context_reads.watch(self._observer.places, self._observer.note)
        self._finder.replace(stored.texts, stored.paths)
        return module

    def _choose_function(self, spec: dict[str, Any]) -> None:
        """Sets the function, and the rule for storing its results."""
        if "pickled" in spec:
            from _acme.kernel import notebook
            from _acme.pickling import pickler
            from _acme.storing import pickled

            setting_up = self.reuse.setting_up if self.reuse else contextlib.nullcontext
            self.notebook = notebook.Function(spec, self.streams, setting_up)
            stored = pickled.Results(results, pickler.dumps, spec.get("rank")).stored
        else:
            stored = results.stored
        self._function = self.notebook or source.Function(None, spec)
        with_fields = functools.partial(fields.with_fields, stored, frames.frame_of)
        self._stored: Any = debugger.shown if self.is_attached else with_fields

    def failure(self, error: BaseException) -> dict[str, Any]:
        """Describes the exception of a request."""
        positional = getattr(self._function, "positional_count", None)
        extra = {"positionalCount": positional, "pickle": vars(error).get("__acme_pickle__")}
        return {**_described(error, self.notebook), **extra}

    def print_marker(self) -> None:
        os.write(self._output, self._marker)

    def batch(self, heads: list[Any], request: Sequence[bytes]) -> list[Callable[[], Any]]:
        """Returns a function that runs each call. An argument that was sent without data has the
        same value as in the previous call, even if that call never ran.
        """
        pieces = iter(request)
        steps: list[Callable[[], Any]] = []
        for head in heads:
            self._pickles = [
                [next(pieces) for _ in range(count)] if count else self._pickles[at]
                for at, count in enumerate(head["pieces"])
            ]
            steps.append(functools.partial(self._call, head, self._pickles))
        return steps

    def _call(self, head: dict[str, Any], pickles: list[Sequence[bytes]]) -> Any:
        self.holds_arrays = head["holdsArrays"]
        # Unpickle for each call, so that modifying an argument does not affect other calls.
        values = [pickle.loads(one[0], buffers=map(bytearray, one[1:])) for one in pickles]
        count = len(values) - len(head["keywords"])
        if self.notebook is not None:
            self.notebook.begin_call(values[0], head["repeat"])
        self._variables.publish(head["environment"])
        self._observer.copy_to = self._library.append if "mayBeKilled" in head else None
        self.reports.begin()
        os.chdir(self._folder)
        keywords = {name: values[count + at] for at, name in enumerate(head["keywords"])}
        streams = self.streams.calling(lambda: self._key(head, pickles, values))
        with _awaiting_signal(self._ending), streams, self.warned.watching():
            value = self._function.call(*values[:count], **keywords)
        if self.reuse is not None:
            # A bare `except` may have caught the error of a repeated import.
            self.reuse.repeats.confirm()
        return self._stored(value, self._form)

    def _key(self, head: dict[str, Any], pickles: list[Sequence[bytes]], values: list[Any]) -> str:
        """Returns a digest of a call's arguments, from which its random streams are seeded."""
        if self.notebook is not None:
            return generators.call_key(values[0])
        digests = [hashlib.sha256(b"".join(one)).hexdigest() for one in pickles]
        return generators.digest([digests, head["keywords"], head["repeat"]])


@contextlib.contextmanager
def _awaiting_signal(ending: Any) -> Iterator[None]:
    """Briefly delays a result that a signal may have cut short.

    A signal to the whole job can reach the call or its children before it reaches the worker.
    """
    start = time.perf_counter()
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    yield
    if ending.has_users_handler or resource.getrusage(resource.RUSAGE_CHILDREN) != children:
        time.sleep(min((time.perf_counter() - start) * SIGNAL_WAIT_SHARE, SIGNAL_WAIT_SECONDS))


def _described(error: BaseException, notebook: Any, depth: int = 0) -> dict[str, Any]:
    """Describes an exception and its causes as JSON data, with advice for common mistakes."""
    frames = traceback.extract_tb(error.__traceback__)
    own = [frame for frame in frames if not frame.filename.startswith(OWN_FILES)]
    printed = tracebacks.printed(error, OWN_FILES) if depth == 0 else ""
    message, notes = type(error).__name__, []
    with contextlib.suppress(Exception):
        message = str(error)
        notes = [str(note) for note in getattr(error, "__notes__", ())]
    if isinstance(error, ModuleNotFoundError) and sys.executable not in message:
        plain, message = message, str(source._missing(error))
        printed = f"Error: {message}".join(printed.rsplit(f"Error: {plain}", 1))
    advice = []
    if isinstance(error, TypeError) and not own and "unexpected keyword" in message:
        advice.append("Named inputs and columns are keyword arguments: **_ takes those not needed.")
    lines = "".join(traceback.format_list(own)).rstrip()
    if notebook is not None:
        advice += notebook.advice(error) if depth == 0 else []
        for filename, cell in notebook.cells.items():
            lines, printed = (one.replace(f'File "{filename}"', cell) for one in (lines, printed))
    cause = error.__cause__ or (None if error.__suppress_context__ else error.__context__)
    return {
        "module": type(error).__module__,
        "name": type(error).__name__,
        "message": message,
        "args": list(_plain_arguments(error)),
        "traceback": lines,
        "notes": notes + advice,
        "printed": printed and "\n".join([printed, *advice]),
        "cause": (_described(cause, notebook, depth + 1) if cause and depth < CAUSES_MAX else None),
    }


def _plain_arguments(error: BaseException) -> Iterator[Any]:
    for argument in error.args:
        is_plain = isinstance(argument, (str, int, type(None)))
        yield argument if is_plain else f"<{type(argument).__name__}>"


def _output_flusher() -> Callable[[], None]:
    """Returns a function that flushes Python's and C's buffers into the current call's log."""
    flushes: list[Callable[[], Any]] = [lambda: sys.stdout.flush(), lambda: sys.stderr.flush()]
    flushes.append(Printing().end_call)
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
        self._faults = -1
        self._resident = 0
        self._status = self._reset = -1
        # Only Linux can reset the peak; elsewhere it is that of all calls so far.
        with contextlib.suppress(OSError):
            self._status = os.open("/proc/self/status", os.O_RDONLY)
            self._reset = os.open("/proc/self/clear_refs", os.O_WRONLY)

    def take(self, answer_bytes: int) -> dict[str, float]:
        """Returns the usage. ``keptBytes`` excludes the answer, which is about to be freed."""
        own = resource.getrusage(resource.RUSAGE_SELF)
        children = resource.getrusage(resource.RUSAGE_CHILDREN)
        faults = own.ru_minflt + own.ru_majflt
        # Memory cannot grow without a page fault, and most short calls have none.
        peak = self._resident if faults == self._faults else self._read_memory(own.ru_maxrss)
        # Force a new reading after a large answer, since freeing it causes no page fault.
        self._faults = faults if answer_bytes < held.OUT_OF_BAND_BYTES else -1
        if children.ru_maxrss > self._children_peak:
            self._children_peak = children.ru_maxrss
            peak = max(peak, children.ru_maxrss)
        seconds = own.ru_utime + own.ru_stime + children.ru_utime + children.ru_stime
        unit = 1 if sys.platform == "darwin" else 1024
        kept = max(0, self._resident * unit - answer_bytes)
        return {"cpuMs": seconds * 1000, "peakBytes": peak * unit, "keptBytes": kept}

    def forget(self) -> None:
        """Forces a new reading, after memory was freed."""
        self._faults = -1

    def _read_memory(self, peak: int) -> int:
        """Records the resident memory, and returns its peak since the previous reading."""
        self._resident = peak
        with contextlib.suppress(OSError, IndexError):
            status = os.pread(self._status, 4096, 0)
            peak = int(status.split(b"VmHWM:")[1].split(None, 1)[0])
            self._resident = int(status.split(b"VmRSS:")[1].split(None, 1)[0])
            # Writing 5 to `clear_refs` resets the peak.
            os.write(self._reset, b"5")
        return peak
