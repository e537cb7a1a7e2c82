from acme import ParallelMap


def digits(hundreds, tens, ones):
    return 100 * hundreds + 10 * tens + ones


with ParallelMap(digits, [3, 4], tens=2, hundreds=1, write_worker_results=False) as pmap:
    returned = pmap.compute()
