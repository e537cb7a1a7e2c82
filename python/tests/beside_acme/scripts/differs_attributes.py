from acme import ParallelMap

with ParallelMap(abs, [1, 2], write_worker_results=False) as pmap:
    try:
        returned = pmap.config.n_calls
    except AttributeError as error:
        returned = str(error)
