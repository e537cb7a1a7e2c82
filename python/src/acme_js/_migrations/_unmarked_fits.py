"""Recognizes the fits that ran out of memory in runs of 0.5.0, which did not mark them."""

from __future__ import annotations

from typing import Any

from _acme.kernel.scored_failures import tells_of_memory


def has_lacked_memory(result: Any) -> bool:
    error = result.get("fit_error") if type(result) is dict else None
    return type(error) is str and tells_of_memory(error)
