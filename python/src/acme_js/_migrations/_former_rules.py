"""The fingerprints of 0.5.0 and 0.4.0, which differ from today's in one rule each."""

from __future__ import annotations

from typing import Any

from acme_js._fingerprints._fingerprint import Fingerprints


class Fingerprints05(Fingerprints):
    """An OmegaConf config counted by its pickle."""

    def resolved_config(self, value: Any) -> None:
        return None


class Fingerprints04(Fingerprints05):
    """The caches that ``_caches.py`` lists counted as state."""

    def without_caches(self, value: Any, reduced: Any) -> Any:
        return reduced
