"""Lets calls share locks, queues and memory with the program, or refuses them by name.

A pool owns a ``Sharing``, which is active while its calls are fingerprinted and pickled. Without an
active one, as in ``ParallelMap``, the rules for stored calls apply.

- ``_reducers.py`` recognizes these objects, and pickles them as references.
- ``_memory.py`` finds the file behind an address in shared memory.
- ``_server.py`` answers the workers, whose side is the package ``_acme.sharing``.
"""

from acme_js._sharing._reducers import (
    RefusedError,
    fingerprinted,
    is_inherited,
    is_shared,
    may_be_shared,
    reduce,
)
from acme_js._sharing._scope import Sharing, current

__all__ = [
    "RefusedError",
    "Sharing",
    "current",
    "fingerprinted",
    "is_inherited",
    "is_shared",
    "may_be_shared",
    "reduce",
]
