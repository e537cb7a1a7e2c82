"""Fingerprinting rules that replace the pickled state of well-known libraries' objects.

That state may hold addresses, random ids or a memory layout, which would make an unchanged object
look changed. A stale result is worse than a recomputation, so:

- A rule may omit only what cannot affect a result.
- A rule is enough only for the exact classes that it lists. Any other subclass is hashed by its
  pickle too: the rule for pandas' arrays knows nothing of the coordinate system of GeoPandas' one.
- What ``state`` returns is frozen, since stored runs depend on it. Corrections go into
  ``_FURTHER``, which is empty for objects whose fingerprint was right.

``_walk.py`` calls ``whole_state``, which applies ``_RULES``, and ``further_state``, which applies
``_FURTHER``. Both tables are at the end, after the functions for each library.

``python/tests/beside_loop/test_state.py`` checks the rules against the libraries' pickles.
"""

from __future__ import annotations

import functools
import os
import sys
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import cloudpickle
import numpy

from _acme.pickling import definitions, lost_state
from acme_js._user_code._modules import portable_path

#: An xarray variable up to this size is compared by its values, whether it is loaded or not. A
#: larger one that is still on disk is compared by its file and selection.
LAZY_BYTES = 2**26

State = dict[str, Any]

class Rule(NamedTuple):
    """How to fingerprint the objects of one library class."""

    #: Returns what to hash instead of the pickle, or None if the rule does not fit this object.
    state: Callable[[Any], State | None]
    #: The subclasses whose whole state it covers too.
    subclasses: tuple[str, ...] = ()
    #: Tests any other subclass.
    covers: Callable[[type], bool] = lambda _: False


def ancestry(kind: type) -> tuple[str, ...]:
    """Names a class and its bases as ``package.Class``, so that no library has to be imported."""
    return tuple(f"{lost_state.library_of(one)}.{one.__name__}" for one in kind.__mro__)


def whole_state(value: Any) -> tuple[State | None, bool]:
    """Returns the state that a rule gives, if there is one, and whether it replaces the pickle."""
    kind = type(value)
    names = ancestry(kind)
    name = next((one for one in names if one in _RULES), None)
    if name is None:
        return None, False
    rule = _RULES[name]
    is_covered = names[0] in (name, *rule.subclasses) or rule.covers(kind)
    state = rule.state(value)
    has_reducer = kind in cloudpickle.Pickler.dispatch_table
    return state, state is not None and is_covered and not has_reducer


def further_state(value: Any) -> State:
    """Returns what a call gets of an object beyond its rule or its own pickle."""
    further = lost_state.attributes(value)
    for name in ancestry(type(value)):
        if name in _FURTHER:
            further.update(_FURTHER[name](value))
    return further


def home_of(value: Any) -> tuple[Any, str] | None:
    """The module and name of a library's object that code recognizes by identity."""
    if type(value) is object:
        return _markers(len(sys.modules)).get(id(value))
    # SciPy's distributions are compared by identity, as in `distribution is stats.norm`.
    if "scipy.rv_generic" in ancestry(type(value)) and definitions.home_of(value.random_state):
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


def _numpy_masked(array: Any) -> State:
    """Reads the fill value from a view, since its default is set on first access."""
    mask = numpy.ma.getmaskarray(array)
    return {"data": array.data, "mask": mask, "fill_value": array.view().fill_value}


def _scipy_tree(tree: Any) -> State:
    """Drops fields 5 and 6 of each node: child pointers, which duplicate the child indices."""
    nodes, *others = tree.__getstate__()
    return {"?": (numpy.delete(nodes.view("i8").reshape(tree.size, -1), [5, 6], axis=1), *others)}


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
    values = _pandas_values(index)
    if getattr(values, "_freq", None) is not None:
        # The index has stated its frequency.
        values = values._with_freq(None)
    return {**state, "values": values}


def _pandas_values(values: Any) -> Any:
    if isinstance(values.dtype, numpy.dtype):
        return values.to_numpy()
    return values.array


def _pandas_array(array: Any) -> State:
    """Hashes values, since memory is arbitrary at missing entries and Arrow's may be chunked."""
    if hasattr(array, "_ndarray"):
        return {"dtype": array.dtype, "?": array._ndarray}
    return {"dtype": array.dtype, "?": array.tolist()}


def _pandas_attributes(array: Any) -> State:
    return {k: one for k, one in getattr(array, "__dict__", {}).items() if not k.startswith("_")}


def _pandas_frequency(array: Any) -> State:
    return {} if getattr(array, "_freq", None) is None else {"freq": array._freq}


