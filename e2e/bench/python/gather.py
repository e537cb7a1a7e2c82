# What programs/gather.ts does, with mpi4py. Prints the microseconds of one gather, the best and the
# median batch: of arrays into one buffer (Gather) and of objects (gather), for each size.
import json
import sys
import time

import numpy
from mpi4py import MPI

comm = MPI.COMM_WORLD
given = json.loads(sys.argv[1])
batches, calls = given["batches"], given["calls"]
figures = {}
for size, count in calls.items():
    mine = numpy.full(int(size) // 8, float(comm.rank))
    whole = numpy.empty((comm.size, mine.size)) if comm.rank == 0 else None
    ways = {" into a buffer": lambda: comm.Gather(mine, whole), "": lambda: comm.gather(mine)}
    for name, gather in ways.items():
        times = []
        for _ in range(batches):
            comm.Barrier()
            start = time.perf_counter()
            for _ in range(count):
                parts = gather()
            times.append((time.perf_counter() - start) / count * 1e6)
        if comm.rank == 0:
            assert (whole if parts is None else parts)[1][-1] == 1
            figures[f"{size} bytes{name}, best (µs)"] = min(times)
            figures[f"{size} bytes{name}, median (µs)"] = sorted(times)[batches // 2]
if comm.rank == 0:
    print("done", json.dumps(figures))
