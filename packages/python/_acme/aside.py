# Unfolds graphs in a Dask worker by means of materialize.py, in a thread so that the worker's loop
# goes on. One thread does it for all who ask, also for several workers of one process.
import asyncio
import contextlib
import importlib
import pickle
import sys
import threading
import weakref
from concurrent.futures import ThreadPoolExecutor

lock = threading.Lock()
executor = None
busy = 0
tickets = weakref.WeakValueDictionary()


class Ticket(bytearray):
    """The pickled keywords of dask's request `run`, which can have no buffers: they name the question.

    It is made while the request is read, and lives as long. So no frame of a graph is copied.
    """

    def __init__(self, reply, question):
        super().__init__(pickle.dumps({"ticket": id(self)}))
        Hollow = question.pop("Hollow")
        self.answer = lambda tried: reply(guarded(Hollow, tried), **question)
        tickets[id(self)] = self


class ImportNeeded(BaseException):
    """No `Exception`, so that it passes the handlers of whatever is being unpickled."""


class ImportGuard(threading.local):
    """Stops the unpickling of a graph before it runs a module that has not been imported yet.

    Dask unpickles tasks in the main thread, and modules count on it: they set signal handlers.
    """

    tried = None

    def find_spec(self, name, path=None, target=None):
        if self.tried is not None and name not in self.tried:
            raise ImportNeeded(name)


guard = ImportGuard()
sys.meta_path.insert(0, guard)


def guarded(Hollow, tried):
    class Guarded(Hollow):
        def open(self, payload, missing):
            guard.tried = tried
            try:
                return super().open(payload, missing)
            finally:
                guard.tried = None

    return Guarded


async def acme_unfold(ticket):
    global executor, busy
    answer = (ticket if isinstance(ticket, Ticket) else tickets[ticket]).answer
    with lock:
        if executor is None:
            executor = ThreadPoolExecutor(1, thread_name_prefix="acme-graphs")
        busy += 1
        mine = executor
    try:
        tried = set()
        while True:
            try:
                return await asyncio.wrap_future(mine.submit(answer, tried))
            except ImportNeeded as needed:
                (name,) = needed.args
            tried.add(name)
            # It fails again in the thread, where the error becomes the answer.
            with contextlib.suppress(Exception):
                importlib.import_module(name)
    finally:
        with lock:
            busy -= 1
            if busy == 0:
                # In somebody's own process the thread must not outlive the worker.
                mine.shutdown(wait=False)
                executor = None
