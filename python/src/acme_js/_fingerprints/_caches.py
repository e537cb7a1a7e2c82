"""Lists the caches in the pickles of well-known libraries' objects, which fingerprints ignore.

Using an object fills its caches, and that must not outdate a run. An entry belongs here only if the
library derives it from the rest of the state. If users can also set it, it is ignored only while it
has the derived value. Calls still get the objects with their caches.

There are two entry points, each with its own tables:

- ``without_caches`` filters an object's attributes, by ``_CACHES`` and ``_CORRECTIONS``.
- ``emptied`` rewrites what ``__reduce__`` returns, by ``_EMPTIED`` at the end of the file. New
  entries belong there, since a migration turns it off to recognize the runs stored without them.
"""

from __future__ import annotations

import contextlib
import copy
import functools
import inspect
import sys
from collections.abc import Callable
from typing import Any

import numpy

from _acme.exemptions.objects import CACHES
from acme_js._fingerprints._libraries import State, ancestry
from acme_js._pickling._reducers import is_as_loaded, mpmath_home

#: What ``__reduce__`` returns.
Reduced = tuple[Any, ...]


def without_caches(value: Any, state: State) -> State:
    caches = {name for one in ancestry(type(value)) for name in CACHES.get(one, ())}
    kept = {name: one for name, one in state.items() if name not in caches}
    for name in ancestry(type(value)):
        if name in _CORRECTIONS:
            kept.update(_CORRECTIONS[name](value))
    return kept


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


#: Replacements for unstable attributes of a pickled state, such as those filled in on first use.
_CORRECTIONS: dict[str, Callable[[Any], State]] = {
    "scipy.UnivariateSpline": _scipy_spline,
    "matplotlib.Colormap": _matplotlib_colors,
    "xarray.Dataset": lambda data: {"_attrs": data.attrs, "_encoding": data.encoding},
    # `cls_ref` contains the address of the class.
    "pydantic.Decorator": lambda _: {"cls_ref": None},
}


def emptied(value: Any, reduced: Reduced) -> Reduced:
    """Returns the reduce tuple of an object as if its caches were empty."""
    for name in ancestry(type(value)):
        if name in _EMPTIED:
            # If another version of the library has another layout, its caches count as state.
            with contextlib.suppress(Exception):
                reduced = _EMPTIED[name](value, reduced)
    return reduced


def _in_state(empty: Callable[[Any, Any], Any]) -> Callable[[Any, Reduced], Reduced]:
    """Makes an entry for ``_EMPTIED`` from a function that rewrites only the pickled state."""
    return lambda value, reduced: (*reduced[:2], empty(value, reduced[2]), *reduced[3:])


def _without(state: State, *names: str) -> State:
    return {name: one for name, one in state.items() if name not in names}


def _dropping(*names: str) -> Callable[[Any, Reduced], Reduced]:
    return _in_state(lambda _, state: _without(state, *names))


def _is_from(library: str, function: Any) -> bool:
    return str(getattr(function, "__module__", "")).partition(".")[0] == library


def _numpy_fill_value(array: Any, state: Any) -> Any:
    """States the default of a masked array's subclass, which is set on first access."""
    is_numpys = type(state) is tuple and len(state) == 7 and state[6] is array._fill_value
    return (*state[:6], array.view().fill_value) if is_numpys else state


def _pint_registry(_: Any, state: State) -> State:
    """Also drops the units with a prefix, which are added when they are first used."""
    defined = set().union(*state["_units_casei"].values())
    units = {name: state["_units"][name] for name in sorted(defined)}
    caches = ("_cache", "_caches", "_base_units_cache", "_context_units", "_units_casei")
    return {**_without(state, *caches), "_units": units}


def _astropy_derived(value: Any, state: State) -> State:
    """Drops the cached properties of units and cosmologies, which are immutable."""
    members: State = {name: getattr(type(value), name, None) for name in state}
    cached = [k for k, one in members.items() if isinstance(one, functools.cached_property)]
    derived = [name for name in cached if _is_from("astropy", members[name].func)]
    return _without(state, "_decomposed_cache", *derived)


def _astropy_info(_: Any, state: State) -> State:
    """Drops ``info``, which reading it creates, unless a name or format has been set in it."""
    info = state.get("info")
    is_empty = info is None or info._attrs == type(info)(bound=True)._attrs
    return _without(state, "info") if is_empty else state


def _astropy_frame(_: Any, state: State) -> State:
    """Keeps the entries that users have added to ``cache``, as astropy invites them to."""
    own = _without(state.get("cache", {}), "representation", "kdtree", "kdtree_sky", "kdtree_3d")
    return {**_without(state, "cache", "representation_info"), **({"cache": own} if own else {})}


def _statsmodels_results(results: Any, state: State) -> State:
    # After `remove_data()`, the caches may be all that is left of a statistic.
    if results.model.endog is None:
        return state
    summary = ("_summary_cache", "_summary_statistics_cache", "_nobs_int", "diagn")
    return _statsmodels_cache(results, _without(state, *summary))


def _statsmodels_data(data: Any, state: State) -> State:
    if data.orig_endog is None:
        return state
    # Each prediction of a time series sets these anew.
    last_prediction = ("predict_start", "predict_end", "predict_dates")
    return _statsmodels_cache(data, _without(state, *last_prediction))


def _statsmodels_cache(value: Any, state: State) -> State:
    cache = state.get("_cache", {})
    kept = {k: one for k, one in cache.items() if not _is_derived_statistic(value, k, one)}
    return {**state, "_cache": kept}