def _pandas_sparse(array: Any) -> State:
    """Returns the stored positions, unless the values determine them."""
    usual = sys.modules["pandas"].arrays.SparseArray(array.to_dense(), dtype=array.dtype)
    return {} if usual.sp_index.equals(array.sp_index) else {"sp_index": array.sp_index}


def _pandas_dictionary(array: Any) -> State:
    """Returns the categories of an Arrow dictionary, unless they are the values in order."""
    categories = [one.dictionary for one in array.__arrow_array__().chunks if _has_categories(one)]
    listed = [one.to_pylist() for one in categories]
    usual = listed and list(dict.fromkeys(array.dropna().tolist()))
    return {} if all(one == usual for one in listed) else {"dictionary": listed}


def _has_categories(chunk: Any) -> bool:
    return type(chunk).__name__ == "DictionaryArray"


def _numba_types(jitted: Any) -> State:
    """Returns the declared types, and any option that a later version may pickle."""
    usual = {"locals": {}, "can_compile": True, "sigs": [], "impl_kind": "direct"}
    state = jitted._reduce_states()
    names = [name for name in state if name not in ("uuid", "py_func", "targetoptions")]
    return {name: state[name] for name in names if name not in usual or state[name] != usual[name]}


def _rdkit_properties(molecule: Any) -> State:
    rdchem = sys.modules["rdkit.Chem.rdchem"]
    everything = rdchem.PropertyPickleOptions.AllProps
    conformers = list(molecule.GetConformers())
    exact = [one.GetPositions() for one in conformers]
    state: State = {}
    if any((one != one.astype("f4")).any() for one in exact):
        state["positions"] = exact
    if rdchem.GetDefaultPickleProperties() & everything == everything:
        return state
    holders = [molecule, *molecule.GetAtoms(), *molecule.GetBonds(), *conformers]
    properties = [
        (at, name, _rdkit_property(holder, name))
        for at, holder in enumerate(holders)
        for name in holder.GetPropNames(True, True)
        if not name.startswith(_RDKIT_DERIVED)
    ]
    return {**state, "properties": properties} if properties else state


def _rdkit_property(holder: Any, name: str) -> Any:
    """Returns a property as text and with its type, since either form may lose something."""
    return holder.GetProp(name), holder.GetProp(name, autoConvert=True)


def _networkx_attributes(graph: Any) -> State:
    """Returns the user's own attributes that have the name of a cached view."""
    views = ("adj", "succ", "pred", "nodes", "edges", "degree", "in_edges", "out_edges")
    named = {k: one for k, one in vars(graph).items() if k in (*views, "in_degree", "out_degree")}
    return {k: one for k, one in named.items() if lost_state.library_of(type(one)) != "networkx"}


def _mpmath_precision(context: Any) -> State:
    """Returns the precision, unless it is mpmath's default of 53 bits."""
    return {} if context.prec == 53 else {"prec": context.prec}


def _xarray_variable(variable: Any) -> State:
    """Reads a small lazy variable through a selection, which leaves the original unloaded."""
    data = variable._data
    if type(data).__name__ == "MemoryCachedArray" and variable.nbytes <= LAZY_BYTES:
        data = variable[...].values
    names = ("dims", "attrs", "encoding")
    return {**{name: getattr(variable, name) for name in names}, "data": data}


def _xarray_accessors(data: Any) -> State:
    """Returns what was set in accessors, which xarray keeps in ``_cache``, as rioxarray's CRS."""
    state = {}
    for name, accessor in sorted(getattr(data, "_cache", {}).items()):
        unused = getattr(type(accessor)(data), "__dict__", {})
        for key, one in getattr(accessor, "__dict__", {}).items():
            is_simple = type(one) in definitions.PLAIN or (type(one) in (list, dict) and not one)
            is_equal = is_simple and type(unused.get(key)) is type(one) and unused.get(key) == one
            if not is_equal and one is not unused.get(key):
                state[f"{name}.{key}"] = one
    return state


def _xarray_file(manager: Any) -> State:
    """Drops the file manager's lock and cache key, which are random."""
    return {"?": manager.__getstate__()[:4]}


def _pydantic_model(model: Any) -> State:
    state = model.__getstate__()
    return {**state.pop("__dict__", {}), **state}


def _is_pickled_by_state(kind: type) -> bool:
    methods = ("__reduce__", "__reduce_ex__", "__getnewargs__", "__getnewargs_ex__")
    return all(getattr(kind, name, None) is getattr(object, name, None) for name in methods)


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
    opened = _h5py_plain(opened)
    path = h5py_path(opened)
    # Include the versions of linked files, which workers may not track.
    unwatched = set(_linked_files(opened, set()))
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


def _h5py_plain(opened: Any) -> Any:
    """Returns the same object of the file without a subclass, which may override any method."""
    base = next(one for one in type(opened).__mro__ if lost_state.library_of(one) == "h5py")
    return opened if base is type(opened) or not opened else base(opened.id)


