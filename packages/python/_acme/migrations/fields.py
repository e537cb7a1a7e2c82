"""Reads the fields of stored maps that earlier releases lacked, or used differently."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any


def search_path(pickled: dict[str, Any]) -> list[Any]:
    """The kernel's ``sys.path``. Runs up to 0.4.0 have only the user's folders, which go first."""
    return pickled.get("searchPath") or [(one, "added") for one in pickled.get("path", ())]


def required_versions(pickled: dict[str, Any]) -> dict[str, str]:
    """Up to 0.6.0, which sent no settings, calls could have other versions than the kernel."""
    return pickled.get("versions", {}) if "settings" in pickled else {}


def joblib_context(context: Sequence[Any]) -> tuple[Any, Any, str]:
    """The wrapper, the nested backend and the attempt of a call. 0.5.0 stored no attempt."""
    wrapper, nested, *attempt = context
    return wrapper, nested, "".join(attempt)
