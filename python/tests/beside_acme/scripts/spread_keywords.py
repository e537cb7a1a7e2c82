from acme import ParallelMap


def decay(start, rate=0.5, steps=1, unit="s"):
    return start * rate**steps, unit


options = {"rate": [0.25, 0.75], "steps": range(2, 4), "unit": "ms"}
with ParallelMap(decay, 8, **options, write_worker_results=False) as pmap:
    returned = pmap.compute()
