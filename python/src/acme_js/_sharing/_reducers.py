"""Recognizes the objects that processes share, and pickles them as references to the program's.

Start at ``reduce``. ``_KINDS``, at the end, has a rule for each class. An object that is built from
others, such as a queue, is pickled as for a new process, and its parts come back to ``reduce``.
"""

from __future__ import annotations

import ctypes
import mmap
import multiprocessing.context
import operator
import sys
import types
import weakref
from collections.abc import Callable
from typing import Any, NamedTuple

import numpy

from _acme.pickling.pickler import Call, with_steps
from _acme.sharing import guard, objects
from acme_js._fingerprints._libraries import ancestry
from acme_js._sharing import _memory
from acme_js._sharing._scope import current

#: A longer list in a module is taken to hold data, and no locks or queues.
SEARCHED_ENTRIES = 200


class RefusedError(TypeError):
    """Its message names the object, and says what to do."""


class _Kind(NamedTuple):
    #: Takes the object and its label.
    reduce: Callable[[Any, str], Any]
    #: Whether calls pass values through it, which a replayed call would not do.
    carries_values: bool = True


def is_shared(value: Any) -> bool:
    """Whether calls get the value itself, whose content may change, or a stand-in for a pool.

    The pool's ``Sharing`` must be active.
    """
    if _kind_of(value) is not None:
        return True
    place = _place_of(value)
    return place is not None and _is_mapped(place)


def may_be_shared(value: Any) -> bool:
    """Whether ``reduce`` must see the value itself, and not a copy, in whichever pool."""
    return _kind_of(value) is not None or _place_of(value) is not None


def is_inherited(value: Any) -> bool:
    """Whether a pool must send this variable of a module, of which an import would make another.

    A standard pool's processes get it through ``fork``.
    """
    if type(value) in (list, tuple) and len(value) <= SEARCHED_ENTRIES:
        return any(type(one) not in (list, tuple) and is_inherited(one) for one in value)
    if (kind := _kind_of(value)) is not None:
        return kind is not _POOL and not (kind is _BLOCK and current().is_stored)
    place = _place_of(value)
    return place is not None and not place.region.has_path


def fingerprinted(value: Any) -> Any:
    """Returns what to fingerprint in place of the value's content, or None if that counts."""
    kind = _kind_of(value)
    if kind is not None and not kind.carries_values and current().is_stored:
        # A reference would differ in the next run.
        return _label(value), getattr(getattr(value, "_semlock", None), "maxvalue", None)
    if kind is not None:
        return reduce(value)
    place = _place_of(value)
    is_copied = place is None or (_may_be_copied(value) and not _is_mapped(place))
    return None if is_copied else reduce(value)


def reduce(value: Any, name: str = "") -> Any:
    """Returns a reduce tuple, or None for an ordinary value. ``name`` is its place in the code."""
    kind = _kind_of(value)
    if kind is not None:
        if kind.carries_values and current().is_stored:
            raise _refusal(_label(value))
        return kind.reduce(value, _label(value))
    place = _place_of(value)
    if place is None:
        return None
    if _is_mapped(place):
        return _mapped(value, place)
    if _may_be_copied(value):
        return _copied(value, name)
    raise _refusal(f"a shared {type(value).__name__}")


def _refusal(label: str) -> RefusedError:
    return RefusedError(f"calls cannot share {label} with the program, {_obstacle()}")


def _obstacle() -> str:
    if current().is_stored:
        return (
            "since their results are stored, and a replayed call would skip its writes. Return the "
            "values, or use a pool without output_dir"
        )
    if not current().shares_arrays:
        return "since they may run on other machines. Return the values, or give local=True"
    return (
        "since no other process can open that shared memory. Use multiprocessing.RawArray or "
        "SharedMemory"
    )


_known: weakref.WeakKeyDictionary[type, _Kind | None] = weakref.WeakKeyDictionary()


def _kind_of(value: Any) -> _Kind | None:
    kind: Any = type(value)
    if kind is types.MethodType:
        return _POOL if _kind_of(value.__self__) is _POOL else None
    if issubclass(kind, _CTYPES):
        return _CTYPE if "_wrapper" in getattr(value, "__dict__", ()) else None
    try:
        return _known[kind]
    except KeyError:
        _known[kind] = next((_KINDS[one] for one in ancestry(kind) if one in _KINDS), None)
        return _known[kind]
    except TypeError:
        # A metaclass may make its classes unhashable.
        return None


