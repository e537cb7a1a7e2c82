from acme import ParallelMap


def total(pair, settings):
    return sum(pair) * settings["gain"]


with ParallelMap(total, [[1, 2], (3, 4.5)], [{"gain": 2}, {"gain": 3}], output_dir="out") as pmap:
    returned = pmap.compute()
