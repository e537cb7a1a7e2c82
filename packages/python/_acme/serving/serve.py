"""Runs the calls of one function for a worker slot, one at a time on the main thread.

It needs only the standard library. ``call-process.ts`` sends these requests:

    prepare, suits   only to a spare process, which starts before its function is known
    load             the function, once for each map
    unload, reset    after a map and before the next, if the process is kept
    call             a batch of calls, each of which is answered separately

``serve`` is the main loop, and ``Calls`` carries out the requests. ``answers.py`` sends their
outcomes.
"""

from __future__ import annotations

import contextlib
import faulthandler
import functools
import hashlib
import importlib
import json
import os
import pickle
import stat
import sys
import time
import weakref
from collections.abc import Callable, Sequence
from typing import Any

from _acme import results, source
from _acme.importing import modules
from _acme.observing import context_reads, native, pools
from _acme.observing.reports import Reports
from _acme.randomness import generators
from _acme.randomness.streams import Streams
from _acme.reusing.spare import Spare
from _acme.serving import debugger, failures, identity, line
from _acme.serving.answers import Answers
from _acme.serving.ending import Ending
from _acme.serving.warned import Warned
from _acme.storing import fields, frames

#: The modules that a notebook function needs besides its own packages.
NOTEBOOK_PROGRAMS = ("_acme.kernel.notebook", "_acme.storing.pickled", "zipfile")


def serve(wire: Any) -> None:
    # Python 3.14 adds a C stack, which would push the user's lines out of a crash's last output.
    options: dict[str, Any] = {"c_stack": False} if sys.version_info >= (3, 14) else {}
    faulthandler.enable(**options)
    ending = Ending()
    calls = Calls(wire, ending)
    answers = Answers(wire, calls, ending)
    while True:
        users_handler = ending.suspend_users_handler()
        request = wire.receive()
        if request is None:
            ending.begin()
            line.prepare_exit()
            return
        ending.restore(users_handler)
        head = json.loads(request[0])
        if head["op"] == "call":
            steps = calls.batch(head, request[1:])
        else:
            steps = [functools.partial(getattr(calls, head["op"]), head)]
        answers.run(head, steps)


