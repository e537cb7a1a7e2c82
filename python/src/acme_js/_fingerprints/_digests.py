"""The hash function of fingerprints."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable
from typing import Any

#: Hexadecimal digits of a fingerprint.
DIGITS = 32


def joined(pieces: Iterable[str]) -> str:
    """Returns one fingerprint for a sequence of texts."""
    return digest_of("\n".join(pieces).encode(errors="surrogatepass"))


def digest_of(data: Any) -> str:
    return hashlib.sha256(data).hexdigest()[:DIGITS]
