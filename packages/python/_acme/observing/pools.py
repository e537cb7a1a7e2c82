"""Passes stored modules, the file observer and a call's environment variables to child processes.

This covers multiprocessing with every start method, concurrent.futures and joblib. A fork server
and pools that outlive a call keep their initial environment. Restarting them could cost seconds per
call, so their processes reread the variables whenever they receive a task.

Start at ``share``, which the function's process calls once. A spawned child runs ``adopt``.
"""

from __future__ import annotations

import multiprocessing.context
import multiprocessing.process
import multiprocessing.reduction
import os
import sys
import types
from collections.abc import Callable, Iterator
from typing import Any

from _acme.importing import modules, search_path
from _acme.importing.places import OWN_FOLDER, Places
from _acme.observing import lookups, native, observe
from _acme.observing.environment import assign

#: An upper bound on a call's variables, which are a few numbers and one path.
VARIABLES_BYTES = 65_536
#: Follows the variables in their file, as a pair whose name no variable can have.
END = b"=\0=\0"

#: Code that a new interpreter evaluates to locate this package and call ``adopt``.
BOOTSTRAP = (
    "(lambda sys: setattr(sys.modules.setdefault('_acme', type(sys)('_acme')), '__path__', path))"
    "(__import__('sys')) or __import__('_acme.observing.pools').observing.pools.adopt(**state)"
)

#: For a notebook function: its archive, and the references and entries of the running call.
current_call: tuple[dict[str, Any], dict[str, str], dict[str, Any]] | None = None


class Variables:
    """The current call's environment variables, in an anonymous file shared with children."""

    def __init__(self, descriptor: int, applied: bytes = b"") -> None:
        self.descriptor = descriptor
        self.applied = applied
        self._is_following = False

    def publish(self, text: str, is_in_place: bool = False) -> None:
        """Takes names and values in turn, with a NUL after each."""
        self.applied = os.fsencode(text)
        assign(_parsed(self.applied), is_in_place)
        os.pwrite(self.descriptor, self.applied + END, 0)

    def refresh(self) -> None:
        """Applies the variables once per call, so that the process's own changes are kept."""
        try:
            entries = os.pread(self.descriptor, VARIABLES_BYTES, 0).partition(END)[0]
            if entries != self.applied:
                os.environb.update(_parsed(entries))
                self.applied = entries
        except (OSError, ValueError):
            # The process has closed the file, or the next call is just being published.
            pass

    def follow(self) -> None:
        """Makes a child refresh on ``_recv_bytes``, through which all pools receive tasks."""
        connection = sys.modules.get("multiprocessing.connection")
        if self._is_following or connection is None:
            return
        self._is_following = True
        receive = connection.Connection._recv_bytes

        def receive_and_refresh(*args: Any, **keywords: Any) -> Any:
            message = receive(*args, **keywords)
            self.refresh()
            return message

        connection.Connection._recv_bytes = receive_and_refresh


def _parsed(entries: bytes) -> Iterator[tuple[bytes, bytes]]:
    words = iter(entries.split(b"\0"))
    return zip(words, words)


def share(stored: Any, project: list[str], has_library: bool) -> tuple[Variables, Any]:
    """Installs the module finder ``stored`` and a file observer, here and in child processes."""
    variables = Variables(_nameless_file())
    observer = _install(stored, project, _nameless_file(), has_library)
    _hand_down(stored, variables, observer)
    return variables, observer


def _install(stored: Any, project: list[str], journal: int, has_library: bool) -> Any:
    places = Places(project)
    observer = observe.Observer(places, journal, has_library)
    observer.install()
    stored.install(places, observer.note)
    stored.on_search = lookups.Lookups(places, observer.note).note_import

    def watch(_name: str, code: types.CodeType, is_users: bool) -> None:
        if is_users:
            path = stored.stored_path(code.co_filename) or places.absolute(code.co_filename)
            observer.code_uses.add_module(path, code)

    stored.listeners.append(watch)
    return observer


def adopt(
    stored: tuple[dict[str, str], dict[str, str]],
    sites: list[str],
    observed: tuple[list[str], Any, bool, set[bytes]],
    descriptor: Any,
    applied: bytes,
    environment: dict[str, str] | None,
    call: tuple[dict[str, Any], dict[str, str], dict[str, Any]] | None,
) -> Callable[..., Any]:
    """Sets up a spawned process, before any user object is unpickled."""
    global current_call
    import multiprocessing.connection  # noqa: F401

    project, journal, has_library, assigned = observed
    # The library removes its variable before it starts a program that would not load it.
    has_library = has_library and native.VARIABLE in os.environ
    if environment is not None:
        for name in os.environ.keys() - environment.keys():
            del os.environ[name]
        os.environ.update(environment)
    search_path.run_startup_code(sites)
    finder = modules.StoredModules(*stored)
    observer = _install(finder, project, journal.detach(), has_library)
    observer.variables.inherit(assigned)
    observer.is_child = True
    variables = Variables(descriptor.detach(), applied)
    variables.follow()
    _hand_down(finder, variables, observer)
    if call is not None:
        # Recreate the call's `__main__`, since the pool's tasks refer to its functions and
        # classes.
        from _acme.migrations.archives import open_archive

        spec, references, carried = call
        archive = open_archive(spec)
        archive.initialize()
        archive.load(references, carried)
        current_call = call
    return _call


def _hand_down(stored: Any, variables: Variables, observer: Any) -> None:
    """Sets up future children. Forks inherit the state; others unpickle it with their Process."""

    class Bootstrap:
        """Runs ``adopt`` when it is unpickled, and then becomes ``_call``."""

        __call__ = staticmethod(_call)

        def __reduce__(self) -> tuple[Any, ...]:
            method = getattr(multiprocessing.context.get_spawning_popen(), "method", None)
            journal = multiprocessing.reduction.DupFd(observer.journal)
            assigned = observer.variables.assigned_names()
            state = {
                "stored": (stored.texts, stored.paths),
                "sites": search_path.sites,
                "observed": (observer.places.project, journal, observer.has_library, assigned),
                "descriptor": multiprocessing.reduction.DupFd(variables.descriptor),
                "applied": variables.applied,
                # The fork server may have been started by an earlier call.
                "environment": dict(os.environ) if method == "forkserver" else None,
                # joblib pickles functions by value, so it needs no archive.
                "call": None if method == "loky" else current_call,
            }
            return eval, (BOOTSTRAP, {"path": [OWN_FOLDER], "state": state})

    def reduce(process: object, protocol: int) -> Any:
        reduced = object.__reduce_ex__(process, protocol)
        if multiprocessing.context.get_spawning_popen() is None or isinstance(reduced, str):
            return reduced
        # The callable is unpickled first, even before a user's subclass of Process.
        return (Bootstrap(), (reduced[0], *reduced[1]), *reduced[2:])

    multiprocessing.process.BaseProcess.__reduce_ex__ = reduce  # type: ignore[method-assign,assignment]
    os.register_at_fork(after_in_child=variables.follow)


def _call(function: Callable[..., Any], *args: Any) -> Any:
    return function(*args)


def _nameless_file() -> int:
    """Opens an anonymous file, which disappears however the process ends."""
    try:
        return os.memfd_create("acme-call")
    except (AttributeError, OSError):
        import tempfile

        with tempfile.TemporaryFile() as file:
            return os.dup(file.fileno())
