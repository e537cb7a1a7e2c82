"""Chooses names for columns and variables that must not replace others."""

from __future__ import annotations

from collections.abc import Container


def free_name(wanted: str, taken: Container[object], prefix: str = "") -> str:
    """Resolves a collision as the table does: by the prefix, and then by a number."""
    if wanted not in taken:
        return wanted
    name, number = prefix + wanted, 1
    while name in taken:
        number += 1
        name = f"{prefix}{wanted}_{number}"
    return name
