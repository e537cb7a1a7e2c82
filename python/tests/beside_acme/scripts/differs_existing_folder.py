from acme import ParallelMap


def double(value):
    return 2 * value


returned = []
for _ in range(2):
    try:
        with ParallelMap(double, [1, 2], output_dir="out") as pmap:
            returned.append(len(pmap.compute()))
    except OSError:
        returned.append("refused")
