"""Pickles the objects of well-known libraries whose own pickle is missing or would not work."""

from __future__ import annotations

import operator
import sys
from typing import Any

from _acme.pickling import lost_state, pickler
from acme_js._fingerprints._libraries import ancestry, h5py_attributes, h5py_path, home_of

Call = pickler.Call


def reduce(value: Any) -> Any:
    """Returns a reduce tuple for a map's archive, or None if the value needs no special one."""
    names = ancestry(type(value))
    if "h5py.HLObject" in names:
        return _reopen(value, is_file="h5py.File" in names)
    if home := home_of(value) or mpmath_home(value):
        return getattr, home
    if "scipy.poisson_binom_gen" in names:
        # SciPy replaces these methods on the instance, and its pickle loses them.
        methods = {k: one for k, one in vars(value).items() if k.startswith("_parse_args")}
        steps = [Call(type(value).__setstate__, value, value.__getstate__())]
        steps += [Call(setattr, value, *one) for one in methods.items()]
        return pickler.with_steps(object.__new__, (type(value),), steps)
    if "numpy.vectorize" in names:
        return object.__new__, (type(value),), {**vars(value), "_ufunc": {}}
    if names[0] == "mne._PBSubsetUpdater":
        # The call ticks off its steps in an array of its own, since the bar's file is out of reach.
        ticks = Call(sys.modules["numpy"].zeros, getattr(value.mmap, "shape", 0), bool)
        return object.__new__, (type(value),), {**vars(value), "mmap": ticks}
    if "torch.Tensor" in names and value.is_leaf and value.grad is not None:
        gradient = Call(setattr, value, "grad", value.grad)
        make, args = value.__reduce_ex__(5)
        return pickler.with_steps(make, args, [gradient])
    if "transformers.GenerationConfig" in names and is_as_loaded(value):
        # The hash of a string differs between processes, so the copy would count as modified.
        restore = Call(dict.update, Call(vars, value), vars(value))
        rehash = Call(setattr, value, "_original_object_hash", Call(hash, value))
        return pickler.with_steps(object.__new__, (type(value),), [restore, rehash])
    return None


def is_as_loaded(generation_config: Any) -> bool:
    """The test by which transformers decides whether these settings were modified."""
    return vars(generation_config).get("_original_object_hash") == hash(generation_config)


def mpmath_home(value: Any) -> tuple[Any, str] | None:
    """Finds mpmath's global contexts and constants, whose copies would ignore its precision."""
    kind = type(value)
    is_named = "Context" in kind.__name__ or kind.__name__ == "constant"
    if not is_named or lost_state.library_of(kind) != "mpmath":
        return None
    mpmath = sys.modules["mpmath"]
    return next(((mpmath, name) for name, one in vars(mpmath).items() if one is value), None)


def _reopen(opened: Any, is_file: bool) -> Any:
    file = sys.modules["h5py"].File, (h5py_path(opened), "r")
    make, args = file if is_file else (operator.getitem, (Call(file[0], *file[1]), opened.name))
    if lost_state.library_of(type(opened)) == "h5py":
        return make, args
    steps = [
        Call(setattr, opened, "__class__", type(opened)),
        Call(dict.update, Call(vars, opened), h5py_attributes(opened)),
    ]
    return pickler.with_steps(make, args, steps)
