from acme import ParallelMap


def double(value):
    return 2 * value


with ParallelMap(double, [1, 2, 3], dryrun=True, setup_interactive=False, output_dir="out") as pmap:
    returned = pmap.compute()
