"""All that makes something not count for a result because of its name alone.

A wrong exemption leaves a stale value, so they follow three rules:

- The name is certain: a whole name, and never a prefix, a part of a word or a whole library.
- The comment above an entry says why it cannot matter.
- ``test_exemptions.py`` has a name that it catches, and a near miss that it must not catch.
"""

from __future__ import annotations

import re
from collections.abc import Mapping

#: The entries of one list, each under a short title. ``one_of`` writes them.
Exemptions = Mapping[str, str]


def one_of(*texts: str) -> str:
    """Joins texts that hold regular expressions, separated by spaces.

    A dot stands for itself, and a final ``.*`` for a name together with all its members.
    """
    patterns = " ".join(texts).replace(".", r"\.").replace(r"\.*", r"(\..*)?")
    return "|".join(patterns.split())


def catches(exemptions: Exemptions, name: str) -> bool:
    """Whether an entry matches the whole name."""
    return re.fullmatch("|".join(exemptions.values()), name) is not None
