"""Turns the errors of a map into those that the caller of joblib's ``Parallel`` expects."""

from __future__ import annotations

import multiprocessing
import re

from acme_js._errors import AcmeError, MapError
from acme_js._joblib._calls import unseeded_objects
from acme_js._results._exceptions import exception_in


def for_joblib(error: AcmeError, timeout: float | None) -> BaseException:
    """Returns what joblib's own backends would raise, or else the error with fitting advice."""
    first = error._first_error if isinstance(error, MapError) else {}
    if first.get("code") == "CALL_TIMEOUT" and timeout is not None:
        return multiprocessing.TimeoutError(f"a call took longer than {timeout} s")
    if (original := exception_in(first.get("pickle"))) is not None:
        return original
    # The user has no map whose methods could be called.
    message = re.sub(r" \(plan\(\) shows what\)|\n+to debug: .*", "", str(error))
    if error.code == "INPUTS_CHANGED" and (names := list(unseeded_objects())):
        message += f"\n{names[0]} has no seed, so its calls always differ: give it a random_state"
    error.args = (message,)
    return error
