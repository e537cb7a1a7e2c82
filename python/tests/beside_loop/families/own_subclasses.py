"""Subclasses that add a gain to each class whose pickled state a rule replaces."""

import numpy as np
import pandas as pd
import pydantic
import torch
import xarray as xr
from scipy import spatial
from sklearn import neighbors


def with_gain(one, gain):
    object.__setattr__(one, "gain", gain)
    return one


def pickling(base, *args):
    """A subclass whose pickle holds only the gain."""

    class Own(base):
        def __reduce_ex__(self, protocol):
            return build, (self.gain,)

    def build(gain):
        return with_gain(Own(*args), gain)

    return build


class Array(np.ndarray):
    """As in NumPy's guide to subclasses. Its pickle loses the gain."""

    def __array_finalize__(self, parent):
        self.gain = getattr(parent, "gain", 0)


class Masked(np.ma.MaskedArray):
    gain = 0


class Frame(pd.DataFrame):
    gain = 0


class DeclaredFrame(pd.DataFrame):
    _metadata = ["gain"]


class Integers(pd.arrays.IntegerArray):
    pass


class Variable(xr.Variable):
    __slots__ = ("gain",)


class Tensor(torch.Tensor):
    __slots__ = ("gain",)


class Tags(set):
    def __init__(self, items, gain):
        super().__init__(items)
        self.gain = gain

    def __reduce__(self):
        return Tags, (sorted(self), self.gain)


def build_all(gain):
    points = np.array([[0.0, 1.0], [2.0, 3.0]])
    plain = {
        "ndarray": np.arange(2.0).view(Array),
        "MaskedArray": Masked([1.0, 2.0], mask=[False, True]),
        "DataFrame": Frame({"a": [1, 2]}),
        "DataFrame with _metadata": DeclaredFrame({"a": [1, 2]}),
        "ExtensionArray": Integers(np.array([1, 2]), np.array([False, True])),
        "Variable": Variable("x", [1, 2]),
        "Tensor": torch.ones(2).as_subclass(Tensor),
    }
    return {
        **{name: with_gain(one, gain) for name, one in plain.items()},
        "MaskedArray that pickles": pickling(np.ma.MaskedArray, [1.0])(gain),
        "Series that pickles": pickling(pd.Series, [1.0])(gain),
        "KDTree that pickles": pickling(spatial.KDTree, points)(gain),
        "BallTree that pickles": pickling(neighbors.BallTree, points)(gain),
        "BaseModel that pickles": pickling(pydantic.BaseModel)(gain),
        "set that pickles": Tags("ab", gain),
    }


def evaluate(one):
    return one.gain


objects = build_all(1)
# %% use
for one in objects.values():
    evaluate(one)
    repr(one)
# %% change
objects = build_all(1000)
