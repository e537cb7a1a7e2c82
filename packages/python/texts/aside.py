# Unfolds graphs in a Dask worker by means of materialize.py, in a thread so that the worker's loop
# goes on. One thread does it for all who ask, also for several workers of one process.
import asyncio
import pickle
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
        self.answer = lambda: reply(**question)
        tickets[id(self)] = self


async def acme_unfold(ticket):
    global executor, busy
    answer = (ticket if isinstance(ticket, Ticket) else tickets[ticket]).answer
    with lock:
        if executor is None:
            executor = ThreadPoolExecutor(1, thread_name_prefix="acme-graphs")
        busy += 1
        mine = executor
    try:
        return await asyncio.wrap_future(mine.submit(answer))
    finally:
        with lock:
            busy -= 1
            if busy == 0:
                # In somebody's own process the thread must not outlive the worker.
                mine.shutdown(wait=False)
                executor = None
