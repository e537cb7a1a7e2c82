import os

from acme import ParallelMap


def low(value):
    return value - 1


def high(value):
    return value + 1


returned = []
for function in (low, high):
    with ParallelMap(function, [1, 2], output_dir=os.path.abspath("deep/er/out")) as pmap:
        returned.append(pmap.compute())
