"""Rebuilds a call's exception from the bytes that a worker's ``exceptions.dumps`` has made."""

from __future__ import annotations

import binascii
import builtins
import contextlib
import glob
import os
import pickle
from concurrent.futures.process import BrokenProcessPool, _RemoteTraceback
from typing import Any

from _acme.kernel.exceptions import FILE_SUFFIX, Sent
from _acme.storing.returned import IN_FILE
from acme_js._errors import AcmeError
from acme_js._results._value_files import handed_over
from acme_js._results._values import Values


class CrashError(AcmeError, BrokenProcessPool):
    """A process has died, or could not start. Programs may catch it as the standard error."""


def error_of(event: dict[str, Any]) -> AcmeError:
    """Returns the error for an event ``failed`` without an exception, or for ``stopped``."""
    has_crashed = event["code"] == "INTERRUPTED" or event["event"] == "failed"
    is_broken = has_crashed and event["code"] != "CALL_TIMEOUT"
    return (CrashError if is_broken else AcmeError)(event["message"], event["code"])


def exception_from(data: bytes, values: Values | None = None) -> BaseException:
    """Returns the exception, with the worker's traceback as its cause."""
    sent = Sent(*pickle.loads(data))
    error, problems = None, []
    for one in filter(None, sent.pickles):
        try:
            error = (values or Values()).of({"parts": [one]})
        except Exception as problem:
            problems.append(f"\nNot all of it could be unpickled here: {problem!r}")
        if isinstance(error, BaseException):
            break
    if not isinstance(error, BaseException):
        error = _look_alike(*sent.likeness)
    text: Any = "".join(["\n", sent.traceback, *problems[:1]])
    BaseException.__setattr__(error, "__cause__", _RemoteTraceback(text))
    return error


def exception_in(encoded: str | None, values: Values | None = None) -> BaseException | None:
    """Returns the exception that an event of ``acme serve`` carries. A crash leaves none."""
    data = binascii.a2b_base64(encoded or "")
    if not data.startswith(IN_FILE):
        return exception_from(data, values) if data else None
    with contextlib.suppress(OSError), handed_over(os.fsdecode(data[len(IN_FILE) :])) as file:
        return exception_from(file.read(), values)
    return None


def remove_unread(folder: str) -> None:
    """Deletes the files of large exceptions that a run has left, as of attempts before the last."""
    for path in glob.glob(os.path.join(glob.escape(folder), f"*{FILE_SUFFIX}")) if folder else ():
        with contextlib.suppress(OSError):
            os.remove(path)


def _look_alike(module: str, name: str, base: str, message: str) -> BaseException:
    """Stands for an exception whose class only the worker can import."""
    members = {"__module__": module, "__str__": lambda _: message}
    try:
        kind: type[BaseException] = type(name, (getattr(builtins, base),), members)
        return kind(message)
    except (AttributeError, TypeError):
        kind = type(name, (Exception,), members)
        return kind(message)
