"""Masked and structured arrays, a polynomial and a vectorized function."""

import numpy as np

days = np.array([(1, 2.0), (2, -99), (3, 5.0), (4, 9.0)], dtype=[("day", "i4"), ("rain", "f8")])
rain = np.ma.masked_less(days["rain"], 0)
trend = np.polynomial.Polynomial.fit([1, 3, 4], rain.compressed(), 1)
grade = np.vectorize(lambda x: int(x > 4), otypes=[int])


def work(scale):
    return rain * scale - trend(days["day"]), grade(rain.filled(0)), days[:1]


inputs = np.linspace(1, 2, 2)
# %% use
print(repr(rain), trend, work(1))
# %% change
rain[0] = np.ma.masked
