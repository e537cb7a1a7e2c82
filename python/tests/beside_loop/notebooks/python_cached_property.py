"""A cached property that each call computes for its own recording."""

import statistics
from functools import cached_property


class Recording:
    def __init__(self, samples):
        self.samples = samples

    @cached_property
    def baseline(self):
        return statistics.median(self.samples)


def work(recording):
    return [x - recording.baseline for x in recording.samples]


inputs = [Recording([1, 2, 6]), Recording([4, 4, 9])]
# %% use
work(Recording([0, 1]))
# %% change
# A cached value can be assigned, so it is part of the object's state.
inputs[0].baseline = 0
