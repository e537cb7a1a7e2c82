from acme import ParallelMap


def double(value):
    return 2 * value


with ParallelMap(double, [1, 2]) as pmap:
    returned = pmap.compute(), pmap.results_container
