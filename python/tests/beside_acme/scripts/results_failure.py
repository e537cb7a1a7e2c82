from acme import ParallelMap


def invert(value):
    return 1 / value


try:
    with ParallelMap(invert, [2, 0, 4], output_dir="out") as pmap:
        returned = pmap.compute()
except RuntimeError:
    returned = "failed"