def _label(value: Any) -> str:
    """Stored fingerprints hold the labels of locks and pools, so those must not change."""
    names = ancestry(type(value.__self__ if type(value) is types.MethodType else value))
    if isinstance(value, _CTYPES) or "multiprocessing.SynchronizedBase" in names:
        return "a shared multiprocessing.Value, Array, RawValue or RawArray"
    if "multiprocessing.BaseProxy" in names:
        return f"a manager's {value._token.typeid}"
    return f"a {next((one for one in names if one.startswith('multiprocessing.')), names[0])}"


def _as_for_new_process(method: Callable[[], Any]) -> Any:
    """``multiprocessing`` pickles these objects only while it starts a process."""
    context: Any = multiprocessing.context
    before = context.get_spawning_popen()
    context.set_spawning_popen(object())
    try:
        return method()
    finally:
        context.set_spawning_popen(before)


def _composite(value: Any, _: str) -> Any:
    current().hold(value)
    return _as_for_new_process(lambda: value.__reduce_ex__(5))


def _queue(value: Any, _: str) -> Any:
    current().hold(value)
    return objects.queue, (type(value),), _as_for_new_process(value.__getstate__)


def _ctype(value: Any, _: str) -> Any:
    current().hold(value)
    module = sys.modules["multiprocessing.sharedctypes"]
    return _as_for_new_process(lambda: module.reduce_ctype(value))


def _lock(value: Any, label: str) -> Any:
    label += "" if current().is_stored else ", or a queue, event or value that has one,"
    return objects.lock, (type(value), current().offer(value, label), value._semlock.maxvalue)


def _lock_of_tqdm(value: Any, _: str) -> Any:
    """Its other lock is for the threads of one process."""
    own = getattr(value, "th_lock", None)
    locks = [Call(getattr, type(value), "th_lock") if x is own else x for x in value.locks]
    return object.__new__, (type(value),), {"locks": locks}


def _connection(value: Any, _: str) -> Any:
    offer = current().offer(value, "a multiprocessing.Pipe or Queue")
    return objects.connection, (type(value), offer, value.readable, value.writable)


def _arena(value: Any, _: str) -> Any:
    offer = current().offer(value, "a shared multiprocessing.Value, Array or Barrier")
    return objects.arena, (offer, value.size)


def _proxy(value: Any, label: str) -> Any:
    offer = current().offer(value, label)
    return objects.deferring, (label, objects.proxy, offer, *value.__reduce__())


def _manager(value: Any, label: str) -> Any:
    offer = current().offer(value, label)
    args = offer, type(value), value.address, value._serializer
    return objects.deferring, (label, objects.manager, *args)


def _block(value: Any, label: str) -> Any:
    make, args = value.__reduce__()
    return objects.deferring, (label, make, *args)


def _pool(_: Any, label: str) -> Any:
    return objects.absent_pool, (label.removeprefix("a "),)


def _place_of(value: Any) -> _memory.Place | None:
    """Locates an array, tensor storage or buffer that lies in shared memory."""
    kind = type(value)
    if issubclass(kind, numpy.ndarray):
        return None if value.base is None else _memory.find(value)
    if issubclass(kind, _CTYPES):
        # As in any pool, an element of an array of structures is a copy.
        is_whole_view = not value._b_needsfree_ and value._b_base_ is None
        return _memory.find(value) if is_whole_view else None
    if issubclass(kind, (mmap.mmap, memoryview)):
        return _memory.find(value)
    storage = _storage_of(value)
    is_foreign = storage is not None and (storage.is_shared() or not storage.resizable())
    return _memory.find(storage) if is_foreign else None


def _storage_of(value: Any) -> Any:
    """The untyped storage, if the value is one of those that the pickle of a tensor holds."""
    if type(value).__module__ != "torch.storage":
        return None
    storage = getattr(value, "_untyped_storage", value)
    return storage if hasattr(storage, "resizable") and storage.device.type == "cpu" else None


def _is_mapped(place: _memory.Place) -> bool:
    return place.region.fd is not None and current().shares_arrays


def _may_be_copied(value: Any) -> bool:
    """Whether a write to a copy can be made to fail. cloudpickle turns a memoryview into bytes."""
    return isinstance(value, (numpy.ndarray, memoryview)) or _storage_of(value) is not None