def h5py_attributes(opened: Any) -> State:
    """Returns the attributes that a subclass of h5py's classes has added."""
    plain = _h5py_plain(opened)
    return {} if plain is opened else lost_state.added_attributes(opened, type(plain), vars(plain))


def h5py_path(opened: Any) -> str:
    """Returns the path by which a worker can reopen the object's file, or raises ValueError."""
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


_PANDAS_INDEXES = (
    *("pandas.RangeIndex", "pandas.MultiIndex", "pandas.CategoricalIndex", "pandas.IntervalIndex"),
    *("pandas.DatetimeIndex", "pandas.TimedeltaIndex", "pandas.PeriodIndex", "xarray.CFTimeIndex"),
    # Those of pandas 1.
    *("pandas.Int64Index", "pandas.UInt64Index", "pandas.Float64Index"),
)
_PANDAS_ARRAYS = (
    *("pandas.IntegerArray", "pandas.FloatingArray", "pandas.BooleanArray", "pandas.SparseArray"),
    *("pandas.DatetimeArray", "pandas.TimedeltaArray", "pandas.PeriodArray", "pandas.Categorical"),
    *("pandas.IntervalArray", "pandas.NumpyExtensionArray", "pandas.PandasArray"),
    *("pandas.StringArray", "pandas.StringArrayNumpySemantics", "pandas.ArrowExtensionArray"),
    *("pandas.ArrowStringArray", "pandas.ArrowStringArrayNumpySemantics"),
)

_RULES = {
    "numpy.MaskedConstant": Rule(lambda _: {}),
    "numpy.MaskedArray": Rule(_numpy_masked),
    "scipy.cKDTree": Rule(_scipy_tree, ("scipy.KDTree",)),
    "sklearn.BinaryTree64": Rule(
        _sklearn_tree,
        ("sklearn.KDTree", "sklearn.BallTree", "sklearn.KDTree64", "sklearn.BallTree64"),
    ),
    "sklearn.BinaryTree32": Rule(_sklearn_tree, ("sklearn.KDTree32", "sklearn.BallTree32")),
    "pandas.DataFrame": Rule(_pandas_frame),
    "pandas.Series": Rule(_pandas_series),
    "pandas.Index": Rule(_pandas_index, _PANDAS_INDEXES),
    "pandas.ExtensionArray": Rule(_pandas_array, _PANDAS_ARRAYS),
    "xarray.Variable": Rule(_xarray_variable, ("xarray.IndexVariable",)),
    "xarray.CachingFileManager": Rule(_xarray_file),
    "xarray.SerializableLock": Rule(lambda _: {}),
    # It only moves a progress bar, through a memmap that calls do not get: see `_reducers.py`.
    "mne._PBSubsetUpdater": Rule(lambda _: {}),
    # This rule reads a subclass's own `__getstate__`, and only gives names to the entries.
    "pydantic.BaseModel": Rule(_pydantic_model, covers=_is_pickled_by_state),
    "torch.Tensor": Rule(_torch_tensor, ("torch.Parameter",)),
    # These objects have no pickle of their own: see `_reducers.py`.
    "h5py.HLObject": Rule(_h5py_object, covers=lambda _: True),
    "numba.Dispatcher": Rule(
        lambda jitted: {"py_func": jitted.py_func, "?": jitted.targetoptions},
        ("numba.CPUDispatcher", "numba.CUDADispatcher"),
    ),
}

#: State that a rule, a list of caches or a library's own pickle leaves out, also for subclasses.
_FURTHER: dict[str, Callable[[Any], State]] = {
    "pandas.ExtensionArray": _pandas_attributes,
    "pandas.TimelikeOps": _pandas_frequency,
    "pandas.SparseArray": _pandas_sparse,
    "pandas.ArrowExtensionArray": _pandas_dictionary,
    "xarray.Dataset": _xarray_accessors,
    "xarray.DataArray": _xarray_accessors,
    "networkx.Graph": _networkx_attributes,
    "numba.Dispatcher": _numba_types,
    "rdkit.Mol": _rdkit_properties,
    "mpmath.StandardBaseContext": _mpmath_precision,
    "h5py.HLObject": h5py_attributes,
}

#: How the properties begin that RDKit derives from a molecule's structure, and then remembers.
_RDKIT_DERIVED = (
    *("__computedProps", "numArom", "_StereochemDone", "_ringStereo", "_ChiralityPossible"),
    *("_CIPCode", "_CIPRank", "_chiralAtomRank", "_smilesAtomOutput", "_smilesBondOutput"),
    *("_crippen", "_labute", "_tpsa", "_connectivity"),
)