def _is_derived_statistic(value: Any, name: str, cached: Any) -> bool:
    member: Any = inspect.getattr_static(type(value), name, None)
    if not _is_from("statsmodels", getattr(member, "fget", None)):
        return False
    if name == "llnull":
        # `set_null_options()` can give this value.
        return "_attach_nullmodel" not in vars(value)
    if type(member).__name__ != "CachedWritableAttribute":
        return True
    unused = object.__new__(type(value))
    vars(unused).update(vars(value), _cache={})
    return numpy.array_equal(member.fget(unused), cached)


def _qutip_flags(operator: Any, state: State) -> State:
    derived = ["_ishp", "_iscp", "_istp", "_iscptp"]
    unused = copy.copy(operator)
    unused._isherm = unused._isunitary = None
    # Users can set these two, which select other algorithms.
    for name in ("_isherm", "_isunitary"):
        if state[name] is not None and state[name] == getattr(unused, name[1:]):
            derived.append(name)
    return {name: None if name in derived else one for name, one in state.items()}


def _qutip_diagonals(_: Any, reduced: Reduced) -> Reduced:
    """Clears the ends of the diagonals, which lie outside the matrix and are uninitialized."""
    matrix = copy.deepcopy(reduced[1][0])
    rows = numpy.arange(matrix.data.shape[1]) - matrix.offsets[:, None]
    matrix.data[(rows < 0) | (rows >= matrix.shape[0])] = 0
    return reduced[0], (matrix, *reduced[1][1:]), *reduced[2:]


def _jax_options(options: Any, reduced: Reduced) -> Reduced:
    """Drops the function's file and line, since a cell has another file name in each kernel."""
    return reduced[0], (type(options), *options._replace(fun_sourceinfo="")), *reduced[2:]


def _numba_states(pickled: Any, _: Reduced) -> Reduced:
    """Numba nests a pickle in the pickle, with file names and a random id."""
    return type(pickled), (pickled.ctor, _without(pickled.states, "uuid"))


def _numba_type(_: Any, reduced: Reduced) -> Reduced:
    """Drops the number that a type gets in the order of creation."""
    make, args, state = reduced[1]
    return reduced[0], (make, args, _without(state, "_code"))


def _torch_storage(storage: Any, _: Reduced) -> Reduced:
    """Hashes the bytes alone, since the pickle contains their address."""
    torch = sys.modules["torch"]
    untyped = getattr(storage, "_untyped_storage", storage)
    data = torch.empty(0, dtype=torch.uint8).set_(untyped.cpu()).numpy()
    return type(storage), (getattr(storage, "dtype", None), str(untyped.device), data)


def _lmfit_symbols(parameters: Any, state: State) -> State:
    """Sorts the symbols, which come in the order of a set, and drops the values of constraints."""
    derived = [name for name, one in parameters.items() if one.expr]
    symbols = _without(state["unique_symbols"], *derived)
    return {**state, "unique_symbols": dict(sorted(symbols.items()))}


def _mpmath_global(value: Any, reduced: Reduced) -> Reduced:
    home = mpmath_home(value)
    return (getattr, home) if home else reduced


#: The attributes in which RDKit's descriptors remember their values.
_RDKIT_DESCRIPTORS = (
    *("_chargeDescriptors", "__BCUT2D", "_eStateVSA", "_vsaEState", "_eStateIndices", "_peoeVSA"),
    *("_labuteContribs", "_smrVSA", "_slogpVSA", "_crippenContribs", "_balabanMat", "_adjMat"),
)

#: Each function applies to subclasses too.
_EMPTIED: dict[str, Callable[[Any, Reduced], Reduced]] = {
    "numpy.MaskedArray": _in_state(_numpy_fill_value),
    "astropy.UnitBase": _in_state(_astropy_derived),
    "astropy.Cosmology": _in_state(_astropy_derived),
    "astropy.Quantity": _in_state(lambda one, state: (state[0], _astropy_info(one, state[1]))),
    "astropy.TimeBase": _in_state(_astropy_info),
    "astropy.SkyCoord": _in_state(_astropy_info),
    "astropy.BaseCoordinateFrame": _in_state(
        lambda one, state: _astropy_frame(one, _astropy_info(one, state))
    ),
    "statsmodels.Results": _in_state(_statsmodels_results),
    "statsmodels.ModelData": _in_state(_statsmodels_data),
    # Some of its attributes are set in the order of a set.
    "statsmodels.MLEResults": _in_state(lambda _, state: dict(sorted(state.items()))),
    # Uninitialized scratch space.
    "statsmodels.GLM": _dropping("_tmp_like_exog"),
    # The scores that it has collected, and the random address at which it receives them.
    "sklearn.ScoringMonitor": _dropping("_log", "_estimator_scorers", "_listener_handle"),
    "qutip.Qobj": _in_state(_qutip_flags),
    "qutip.Dia": _qutip_diagonals,
    "jax.PjitInfo": _jax_options,
    "transformers.GenerationConfig": _in_state(
        lambda config, state: {**state, "_original_object_hash": is_as_loaded(config)}
    ),
    "numba._CustomPickled": _numba_states,
    "numba.Type": _numba_type,
    "torch.TypedStorage": _torch_storage,
    "torch.UntypedStorage": _torch_storage,
    "rdkit.Mol": _in_state(lambda _, state: (_without(state[0], *_RDKIT_DESCRIPTORS), *state[1:])),
    "lmfit.Parameters": _in_state(_lmfit_symbols),
    # Each simulation sets these anew from `params`.
    "control.NonlinearIOSystem": _dropping("_current_params"),
    "networkx.Graph": _dropping("in_degree", "out_degree"),
    "pint.GenericPlainRegistry": _in_state(_pint_registry),
    "pint.Group": _dropping("_computed_members"),
    "pint.System": _dropping("_computed_members"),
    "mpmath.StandardBaseContext": _mpmath_global,
    "mpmath._constant": _mpmath_global,
}
