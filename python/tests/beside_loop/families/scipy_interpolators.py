"""Every callable class and spline factory of scipy.interpolate, with points to evaluate it at."""

import inspect

import numpy as np
from scipy import interpolate

#: A base class, and one that only reports its own removal.
UNUSABLE = {"BivariateSpline", "interp2d"}


def build_all(height):
    x = np.linspace(0.2, 2.8, 8)
    y = height * np.sin(x)
    grid = np.outer(y, np.cos(x))
    points = np.random.default_rng(0).uniform(0.1, 3, (60, 2))
    u, v = points.T
    z = height * np.sin(u) + v
    knots = np.r_[[0.0] * 4, 1, 1.4, 1.8, 2.2, [3.0] * 4]
    at = np.array([1.1, 1.7])
    line, pair, rows = (at,), (at, at), (np.c_[at, at],)
    special = {
        "BPoly": ((grid[:3, :7], x), line),
        "BSpline": ((knots, y, 3), line),
        "CloughTocher2DInterpolator": ((points, z), rows),
        "CubicHermiteSpline": ((x, y, np.cos(x)), line),
        "LSQBivariateSpline": ((u, v, z, [1.5], [1.5]), pair),
        "LSQSphereBivariateSpline": ((u, v, z, [1.5], [1.5]), pair),
        "LSQUnivariateSpline": ((x, y, [1.5]), line),
        "LinearNDInterpolator": ((points, z), rows),
        "NdBSpline": (((knots, knots), grid, 3), rows),
        "NdPPoly": ((grid.reshape(2, 2, 4, 4), (x[:5], x[:5])), rows),
        "NearestNDInterpolator": ((points, z), rows),
        "PPoly": ((grid[:3, :7], x), line),
        "RBFInterpolator": ((points, z), rows),
        "RectBivariateSpline": ((x, x, grid), pair),
        "RectSphereBivariateSpline": ((x, x, grid), pair),
        "RegularGridInterpolator": (((x, x), grid), rows),
        "SmoothBivariateSpline": ((u, v, z), pair),
        "SmoothSphereBivariateSpline": ((u, v, z, None, 60), pair),
        "make_lsq_spline": ((x, y, knots), line),
        "make_splprep": (([x, y],), line),
    }
    built = {}
    for name in sorted(set(interpolate.__all__) - UNUSABLE):
        make = getattr(interpolate, name)
        if name.startswith("make_") or (inspect.isclass(make) and "__call__" in dir(make)):
            data, where = special.get(name, ((x, y), line))
            seed = {"rng": 0} if "rng" in inspect.signature(make).parameters else {}
            one = make(*data, **seed)
            built[name] = (one[0] if isinstance(one, tuple) else one, where)
    return built


def evaluate(pair):
    interpolator, where = pair
    return interpolator(*where)


objects = build_all(1.0)
assert len(objects) >= 30, len(objects)
# %% use
for pair in objects.values():
    evaluate(pair)
    repr(pair)
# %% change
objects = build_all(1.5)
