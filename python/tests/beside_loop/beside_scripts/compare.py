"""Runs a script's loop as a loop or as a map, as the variable WAY says, and prints the values."""

import os

from acme_js import ParallelMap


def run(function, inputs):
    if os.environ["WAY"] == "loop":
        values = [function(one) for one in inputs]
    else:
        pmap = ParallelMap(function, inputs, output_dir="out", n_workers=1, progress=False)
        print("kept:", pmap.plan(write_pickle=True)["kept"])
        pmap.compute(write_pickle=True)
        values = list(pmap.results)
    print("values:", values)
