"""Turns the errors of a map into those that the caller of joblib's ``Parallel`` expects."""

from __future__ import annotations

import binascii
import contextlib
import multiprocessing
import re

from acme_js._errors import AcmeError, MapError
from acme_js._joblib_calls import unseeded_objects
from acme_js._values import Values


class _RemoteTraceback(Exception):
    """Shows where on the worker an exception was raised."""


def for_joblib(error: AcmeError, timeout: float | None) -> BaseException:
    """Returns what joblib's own backends would raise, or else the error with fitting advice."""
    first = error._first_error if isinstance(error, MapError) else {}
    if first.get("code") == "CALL_TIMEOUT" and timeout is not None:
        return multiprocessing.TimeoutError(f"a call took longer than {timeout} s")
    # A crash leaves no exception, and some cannot be unpickled.
    with contextlib.suppress(Exception):
        original: BaseException
        original, text = Values().of({"pickle": binascii.a2b_base64(first["pickle"])})
        original.__cause__ = _RemoteTraceback(f"\n{text.rstrip()}")
        return original
    # The user has no map whose methods could be called.
    message = re.sub(r" \(plan\(\) shows what\)|\n+to debug: .*", "", str(error))
    if error.code == "INPUTS_CHANGED" and (names := list(unseeded_objects())):
        message += f"\n{names[0]} has no seed, so its calls always differ: give it a random_state"
    error.args = (message,)
    return error
