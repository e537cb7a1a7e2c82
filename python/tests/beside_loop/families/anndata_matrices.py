"""Annotated matrices, as scanpy uses them."""

import anndata
import numpy as np
import pandas as pd
from scipy import sparse


def build_all(scale):
    def build(convert):
        counts = scale * np.arange(12.0).reshape(4, 3)
        cells = pd.DataFrame({"kind": pd.Categorical([*"abab"])}, index=[*"wxyz"])
        data = anndata.AnnData(convert(counts), obs=cells, uns={"method": {"name": "pca"}})
        data.layers["log"] = np.log1p(counts)
        data.obsm["X_pca"] = counts[:, :2].copy()
        return data

    with_raw = build(np.array)
    with_raw.raw = with_raw.copy()
    return {
        "dense": build(np.array),
        "sparse": build(sparse.csr_matrix),
        "raw": with_raw,
        "view": build(np.array)[1:3],
    }


def evaluate(one):
    chosen = one[one.obs["kind"] == "a"]
    return [float(chosen.X.sum()), float(chosen.layers["log"].sum()), one.obsm["X_pca"].tolist()]


objects = build_all(1)
# %% use
for one in objects.values():
    evaluate(one)
    print(one, one.to_df())
# %% change
objects = build_all(2)