class Calls:
    """The state of the process and its loaded function. ``serve`` calls the method that has the
    name of a request, or ``batch`` for the request ``call``.
    """

    def __init__(self, wire: Any, ending: Ending) -> None:
        self._wire, self.ending = wire, ending
        self.reports: Any = None
        self.streams: Any = None
        self.warned: Any = None
        #: Set if this process may serve further maps.
        self.reuse: Any = None
        self._function: Any = None
        #: The function, if it comes from a notebook.
        self.notebook: Any = None
        #: Set if the calls of the map are the leases of a live pool.
        self._pool: Any = None
        self.is_attached = False
        #: Whether the worker lets this process write the large arrays of the current batch.
        self.holds_arrays = False
        self._counts_writes = False
        #: How long the last call has taken, without our work around it.
        self.seconds = 0.0
        self.finder = modules.StoredModules({}, {})
        # The import hooks outlive the last garbage collection. If they held the function, the
        # files in its module's variables would never be flushed.
        this = weakref.ref(self)
        self.finder.listeners.append(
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
            self.variables, self._observer = pools.share(self.finder, project, has_library)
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
        line.begin(self._wire, spec["pickled"]["line"] if spec["hasLine"] else None)
        if "slotNumber" in spec:
            identity.assume(spec["slotNumber"])
        self.is_attached = spec["isAttached"]
        if self.is_attached:
            debugger.attach()
        else:
            debugger.refuse_breakpoints()
        module = self._set_up_imports(spec)
        self.reports = Reports(self._observer, self.finder, self._library)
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
        is_separate = not os.path.sameopenfile(self._output, self._wire.answers.fileno())
        return is_separate and stat.S_ISSOCK(os.fstat(self._output).st_mode)

    def unload(self, _: dict[str, Any]) -> str | None:
        """Drops the function. Returns why this process must end with its map, if it must."""
        line.prepare_exit()
        if self.notebook is not None:
            self.notebook.close()
        if self._pool is not None:
            self._pool.close()
        self.warned.close()
        self.streams.close()
        self._function = self.notebook = self.streams = self.warned = self._pool = None
        self._pickles = []
        reason: str | None = self.reuse.unload(self.reports.modules)
        if reason is None:
            line.end()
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

            self.reuse = self.reuse or Reuse(spec, self.finder, self._observer)
            self.reuse.is_strict = spec["keptFor"] == "same code"
        module, stored = modules.prepare(spec)
        command_line = spec.get("commandLine", {})
        sys.argv = [command_line.get("script", sys.argv[0]), *command_line.get("args", ())]
        context_reads.watch(self._observer.places, self._observer.note)
        self.finder.replace(stored.texts, stored.paths)
        return module

    def _choose_function(self, spec: dict[str, Any]) -> None:
        """Sets the function, and the rule for storing its results."""
        if "pickled" in spec:
            from _acme.kernel import notebook
            from _acme.storing import pickled

            setting_up = self.reuse.setting_up if self.reuse else contextlib.nullcontext
            # A spare's packages are those of this function, but an earlier map's need not be.
            has_served = self.reuse is not None and self.reuse.has_served
            unused = set(sys.modules) if has_served else self._observer.startup_modules
            self.notebook = notebook.Function(spec, self.streams, setting_up, unused)
            stored = pickled.Results(results, spec).stored
            if rules := spec["pickled"].get("pool"):
                from _acme.pooling.lease import PoolCalls

                self._pool = PoolCalls(weakref.proxy(self), rules)
        else:
            stored = results.stored
        self._function = self.notebook or source.Function(None, spec)
        with_fields = functools.partial(fields.with_fields, stored, frames.frame_of)
        self._stored: Any = debugger.shown if self.is_attached else with_fields

    def failure(self, error: BaseException) -> dict[str, Any]:
        """Describes the exception of a request."""
        positional = getattr(self._function, "positional_count", None)
        extra = {"positionalCount": positional, "pickle": vars(error).get("__acme_pickle__")}
        return {**failures.described(error, self.notebook), **extra}

    def print_marker(self) -> None:
        os.write(self._output, self._marker)

    def batch(self, request: dict[str, Any], data: Sequence[bytes]) -> list[Callable[[], Any]]:
        """Returns a function that runs each call. An argument that was sent without data has the
        same value as in the previous call, even if that call never ran.
        """
        self.holds_arrays = request.get("holdsArrays", False)
        self._observer.copy_to = self._library.append if request.get("mayBeKilled") else None
        self._counts_writes = request.get("countsWrites", False)
        pieces = iter(data)
        steps: list[Callable[[], Any]] = []
        for head in request["calls"]:
            self._pickles = [
                [next(pieces) for _ in range(count)] if count else self._pickles[at]
                for at, count in enumerate(head["pieces"])
            ]
            steps.append(functools.partial(self._call, head, self._pickles))
        return steps

    def _call(self, head: dict[str, Any], pickles: list[Sequence[bytes]]) -> Any:
        self.variables.publish(head["environment"])
        # Unpickle for each call, so that modifying an argument does not affect other calls.
        values = [pickle.loads(one[0], buffers=map(bytearray, one[1:])) for one in pickles]
        names = head["keywords"]
        count = len(values) - len(names)
        if self.notebook is not None:
            self.notebook.begin_call(values[0], head["repeat"])
        self.reports.begin(self._counts_writes)
        self.return_to_folder()
        keywords = dict(zip(names, values[count:]))
        start = time.perf_counter()
        try:
            self.warned.begin_call()
            if self._pool is not None:
                value = self._pool.lease(values[0], head["environment"])
            else:
                self.streams.begin_call(lambda: self._key(head, pickles, values))
                value = self._function.call(*values[:count], **keywords)
        finally:
            self.seconds = time.perf_counter() - start
            self.warned.end_call()
            drawn = self.streams.end_call()
            if self.notebook is not None:
                self.notebook.settings.add_draws(drawn)
                if self.notebook.has_config_arguments and self.streams.has_used_stream(drawn):
                    self.notebook.settings.add_stream()
        if self.reuse is not None:
            # A bare `except` may have caught the error of a repeated import.
            self.reuse.repeats.confirm()
        return self._stored(value, self._form)

    def return_to_folder(self) -> None:
        """Undoes a call's change of the working directory. Asking is cheaper than changing."""
        try:
            if os.getcwd() == self._folder:
                return
        except OSError:
            pass
        os.chdir(self._folder)

    def _key(self, head: dict[str, Any], pickles: list[Sequence[bytes]], values: list[Any]) -> str:
        """Returns a digest of a call's arguments, from which its random streams are seeded."""
        if self.notebook is not None:
            return generators.call_key(values[0])
        digests = [hashlib.sha256(b"".join(one)).hexdigest() for one in pickles]
        return generators.digest([digests, head["keywords"], head["repeat"]])
