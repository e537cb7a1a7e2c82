from acme import ParallelMap


def number(taskID):
    return taskID + 1


with ParallelMap(number, [10, 20], write_worker_results=False) as pmap:
    returned = pmap.compute()
