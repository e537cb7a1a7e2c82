from acme import ParallelMap


def area(width, height):
    return width * height


with ParallelMap(area, 3, 4.5, n_inputs=3, output_dir="out") as pmap:
    returned = pmap.compute()
