from acme import ParallelMap


def label(site, visit):
    return f"{site}-{visit}-{type(visit).__name__}"


with ParallelMap(label, ("north", "süd", "east"), range(10, 40, 10), output_dir="out") as pmap:
    returned = pmap.compute()
