from acme import ParallelMap


def half(value):
    return value / 2


with ParallelMap(half, [1, 2, 3], result_shape=(None,), output_dir="out") as pmap:
    returned = pmap.compute()