def _mapped(value: Any, place: _memory.Place) -> Any:
    region, at, owner = place
    # The block of a RawArray is given to another one when it is freed. To hold the array itself
    # would keep the program from closing its SharedMemory.
    current().hold(getattr(owner, "_wrapper", None))
    where = current().offer(region, "an array in shared memory"), region.offset, region.size
    mapping = Call(objects.mapping, *where)
    if isinstance(value, mmap.mmap):
        return objects.mapping, where
    if isinstance(value, numpy.ndarray):
        layout = type(value), value.shape, value.dtype, mapping, at, value.strides
        steps = [Call(numpy.ndarray.setflags, value, value.flags.writeable)]
        return with_steps(numpy.ndarray.__new__, layout, steps + _attributes(value))
    if isinstance(value, memoryview):
        part = Call(operator.getitem, Call(memoryview, mapping), slice(at, at + value.nbytes))
        return memoryview.cast, (part, value.format.lstrip("<@"), value.shape)
    if isinstance(value, _CTYPES):
        return operator.methodcaller("from_buffer", mapping, at), (type(value),)
    span = slice(at, at + _storage_of(value).nbytes())
    return objects.storage, (*where, span, vars(value).get("dtype"))


def _attributes(array: Any) -> list[Any]:
    attributes = getattr(array, "__dict__", None)
    return [Call(dict.update, Call(vars, array), attributes)] if attributes else []


def _copied(value: Any, name: str) -> Any:
    what = "The memmap" if isinstance(value, numpy.memmap) else "The shared memory"
    explanation = f"{what}{name and f' in {name}'} is read-only in calls, {_obstacle()}"
    if isinstance(value, numpy.memmap):
        explanation += ". With mode='c', each call gets a copy that it may change"
    if isinstance(value, memoryview):
        return guard.read_only, (Call(memoryview, value.tobytes()), explanation)
    if not isinstance(value, numpy.ndarray):
        make, args = value.__reduce__()
        return guard.unchanging, (Call(make, *args), explanation)
    copy = _ReadOnly(value)
    if type(value) in (numpy.ndarray, numpy.memmap):
        return guard.read_only, (copy, explanation)
    view = Call(numpy.ndarray.view, copy, type(value))
    return with_steps(guard.read_only, (view, explanation), _attributes(value))


class _ReadOnly:
    """Pickles as a read-only copy of an array."""

    def __init__(self, array: Any) -> None:
        self._array = array

    def __reduce__(self) -> Any:
        plain = numpy.asarray(self._array)
        plain = (plain if plain.flags.forc else numpy.ascontiguousarray(plain)).view()
        plain.flags.writeable = False
        return plain.__reduce_ex__(5)


_CTYPES = (ctypes._SimpleCData, ctypes.Array, ctypes.Structure, ctypes.Union)
_CTYPE = _Kind(_ctype)
_BLOCK = _Kind(_block)
_POOL = _Kind(_pool, carries_values=False)
#: By the names that ``ancestry`` gives.
_KINDS = {
    "multiprocessing.SemLock": _Kind(_lock, carries_values=False),
    "multiprocessing.AcquirerProxy": _Kind(_proxy, carries_values=False),
    "tqdm.TqdmDefaultWriteLock": _Kind(_lock_of_tqdm, carries_values=False),
    "multiprocessing.Condition": _Kind(_composite),
    "multiprocessing.Event": _Kind(_composite),
    "multiprocessing.Barrier": _Kind(_composite),
    "multiprocessing.SimpleQueue": _Kind(_composite),
    "multiprocessing.SynchronizedBase": _Kind(_composite),
    "multiprocessing.Queue": _Kind(_queue),
    "multiprocessing.Connection": _Kind(_connection),
    "multiprocessing.Arena": _Kind(_arena),
    "multiprocessing.SharedMemory": _BLOCK,
    "multiprocessing.ShareableList": _BLOCK,
    "multiprocessing.ConditionProxy": _Kind(_proxy),
    "multiprocessing.BaseProxy": _Kind(_proxy),
    "multiprocessing.BaseManager": _Kind(_manager),
    "multiprocessing.Pool": _POOL,
    "concurrent.ProcessPoolExecutor": _POOL,
    "concurrent.ThreadPoolExecutor": _POOL,
    "joblib.ProcessPoolExecutor": _POOL,
    "loky.ProcessPoolExecutor": _POOL,
    "acme_js.Executor": _POOL,
    "acme_js.Pool": _POOL,
}
