"""One small map after another, as an optimiser makes them; no future is released."""

import resource

from serve import check, now, serve


def identity(x):
    return x


def work(client, parameters):
    tasks = parameters["tasks"]
    start = now()
    slowest = 0
    for first in range(0, parameters["maps"] * tasks, tasks):
        began = now()
        numbers = list(range(first, first + tasks))
        check(client.gather(client.map(identity, numbers)) == numbers, "map-loop")
        slowest = max(slowest, now() - began)
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    return {"seconds": now() - start, "slowestSeconds": slowest, "peakKiB": peak}


if __name__ == "__main__":
    serve("map-loop")
