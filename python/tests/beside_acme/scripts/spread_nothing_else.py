from acme import ParallelMap


def same(index, text, settings, tags, nothing, raw):
    return index, text, settings, sorted(tags), nothing, raw


arguments = [0, 1], "ab", {"x": 1, "y": 2}, {3, 4}, None, b"cd"
with ParallelMap(same, *arguments, write_worker_results=False) as pmap:
    returned = pmap.compute()
