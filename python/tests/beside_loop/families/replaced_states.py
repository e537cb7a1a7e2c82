"""An object of each class that has a rule and no family of its own, and unusual forms of others."""

import matplotlib
import networkx as nx
import numpy as np
import pandas as pd
import pyarrow as pa
import pydantic
import torch
import xarray as xr
from scipy import spatial


class Trial(pydantic.BaseModel):
    rate: float
    _note: str = "first"


@xr.register_dataset_accessor("place")
class Place:
    def __init__(self, dataset):
        self.zone = None


def build_all(step):
    graph = nx.Graph()
    graph.degree = step
    located = xr.Dataset()
    located.place.zone = step
    values = np.array([0.0, 1.0, 2.0]) + step
    weights = torch.nn.Parameter(torch.tensor(values))
    weights.sum().backward()
    codes = pa.DictionaryArray.from_arrays([0, 1], ["a", "b", *"c" * step])
    sparse = pd.arrays.SparseArray([0, 1, 1], fill_value=0, kind=["integer", "block"][step])
    return {
        "MaskedArray": np.ma.array(values, mask=[False, True, False]),
        "hard mask": np.ma.array([1, 2], mask=[True, False], hard_mask=bool(step)),
        "KDTree": spatial.KDTree(values[:, None]),
        "DataArray": xr.DataArray(values, {"x": [1, 2, 3]}, "x", attrs={"unit": "m"}),
        "Dataset": xr.Dataset({"height": ("x", values)}, {"x": [*"abc"]}),
        "state of an accessor": located,
        "attribute named like a cache": graph,
        "Tensor": torch.tensor(values),
        "Parameter": weights,
        "sparse tensor": torch.tensor(values).to_sparse(),
        "BaseModel": Trial(rate=step),
        "Colormap": matplotlib.colormaps["viridis"].resampled(4 + step),
        "DiGraph": nx.DiGraph([(0, 1), (1, 2 + step)]),
        "Arrow dictionary": pd.arrays.ArrowExtensionArray(codes),
        "SparseArray": sparse,
    }


def evaluate(one):
    if type(one) is nx.Graph:
        return one.degree
    if isinstance(one, xr.Dataset) and not one:
        return one._cache["place"].zone
    if isinstance(one, spatial.KDTree):
        return one.query([0.25])[0]
    if isinstance(one, nx.DiGraph):
        return [list(one.in_degree), list(one.out_degree), list(one.edges)]
    if isinstance(one, matplotlib.colors.Colormap):
        return one(0.4)
    if isinstance(one, pd.arrays.ArrowExtensionArray):
        return one.__arrow_array__().chunk(0).dictionary.to_pylist()
    return [repr(one), *(repr(getattr(one, name, None)) for name in ("hardmask", "kind"))]


objects = build_all(0)
# %% use
for one in objects.values():
    evaluate(one)
# %% change
objects = build_all(1)
