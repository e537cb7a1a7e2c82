"""What programs/backend.ts does, on ABCpy's own backend for MPI."""

import json
import time

import numpy
from abcpy.backends import BackendMPI

backend = BackendMPI()
times = {}


def timed(name, work):
    start = time.perf_counter()
    work()
    times[f"{name} (ms)"] = round(1000 * (time.perf_counter() - start))


def numbers(count):
    return backend.parallelize(list(range(count)))


def broadcast():
    table = backend.broadcast(numpy.ones(50_000_000, dtype=numpy.uint8))

    def read(x):
        time.sleep(0.02)
        return x + int(table.value()[49_999_999])

    backend.collect(backend.map(read, numbers(backend.size() - 1)))


backend.collect(backend.map(lambda x: x, numbers(10)))
timed("10,000 trivial items", lambda: backend.collect(backend.map(lambda x: x + 1, numbers(10_000))))
timed("200 items of 20 ms", lambda: backend.collect(backend.map(lambda x: time.sleep(0.02), numbers(200))))
timed("broadcast of 50 MB", broadcast)
print("done", json.dumps(times), flush=True)
