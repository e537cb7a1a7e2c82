import os

from acme import ParallelMap, cluster_cleanup, local_cluster_setup


def process(_):
    return os.getppid()


if __name__ == "__main__":
    client = local_cluster_setup(n_workers=1, mem_per_worker="2GB", interactive=False)
    parents = set()
    for inputs in ([1, 2], [3, 4]):
        with ParallelMap(process, inputs, write_worker_results=False) as pmap:
            parents.update(pmap.compute())
    cluster_cleanup(client)
    returned = len(parents)
