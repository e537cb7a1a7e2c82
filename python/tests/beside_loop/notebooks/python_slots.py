"""Classes with slots have no instance dictionary in a call either."""

import copy
from dataclasses import dataclass


class Point:
    __slots__ = ("x", "label")

    def __init__(self, x):
        self.x = x


@dataclass(frozen=True, slots=True)
class Shift:
    by: float


def work(point, shift):
    return Shift(point.x + shift.by), hasattr(point, "label"), hasattr(point, "__dict__")


inputs = [Point(1), Point(2)]
arguments = {"shift": Shift(0.5)}
# %% use
copy.deepcopy([inputs, arguments])
# %% change
inputs[1].label = "tip"
