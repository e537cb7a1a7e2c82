from acme import ParallelMap


def double(value):
    return 2 * value


pmap = ParallelMap(double, [1, 2], write_worker_results=False)
returned = pmap.compute()
pmap.cleanup()
