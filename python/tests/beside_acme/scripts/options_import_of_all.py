from acme import *  # noqa: F403


def double(value):
    return 2 * value


with ParallelMap(double, list(map(int, "123")), output_dir="out") as pmap:  # noqa: F405
    returned = pmap.compute()
