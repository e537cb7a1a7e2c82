"""Gives the processes that a function starts its stored modules and the current call's variables.

This covers multiprocessing with every start method, concurrent.futures and joblib. A fork server
and pools that outlive a call keep the environment that they started with. Restarting them would
cost up to seconds per call, so their processes reread the variables whenever they receive a task.
"""

from __future__ import annotations

import json
import multiprocessing.context
import multiprocessing.process
import multiprocessing.reduction
import os
import sys
import types
from collections.abc import Callable
from typing import Any

#: The variables of a call are a few numbers and one path.
VARIABLES_BYTES = 65_536

#: Evaluated by a new interpreter, which can import nothing of ours.
BOOTSTRAP = "exec(compile(text, path, 'exec'), scope) or scope['adopt'](**state)"


class Variables:
    """The variables of the current call, in a nameless file that all descendants have open."""

    def __init__(self, descriptor: int, applied: bytes = b"") -> None:
        self.descriptor = descriptor
        self.applied = applied
        self._is_following = False

    def publish(self, variables: dict[str, str]) -> None:
        os.environ.update(variables)
        self.applied = json.dumps(variables).encode()
        os.pwrite(self.descriptor, self.applied + b"\n", 0)

    def refresh(self) -> None:
        """Only once per call, so that a value which the process has set itself stays."""
        try:
            line = os.pread(self.descriptor, VARIABLES_BYTES, 0).partition(b"\n")[0]
            if line != self.applied:
                os.environ.update(json.loads(line))
                self.applied = line
        except (OSError, ValueError):
            # The process has closed the file, or the next call is just being published.
            pass

    def follow(self) -> None:
        """For child processes. All pools receive their tasks through this one method."""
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


def share(stored: Any) -> Variables:
    """Makes all future child processes inherit ``stored``, a finder of ``modules.py``."""
    programs = [_program_of(function) for function in (share, type(stored).install)]
    variables = Variables(_nameless_file())
    _hand_down(programs, stored, variables)
    return variables


def adopt(
    programs: list[tuple[str, str]],
    texts: dict[str, str],
    paths: dict[str, str],
    descriptor: Any,
    applied: bytes,
    environment: dict[str, str] | None,
) -> Callable[..., Any]:
    """Runs in a spawned process, before anything of the user's is unpickled."""
    import multiprocessing.connection  # noqa: F401

    path, text = programs[1]
    modules = types.ModuleType("_acme_modules")
    exec(compile(text, path, "exec"), vars(modules))
    stored = modules.StoredModules(texts, paths)
    stored.install()
    if environment is not None:
        for name in os.environ.keys() - environment.keys():
            del os.environ[name]
        os.environ.update(environment)
    variables = Variables(descriptor.detach(), applied)
    variables.follow()
    _hand_down(programs, stored, variables)
    return _call


def _hand_down(programs: list[tuple[str, str]], stored: Any, variables: Variables) -> None:
    """A forked process inherits everything; any other begins by unpickling its Process object."""

    class Bootstrap:
        """Becomes ``_call`` when it is unpickled, by way of ``adopt``."""

        __call__ = staticmethod(_call)

        def __reduce__(self) -> tuple[Any, ...]:
            method = getattr(multiprocessing.context.get_spawning_popen(), "method", None)
            state = {
                "programs": programs,
                "texts": stored.texts,
                "paths": stored.paths,
                "descriptor": multiprocessing.reduction.DupFd(variables.descriptor),
                "applied": variables.applied,
                # The fork server may have been started by an earlier call.
                "environment": dict(os.environ) if method == "forkserver" else None,
            }
            path, text = programs[0]
            scope = {"__name__": "_acme_pools"}
            return eval, (BOOTSTRAP, {"path": path, "text": text, "scope": scope, "state": state})

    def reduce(process: object, protocol: int) -> Any:
        reduced = object.__reduce_ex__(process, protocol)
        if multiprocessing.context.get_spawning_popen() is None or isinstance(reduced, str):
            return reduced
        # The callable is unpickled first, so also before a Process subclass of the user's.
        return (Bootstrap(), (reduced[0], *reduced[1]), *reduced[2:])

    multiprocessing.process.BaseProcess.__reduce_ex__ = reduce  # type: ignore[method-assign,assignment]
    os.register_at_fork(after_in_child=variables.follow)


def _call(function: Callable[..., Any], *args: Any) -> Any:
    return function(*args)


def _program_of(function: Callable[..., Any]) -> tuple[str, str]:
    path = function.__code__.co_filename
    with open(path, encoding="utf-8") as file:
        return path, file.read()


def _nameless_file() -> int:
    """Nothing is left behind, however the process ends."""
    try:
        return os.memfd_create("acme-call")
    except (AttributeError, OSError):
        import tempfile

        with tempfile.TemporaryFile() as file:
            return os.dup(file.fileno())
