"""The attributes and arguments that fingerprints leave out. All are whole names."""

from __future__ import annotations

#: Using an object fills these attributes of its pickled state, and changes none of its results.
#: An entry also holds for subclasses.
CACHES = {
    "numpy.vectorize": {"_ufunc"},
    "scipy._spbase": {"_has_canonical_format", "_has_sorted_indices", "has_canonical_format"},
    "scipy._QhullUser": {
        "_transform",
        "_vertex_to_simplex",
        "_vertex_neighbor_vertices",
        "_vertices",
    },
    # This generator is unused: samples come from the generator of `_dist`.
    "scipy.matrix_t_frozen": {"_random_state"},
    "scipy.UnivariateDistribution": {"_support_cache", "_method_cache", "_constant_cache"},
    "sklearn.MultiLabelBinarizer": {"_cached_dict"},
    "sklearn._VectorizerMixin": {"_stop_words_id"},
    "pandas.ExtensionDtype": {"_cache"},
    "pandas.PandasObject": {"_cache"},
    "pandas.BaseWindow": {"_cache"},
    "pandas.BaseGrouper": {"_cache"},
    "pandas.Grouping": {"_cache"},
    "xarray.Dataset": {"_cache", "_close"},
    "xarray.DataArray": {"_cache", "_close"},
    "matplotlib.CallbackRegistry": {"_cid_gen"},
    "matplotlib.Colormap": {"_isinit", "_lut"},
    "networkx.Graph": {"adj", "succ", "pred", "nodes", "edges", "degree", "in_edges", "out_edges"},
    "joblib.MemorizedFunc": {"func_id", "_func_code_info", "__annotations__"},
}

#: These do not affect the behaviour of a class, module or object.
INCIDENTAL = {"__doc__", "__firstlineno__", "__static_attributes__", "__file__"}

#: These columns of a search's results differ in every run. They count if the code names them.
TIME_COLUMNS = ("mean_fit_time", "std_fit_time", "mean_score_time", "std_score_time")

#: With these parameters, scikit-learn's own functions only print how far they have come.
PROGRESS_PARAMETERS = ("split_progress", "candidate_progress", "tree_idx", "n_trees", "verbose")
#: These hold times, random ids and the whole search, and serve only to call the callbacks.
CALLBACK_PARAMETERS = ("callback_ctx", "caller")
