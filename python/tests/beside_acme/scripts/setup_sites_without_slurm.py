import os

from acme import ParallelMap, bic_cluster_setup, cluster_cleanup, esi_cluster_setup


def double(value):
    return 2 * value


if __name__ == "__main__":
    # Without sinfo both start workers on this machine, whether or not it has a SLURM.
    path, os.environ["PATH"] = os.environ["PATH"], os.getcwd()
    try:
        returned = []
        for name, setup in [("esi", esi_cluster_setup), ("bic", bic_cluster_setup)]:
            setup(partition="8GBXS", n_workers=1, mem_per_worker="auto", interactive=False)
            with ParallelMap(double, [1, 2], output_dir=name) as pmap:
                returned.append(pmap.compute())
            cluster_cleanup()
    finally:
        os.environ["PATH"] = path
