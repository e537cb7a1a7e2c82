"""Every dtype of pandas, in a series, an index and a data frame."""

import contextlib

import numpy as np
import pandas as pd


def samples():
    numbers = [0, 1, 2]
    words = ["low", "high", None]
    days = pd.date_range("2024-03-30", periods=3)
    for name in sorted({np.dtype(code).name for code in "?bhilBHILefdFD"}):
        yield name, pd.Series(numbers).astype(name)
    for name in dir(pd):
        if name.endswith("Dtype") and any(map(str.isdigit, name)):
            yield name, pd.Series([0, 1, None], dtype=getattr(pd, name)())
    for name in ("object", "str", "string[python]", "string[pyarrow]", "category"):
        yield name, pd.Series(words, dtype=name)
    for name in ("int64[pyarrow]", "double[pyarrow]", "Sparse[int]", "Sparse[float]"):
        yield name, pd.Series(numbers, dtype=name)
    for unit in ("s", "ms", "us", "ns"):
        yield f"datetime64[{unit}]", pd.Series(days.as_unit(unit))
        yield f"timedelta64[{unit}]", pd.Series((days - days[0]).as_unit(unit))
    yield "boolean", pd.Series([True, False, None], dtype="boolean")
    yield "ordered", pd.Series(words, dtype=pd.CategoricalDtype(["low", "high"], ordered=True))
    yield "zoned", pd.Series(days.tz_localize("Europe/Berlin"))
    yield "period", pd.Series(days.to_period("D"))
    yield "interval", pd.Series(pd.interval_range(0, 3))


def build_all(last):
    built = {}
    for name, sample in samples():
        series = sample.take([0, 1, 2, last]).reset_index(drop=True)
        built[f"series of {name}"] = series
        built[f"frame of {name}"] = pd.DataFrame({"value": series, "trial": range(4)})
        if name != "float16":  # pandas has no such index.
            built[f"index of {name}"] = pd.Index(series, name="key")
    built["RangeIndex"] = pd.RangeIndex(last, 4)
    built["MultiIndex"] = pd.MultiIndex.from_product([["a", "b"], [last, 2]])
    built["index with frequency"] = pd.date_range("2024-01-01", periods=3 + last, freq="B")
    return built


def evaluate(one):
    return {"same": one, "present": one.dropna(), "taken": one.take([2, 0])}


objects = build_all(0)
covered = {type(sample.dtype).__name__ for _, sample in samples()}
assert covered >= {name for name in dir(pd) if name.endswith("Dtype")}
# %% use
for one in objects.values():
    evaluate(one)
    repr(one)
    # Some dtypes cannot be ordered or summarized.
    with contextlib.suppress(TypeError, NotImplementedError):
        if isinstance(one, pd.Index):
            print(one.is_unique, one.get_loc(one[0]), one.is_monotonic_increasing)
        else:
            print(one.loc[1], one.describe())
# %% change
objects = build_all(1)
