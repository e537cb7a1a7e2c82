from acme import ParallelMap


def digits(hundreds, tens, ones):
    return 100 * hundreds + 10 * tens + ones


with ParallelMap(digits, [1, 2], 7, tens=[3, 4], output_dir="middle") as pmap:
    returned = [pmap.compute()]
with ParallelMap(digits, 5, [8, 9], hundreds=6, output_dir="first") as pmap:
    returned.append(pmap.compute())
