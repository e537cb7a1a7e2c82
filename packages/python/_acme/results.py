"""What a call of a map gives, in the form in which it is stored or handed back.

``stored`` follows ACME and h5py: the types of NumPy, and a dataset for each member of a tuple.
"""

import collections
import datetime
import functools
import sys

_plain = {type(None), bool, int, float, str, bytes, bytearray, memoryview}
_plain |= {datetime.datetime, datetime.date}
_lists = {list, tuple, set, frozenset}
_dicts = {dict, collections.OrderedDict, collections.Counter, collections.defaultdict}


def stored(value, form):
    """The kind and the value.

    ``list``: one entry per dataset; ``tuple``: a scalar as the only dataset; ``value``: as it is;
    ``pickle``: what only Python knows.
    """
    if form == "nothing":
        return "value", None
    if form != "value":
        try:
            return _datasets(value, form == "stacked")
        except Unstorable:
            pass
    if _is_known(value):
        return "value", value
    if "distributed" in sys.modules:
        from distributed.protocol import pickle
    else:
        import pickle

    return "pickle", pickle.dumps(value)


class Unstorable(Exception):
    """HDF5 has no form for it."""


def _datasets(value, is_stacked):
    if is_stacked:
        several = isinstance(value, (list, tuple))
        return "value", [_dataset(each) for each in value] if several else _dataset(value)
    if isinstance(value, str):
        return "value", str.__str__(value)
    if _is_scalar(value):
        return "tuple", [_dataset([value])]
    if isinstance(value, tuple) or (isinstance(value, list) and not all(map(_is_scalar, value))):
        return "list", [_output(each) for each in value]
    return "value", _output(value)


def _output(value):
    """An empty list is no array of floats."""
    return value if type(value) is list and not value else _dataset(value)


@functools.lru_cache
def _numpy():
    try:
        import numpy
    except ImportError:
        return None
    if hasattr(numpy, "ndarray"):
        return numpy
    # Any folder of that name can be imported, such as the one with Debian's headers of NumPy.
    del sys.modules["numpy"]
    return None


def _is_scalar(value):
    numpy = _numpy()
    kinds = (bool, int, float, complex, str)
    return isinstance(value, kinds if numpy is None else (*kinds, numpy.generic))


def _dataset(value):
    if isinstance(value, (bytes, bytearray)):
        return value
    numpy = _numpy()
    if numpy is not None and isinstance(value, numpy.ndarray):
        return _checked(value)
    kinds = set()
    _add_kinds(value, kinds)
    if kinds == {"text"}:
        return value
    if not kinds <= {"number"}:
        raise Unstorable
    if numpy is None:
        return value
    try:
        return _checked(numpy.asarray(value))
    except ValueError:
        # Rows of different lengths.
        raise Unstorable from None


def _add_kinds(value, kinds):
    if isinstance(value, (list, tuple)):
        for each in value:
            _add_kinds(each, kinds)
    elif isinstance(value, str):
        kinds.add("text")
    else:
        numpy = _numpy()
        is_array = numpy is not None and isinstance(value, numpy.ndarray)
        if is_array:
            kinds.add("text" if _checked(value).dtype.kind == "U" else "number")
        else:
            kinds.add("number" if _is_scalar(value) else "other")


def _checked(array):
    """As a plain array. Attributes of a subclass, such as a mask or a unit, would be lost in one."""
    numpy = _numpy()
    has_attributes = getattr(array, "__dict__", None) and type(array) not in (numpy.matrix, numpy.memmap)
    if has_attributes or not _has_form(array):
        raise Unstorable
    return numpy.asarray(array)


def _has_form(array):
    """Whether there are arrays of that type outside Python."""
    kind, size = array.dtype.kind, array.dtype.itemsize
    return kind in "biuU" or (kind, size) in _floats


_floats = {("f", 2), ("f", 4), ("f", 8), ("c", 8), ("c", 16)}


def _is_known(value):
    """Whether JavaScript has a form for all of it."""
    kind = type(value)
    if kind in _plain or isinstance(value, BaseException):
        return True
    if kind in _lists:
        return all(map(_is_known, value))
    if kind in _dicts:
        return all(map(_is_known, value)) and all(map(_is_known, value.values()))
    numpy = _numpy()
    if numpy is not None and isinstance(value, numpy.generic):
        return _has_form(value) and not isinstance(value, (numpy.float16, numpy.complexfloating))
    return numpy is not None and kind is numpy.ndarray and _has_form(value)
