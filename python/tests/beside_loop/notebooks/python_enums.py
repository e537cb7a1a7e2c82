"""Enums with attributes and aliases, and flags, which cache their combinations."""

import enum


class Band(enum.Enum):
    ALPHA = (8, 12)
    BETA = (13, 30)
    BERGER = ALPHA

    def __init__(self, low, high):
        self.width = high - low


class Step(enum.Flag):
    FILTER = enum.auto()
    DETREND = enum.auto()
    SCALE = enum.auto()


steps = Step.FILTER | Step.SCALE


def work(band):
    return band, band is Band.BERGER, band.width, Step.SCALE in steps


inputs = list(Band)
# %% use
print(Step.FILTER | Step.DETREND, ~Step.SCALE, Band((8, 12)))
# %% change
steps = Step.FILTER
