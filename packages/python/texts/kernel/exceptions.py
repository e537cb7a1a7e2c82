"""Sends a call's exception to the kernel (the user's Python process), where a ``Parallel`` or a
future must raise it. Code that may raise runs inside ``with sending():``.
"""

from __future__ import annotations

import binascii
import contextlib
import traceback
from collections.abc import Iterator

from _acme.importing.places import OWN_FOLDER
from _acme.pickling import pickler

#: A larger exception is reported by its name and message alone.
EXCEPTION_BYTES = 2**20
#: Of a longer traceback, the end is sent.
TRACEBACK_CHARS = 50_000


@contextlib.contextmanager
def sending() -> Iterator[None]:
    """Attaches a pickle to any exception that leaves the block, for ``serve.py`` to send."""
    try:
        yield
    except BaseException as error:
        attach_pickle(error)
        raise


def attach_pickle(error: BaseException) -> None:
    """Stores the pickled exception and its traceback text in the attribute ``__acme_pickle__``."""
    if "__acme_pickle__" in vars(error):
        return
    text = ""
    # A long chain of causes can exceed the recursion limit.
    with contextlib.suppress(Exception):
        frames = error.__traceback__
        while frames and frames.tb_frame.f_code.co_filename.startswith(OWN_FOLDER + "/"):
            frames = frames.tb_next
        text = "".join(traceback.format_exception(type(error), error, frames))
    with contextlib.suppress(Exception), _without_origin(error):
        data = pickler.dumps((error, text[-TRACEBACK_CHARS:]))
        if len(data) <= EXCEPTION_BYTES:
            vars(error)["__acme_pickle__"] = binascii.b2a_base64(data).decode()


@contextlib.contextmanager
def _without_origin(error: BaseException) -> Iterator[None]:
    """Detaches the exception's traceback and causes while it is pickled.

    Once Dask is imported, they would be pickled too. They may be too deep or hold a lock, and the
    text of the traceback has them anyway.
    """
    names = ("__traceback__", "__context__", "__cause__", "__suppress_context__")
    saved = {name: getattr(error, name) for name in names}
    for name in names[:-1]:
        # Unlike setattr, this also works for a frozen dataclass.
        BaseException.__setattr__(error, name, None)
    try:
        yield
    finally:
        for name, value in saved.items():
            BaseException.__setattr__(error, name, value)
