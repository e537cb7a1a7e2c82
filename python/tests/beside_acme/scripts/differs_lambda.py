from acme import ParallelMap

with ParallelMap(lambda value: value, [1, 2], output_dir="out") as pmap:
    pmap.compute()
returned = pmap.results_container
