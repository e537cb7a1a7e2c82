"""Fingerprinting rules for objects of well-known libraries whose pickled state is unstable.

That state may hold caches, counters, addresses and random ids, which would make an unchanged object
look changed. A rule may omit only what cannot affect a result, since a stale result is worse than a
recomputation. Classes are named as ``package.Class``, so that the libraries need not be imported.
"""

from __future__ import annotations

import functools
import operator
import os
import sys
from collections.abc import Callable, Iterator
from typing import Any

import numpy

from acme_js._modules import portable_path
from acme_js._programs import definitions, pickler, program

#: An xarray variable up to this size is compared by its values, whether it is loaded or not. A
#: larger one that is still on disk is compared by its file and selection.
LAZY_BYTES = 2**26

State = dict[str, Any]

#: The attributes to leave out of a pickled state, also for subclasses.
_CACHES = {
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


def without_caches(value: Any, state: State) -> State:
    caches = {name for one in _ancestry(value) for name in _CACHES.get(one, ())}
    kept = {name: one for name, one in state.items() if name not in caches}
    for name in _ancestry(value):
        if name in _CORRECTIONS:
            kept.update(_CORRECTIONS[name](value))
    return kept


def whole_state(value: Any) -> State | None:
    """Returns the state to hash instead of an object's pickle, or None if it has no rule."""
    rule = next((_RULES[one] for one in _ancestry(value) if one in _RULES), None)
    return rule(value) if rule else None


def home_of(value: Any) -> tuple[Any, str] | None:
    """The module and name of a library's object that code recognizes by identity."""
    if type(value) is object:
        return _markers(len(sys.modules)).get(id(value))
    # SciPy's distributions are compared by identity, as in `distribution is stats.norm`.
    if "scipy.rv_generic" in _ancestry(value) and definitions.home_of(value.random_state):
        stats, name = sys.modules["scipy.stats"], value.name
        return (stats, name) if vars(stats).get(name) is value else None
    return None


@functools.lru_cache(1)
def _markers(_module_count: int) -> dict[int, tuple[Any, str]]:
    """Finds the module and name of each library's ``object()`` sentinels, by id.

    The first match wins, because the defining module precedes its importers in ``sys.modules``.
    """
    found: dict[int, tuple[Any, str]] = {}
    for module in sys.modules.copy().values():
        if type(module) is type(sys) and definitions.is_installed(vars(module)):
            for name, one in vars(module).copy().items():
                if type(one) is object and definitions.is_imported(module):
                    found.setdefault(id(one), (module, name))
    return found


def class_members(members: State) -> State:
    """The members of a definition, without those that a library has derived from the others."""
    if "__pydantic_complete__" in members:
        # The schema holds the address of the class.
        derived = ("core_schema", "validator", "serializer", "setattr_handlers", "parent_namespace")
        dropped = {"__signature__", *(f"__pydantic_{one}__" for one in derived)}
        return {name: one for name, one in members.items() if name not in dropped}
    hash_code = getattr(members.get("__hash__"), "__code__", None)
    if hash_code and hash_code.co_filename.startswith("<attrs generated"):
        # The generated method embeds a string hash, which differs between processes.
        return {**members, "__hash__": hash_code.co_names}
    return members


def _ancestry(value: Any) -> list[str]:
    return [
        f"{str(one.__module__).partition('.')[0]}.{one.__name__}" for one in type(value).__mro__
    ]


def _numpy_masked(array: Any) -> State:
    """Reads the fill value from a view, since its default is set on first access."""
    mask = numpy.ma.getmaskarray(array)
    return {"data": array.data, "mask": mask, "fill_value": array.view().fill_value}


def _scipy_tree(tree: Any) -> State:
    """Drops fields 5 and 6 of each node: child pointers, which duplicate the child indices."""
    nodes, *others = tree.__getstate__()
    return {"?": (numpy.delete(nodes.view("i8").reshape(tree.size, -1), [5, 6], axis=1), *others)}


def _scipy_spline(spline: Any) -> State:
    """Drops the uninitialized ends of FITPACK's arrays."""
    knots, coefficients, degree = spline._eval_args
    used = (knots, coefficients[: len(knots) - degree - 1], degree)
    return {"_data": (*spline._data[:8], spline._data[10]), "_eval_args": used}


def _matplotlib_colors(colormap: Any) -> State:
    """Builds the lookup table, which is created on first use and may have been edited."""
    copy = colormap.copy()
    copy(0.0)
    return {"_lut": copy._lut}


def _sklearn_tree(tree: Any) -> State:
    """Drops the query counters of a nearest-neighbour tree."""
    state = tree.__getstate__()
    return {"?": (*state[:7], *state[11:])}


def _pandas_frame(frame: Any) -> State:
    """Hashes column by column, since the memory layout depends on how a frame was built."""
    columns = [_pandas_values(column) for _, column in frame.items()]
    named = {f"[{name!r}]": one for name, one in zip(frame.columns, columns, strict=True)}
    has_names = len(named) == len(columns) and all(type(one) is str for one in frame.columns)
    values = named if has_names else {"values": columns}
    return {"columns": frame.columns, **_pandas_labels(frame), **values}


def _pandas_series(series: Any) -> State:
    return {"name": series.name, **_pandas_labels(series), "values": _pandas_values(series)}


def _pandas_labels(data: Any) -> State:
    own = {name: getattr(data, name, None) for name in data._metadata if name != "_name"}
    flags = data.flags.allows_duplicate_labels
    return {"index": data.index, "attrs": data.attrs, "flags": flags, **own}


def _pandas_index(index: Any) -> State:
    state = {"names": tuple(index.names), "freq": getattr(index, "freq", None)}
    if hasattr(index, "levels"):
        return {**state, "levels": tuple(index.levels), "codes": tuple(index.codes)}
    return {**state, "values": _pandas_values(index)}


def _pandas_values(values: Any) -> Any:
    if isinstance(values.dtype, numpy.dtype):
        return values.to_numpy()
    return values.array


def _pandas_array(array: Any) -> State:
    """Hashes values, since memory is arbitrary at missing entries and Arrow's may be chunked."""
    if hasattr(array, "_ndarray"):
        return {"dtype": array.dtype, "?": array._ndarray}
    return {"dtype": array.dtype, "?": array.tolist()}


def _xarray_variable(variable: Any) -> State:
    """Reads a small lazy variable through a selection, which leaves the original unloaded."""
    data = variable._data
    if type(data).__name__ == "MemoryCachedArray" and variable.nbytes <= LAZY_BYTES:
        data = variable[...].values
    names = ("dims", "attrs", "encoding")
    return {**{name: getattr(variable, name) for name in names}, "data": data}


def _xarray_file(manager: Any) -> State:
    """Drops the file manager's lock and cache key, which are random."""
    return {"?": manager.__getstate__()[:4]}


def _pydantic_model(model: Any) -> State:
    state = model.__getstate__()
    return {**state.pop("__dict__", {}), **state}


def _torch_tensor(tensor: Any) -> State | None:
    """Hashes a tensor's content, since its pickle contains a memory address."""
    torch = sys.modules["torch"]
    plain = tensor.detach().cpu()
    if tensor.is_quantized or tensor.is_nested:
        return None
    if tensor.layout == torch.strided:
        flat = plain.resolve_conj().resolve_neg().contiguous().as_strided([plain.numel()], [1])
        data = (tensor.stride(), flat.view(torch.uint8).numpy())
    else:
        sparse = plain.to_sparse_coo()
        data = (sparse._indices(), sparse._values())
    kind = f"{tensor.dtype} {tensor.layout} {tensor.device} {tensor.shape} {tensor.requires_grad}"
    return {"?": (kind, data), "grad": tensor.grad if tensor.is_leaf else None, **vars(tensor)}


def _h5py_object(opened: Any) -> State:
    """Identifies an object by file and name. Each call reopens the file, which tracks changes."""
    path = h5py_path(opened)
    # Include versions of the files that workers do not track: linked, temporary and cached files.
    unwatched = set(_linked_files(opened, set()))
    if not program("places").Places([os.getcwd()]).is_users_data(os.path.abspath(path)):
        unwatched.add(path)
    versions = {
        portable_path(one): (os.path.getsize(one), os.path.getmtime(one))
        for one in sorted(unwatched)
        if os.path.exists(one)
    }
    return {"file": path, "name": opened.name, "files": versions}


def _linked_files(opened: Any, seen: set[Any]) -> Iterator[str]:
    """Yields the possible paths of the files behind virtual datasets and external links."""
    h5py = sys.modules["h5py"]
    if opened.id in seen:
        return
    if isinstance(opened, h5py.Dataset):
        names = [one.file_name for one in opened.virtual_sources()] if opened.is_virtual else []
        for name in {*names, *(one[0] for one in opened.external or ())} - {"."}:
            yield from (name, os.path.join(os.path.dirname(opened.file.filename), name))
    elif isinstance(opened, h5py.Group):
        seen.add(opened.id)
        for member in filter(None, opened.values()):
            if member.id.fileno != opened.id.fileno:
                yield member.file.filename
            yield from _linked_files(member, seen)


def h5py_path(opened: Any) -> str:
    if not opened:
        raise ValueError("its HDF5 file is closed")
    file = opened.file
    if file.mode != "r":
        raise ValueError(f"{file.filename} is open for writing; mode 'r' would work")
    is_there = os.path.isfile(file.filename)
    if is_there and file.driver == "sec2":
        is_there = os.path.samestat(os.fstat(file.id.get_vfd_handle()), os.stat(file.filename))
    if not is_there:
        raise ValueError(f"{file.filename} is not, or no longer, the path of its HDF5 file")
    return portable_path(file.filename)


_RULES: dict[str, Callable[[Any], State | None]] = {
    "numpy.MaskedConstant": lambda _: {},
    "numpy.MaskedArray": _numpy_masked,
    "scipy.cKDTree": _scipy_tree,
    "sklearn.BinaryTree64": _sklearn_tree,
    "sklearn.BinaryTree32": _sklearn_tree,
    "pandas.DataFrame": _pandas_frame,
    "pandas.Series": _pandas_series,
    "pandas.Index": _pandas_index,
    "pandas.ExtensionArray": _pandas_array,
    "xarray.Variable": _xarray_variable,
    "xarray.CachingFileManager": _xarray_file,
    "xarray.SerializableLock": lambda _: {},
    "pydantic.BaseModel": _pydantic_model,
    "torch.Tensor": _torch_tensor,
    "h5py.HLObject": _h5py_object,
    "numba.Dispatcher": lambda jitted: {"py_func": jitted.py_func, "?": jitted.targetoptions},
}

#: Replacements for unstable attributes of a pickled state, such as those filled in on first use.
_CORRECTIONS: dict[str, Callable[[Any], State]] = {
    "scipy.UnivariateSpline": _scipy_spline,
    "matplotlib.Colormap": _matplotlib_colors,
    "xarray.Dataset": lambda data: {"_attrs": data.attrs, "_encoding": data.encoding},
    # `cls_ref` contains the address of the class.
    "pydantic.Decorator": lambda _: {"cls_ref": None},
}


def reduce(value: Any) -> Any:
    """Pickles an object whose own pickle is missing or incomplete; None for other values."""
    ancestry = _ancestry(value)
    if "h5py.HLObject" in ancestry:
        opening = sys.modules["h5py"].File, (h5py_path(value), "r")
        if "h5py.File" in ancestry:
            return opening
        return operator.getitem, (pickler.Call(opening[0], *opening[1]), value.name)
    if home := home_of(value):
        return getattr, home
    if "scipy.poisson_binom_gen" in ancestry:
        # SciPy replaces these methods on the instance, and its pickle loses them.
        methods = {k: one for k, one in vars(value).items() if k.startswith("_parse_args")}
        steps = [pickler.Call(type(value).__setstate__, value, value.__getstate__())]
        steps += [pickler.Call(setattr, value, *one) for one in methods.items()]
        return pickler.with_steps(object.__new__, (type(value),), steps)
    if "numpy.vectorize" in ancestry:
        return object.__new__, (type(value),), {**vars(value), "_ufunc": {}}
    if "torch.Tensor" in ancestry and value.is_leaf and value.grad is not None:
        gradient = pickler.Call(setattr, value, "grad", value.grad)
        return pickler.with_steps(*value.__reduce_ex__(5), [gradient])
    return None
