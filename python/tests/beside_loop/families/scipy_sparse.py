"""Every sparse format of SciPy, as a matrix and as an array."""

import re

import numpy as np
from scipy import sparse


def build_all(corner):
    dense = np.array([[corner, 0, 2, 0], [0, 3, 0, 0], [4, 0, 5, 0], [0, 0, 6, 7]])
    return {
        name: kind(dense)
        for name, kind in sorted(vars(sparse).items())
        if isinstance(kind, type) and re.fullmatch(r"\w{3}_(matrix|array)", name)
    }


def evaluate(one):
    return {"same": one, "product": one @ np.arange(1, 5), "square": one * one, "sum": one.sum()}


objects = build_all(1.0)
assert len(objects) >= 14, len(objects)
# %% use
for one in objects.values():
    evaluate(one)
    print(one, one.count_nonzero(), one.T, one.tocsr().max())
    print(getattr(one, "has_sorted_indices", None), getattr(one, "has_canonical_format", None))
# %% change
objects = build_all(1.5)
