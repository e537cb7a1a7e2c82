# Unfolds graphs in a Dask worker by means of materialize.py, in a thread so that the worker's loop
# goes on. One thread does it for all who ask, also for several workers of one process.
import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

lock = threading.Lock()
executor = None
busy = 0


async def acme_unfold(reply, **question):
    global executor, busy
    with lock:
        if executor is None:
            executor = ThreadPoolExecutor(1, thread_name_prefix="acme-graphs")
        busy += 1
        mine = executor
    try:
        return await asyncio.wrap_future(mine.submit(reply, **question))
    finally:
        with lock:
            busy -= 1
            if busy == 0:
                # In somebody's own process the thread must not outlive the worker.
                mine.shutdown(wait=False)
                executor = None
