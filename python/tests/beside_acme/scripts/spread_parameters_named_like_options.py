from acme import ParallelMap


def simulate(size, seed=0, update=False, verbose="own"):
    return size, seed, update, verbose


with ParallelMap(
    simulate, 5, seed=[1, 2], update=True, verbose=False, write_worker_results=False
) as pmap:
    returned = pmap.compute()
