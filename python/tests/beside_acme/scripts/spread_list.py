from acme import ParallelMap


def dose(weight, factor):
    return weight * factor


with ParallelMap(dose, [61.5, 70.0, 82.25], 2, output_dir="out") as pmap:
    returned = pmap.compute(), pmap.results_container
