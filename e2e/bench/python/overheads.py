"""The client program of the overhead bench: it connects, then does what lines of JSON tell it, and says
how long that took. What it holds between two of them stays held."""

import json
import select
import sys
import time

import dask
import dask.array as da
import numpy as np
from distributed import Client, wait


def inc(x):
    return x + 1


taken = 0


def fresh(count):
    """Numbers that no call had yet: the same call again would be the same task."""
    global taken
    taken += count
    return range(taken - count, taken)


def mapped(client, tasks):
    """A map whose results the client asks for."""
    numbers = fresh(tasks)
    futures = client.map(inc, numbers)
    values = client.gather(futures)
    if values != [number + 1 for number in numbers]:
        raise RuntimeError("wrong results")
    return futures


def array(client, tasks):
    """About so many tasks after dask's own optimisation: blocks, pairs of blocks, partial sums."""
    side = round((tasks / 2.35) ** 0.5)
    x = da.ones((side * 2, side * 2), chunks=(2, 2))
    (future,) = client.compute([(x + x.T).sum()])
    wait(future)
    return future


def latency(client, tasks):
    """One task at a time; the milliseconds of each."""
    took = []
    for i in range(tasks):
        start = time.perf_counter()
        client.submit(inc, i, pure=False).result()
        took.append((time.perf_counter() - start) * 1000)
    return took


def large(client, tasks):
    """One task at a time, each with an array of 40 MB; the milliseconds of each."""
    took = []
    for number in fresh(tasks):
        argument = np.full(5_000_000, float(number))
        start = time.perf_counter()
        total = client.submit(np.sum, argument).result()
        took.append((time.perf_counter() - start) * 1000)
        if total != number * 5_000_000.0:
            raise RuntimeError("wrong result")
    return took


def meanwhile(client, tasks):
    """Tiny tasks with pauses of 20 ms until the next order comes; the milliseconds of each."""
    took = []
    while not select.select([sys.stdin], [], [], 0.02)[0]:
        took += latency(client, tasks)
    return took


timed = (latency, large, meanwhile)
works = {one.__name__: one for one in (mapped, array, *timed)}


def main(workers):
    dask.config.set({"array.chunk-size": "1MiB"})
    with Client(timeout="30s") as client:
        client.wait_for_workers(workers, timeout=60)
        print("ready", flush=True)
        keep = None
        for line in sys.stdin:
            order = json.loads(line)
            if order["work"] == "release":
                keep = None
                # Everything said before this is done when it is answered.
                client.ncores()
                print("done {}", flush=True)
                continue
            start = time.perf_counter()
            work = works[order["work"]]
            made = work(client, order["tasks"])
            keep = made
            told = {"seconds": time.perf_counter() - start}
            if work in timed:
                ordered = sorted(made)
                told |= {"p50": ordered[len(ordered) // 2], "mean": sum(ordered) / len(ordered)}
                told["p99"] = ordered[len(ordered) * 99 // 100]
            del made
            print("done", json.dumps(told), flush=True)


if __name__ == "__main__":
    main(json.loads(sys.argv[1])["workers"])
