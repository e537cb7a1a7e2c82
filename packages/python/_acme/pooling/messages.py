"""The messages between a live pool and its processes. Each is a tuple in ``marshal``'s format.

To a process, where ``lease`` is the number of the lease that it is meant for:

    CHUNK, lease, is_checked, copy, folder, calls   calls to make, each answered before the next
    RECALL, lease                                   start no further call of the last chunk
    END, lease, retires                             end the lease, and perhaps the process

With ``is_checked``, the worker has compared the files that it knows the process to have read. If
one has changed, the message is empty instead. ``folder`` has the files of large buffers.
``copy`` is None if the process has the copy of the program that the calls need. Otherwise it has
the fields of ``SentCopy``. A call is ``(number, keyword names, values, is_fresh)``. ``values`` is a
list with the function and each argument, or one ``PICKLED`` or ``LAYERED`` of all of them.

To the program:

    OPENED, lease                      the process waits for chunks
    DREW, digests                      the next answer's call has advanced copies of generators
    PLAIN, seconds, value, number      the answers to a call
    RETURNED, seconds, pickle, number
    RAISED, seconds, pickle, number
    RECALLED,                          the calls without an answer have not begun
    CLOSED, has_raised                 the same, except for a call whose exception ends the lease
"""

from __future__ import annotations

from typing import NamedTuple

CHUNK, RECALL, END = range(3)
PLAIN, RETURNED, RAISED, OPENED, DREW, RECALLED, CLOSED = range(7)

#: A value that is no tuple stands for itself. The others begin with one of these:
#:
#:     KNOWN, layer, position       a function or class in the copy of the program
#:     PICKLED, pickle, buffers     bytes, or else the names of files in the pool's folder
#:     LAYERED, pickle, buffers     the same, with the persistent ids of an archive's layers
KNOWN, PICKLED, LAYERED = range(3)

#: The key of a lease's number among the references of its map's call.
LEASE = "(lease)"
#: Texts and bytes up to this length are sent as they are, like numbers.
PLAIN_LENGTH = 2**12

NUMBER_TYPES = frozenset({type(None), bool, int, float, complex})


def is_plain(value: object) -> bool:
    kind = type(value)
    return kind in NUMBER_TYPES or (kind in (str, bytes) and len(value) <= PLAIN_LENGTH)  # type: ignore[arg-type]


class SentCopy(NamedTuple):
    """The program's functions, classes and variables, as entries of an archive."""

    #: Stays the same as long as layers are only added, so that a process keeps its state.
    lineage: int
    entries: dict[str, bytes]
    #: The names by which that code may reach the variables of the user's modules.
    names: list[str]
    #: The sources of those modules by path, and the paths that an import would not find, by name.
    texts: dict[str, str]
    paths: dict[str, str]
