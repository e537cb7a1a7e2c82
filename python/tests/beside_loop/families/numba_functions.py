"""Numba's compiled functions, in which only the types change."""

import numba
import numpy as np


def build_all(integer):
    def square(n):
        product = n * n
        return product

    return {
        "signature": numba.njit(integer(integer))(square),
        "locals": numba.njit(locals={"product": integer})(square),
        "vectorize": numba.vectorize([integer(integer)])(square),
        "lazy": numba.njit(lambda n: integer(n * n)),
    }


def evaluate(one):
    return int(one(np.int32(100_000)))


objects = build_all(numba.int32)
# %% use
for one in objects.values():
    evaluate(one)
# %% change
objects = build_all(numba.int64)
