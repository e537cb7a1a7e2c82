from acme import ParallelMap


def number(offset, taskID=-1):
    return offset + taskID


with ParallelMap(number, [10, 20], output_dir="out") as pmap:
    returned = pmap.compute()
