from acme import ParallelMap, local_cluster_setup


def double(value):
    return 2 * value


if __name__ == "__main__":
    client = local_cluster_setup(1, interactive=False)
    with ParallelMap(double, [1, 2], stop_client=True, output_dir="first") as pmap:
        returned = [pmap.compute()]
    with ParallelMap(double, [3, 4], n_workers=1, output_dir="second") as pmap:
        returned.append(pmap.compute())
