"""A script whose functions use Python's machinery. A map must give what a fork of it gives."""

import abc
import collections
import concurrent.futures
import contextlib
import copy
import dataclasses
import datetime
import enum
import functools
import json
import multiprocessing
import pickle
import sys
import typing

import numpy as np
import pandas as pd

from acme_js import ParallelMap

CASES = []
RATE = 0.5


def case(function):
    CASES.append(function)
    return function


class Planet(enum.Enum):
    EARTH = (5.9, 6.3)
    MARS = (0.6, 3.3)
    HOME = EARTH

    def __init__(self, mass, radius):
        self.mass = mass

    @property
    def moons(self):
        return MOONS[self]


class Level(int, enum.Enum):
    def __new__(cls, value, label):
        member = int.__new__(cls, value)
        member._value_, member.label = value, label
        return member

    LOW = 1, "low"


class Day(datetime.date, enum.Enum):
    FIRST = 2020, 1, 1


Access = enum.IntFlag("Access", {"NONE": 0, "READ": 1, "WRITE": 2, "RUN": 4, "EDIT": 3})
MOONS = {Planet.EARTH: 1, Planet.MARS: 2}
USUAL = Access.READ | Access.RUN


@case
def enums():
    planets = [(one.mass, one.moons) for one in Planet], Planet.HOME is Planet((5.9, 6.3))
    flags = ~Access.READ, Access.EDIT, Access.NONE, Access.WRITE | Access.RUN, USUAL
    return planets, flags, Level(1).label, Level.LOW + 1, Day.FIRST.year


class Slotted:
    __slots__ = ("x", "__hidden")

    def __init__(self):
        self.x, self.__hidden = 1, 2

    def total(self):
        return self.x + self.__hidden


@dataclasses.dataclass(frozen=True, slots=True)
class Unit:
    name: str
    tags: tuple = dataclasses.field(default_factory=tuple, kw_only=True)

    def factor(self):
        return FACTORS[self]


SLOTTED, FACTORS = Slotted(), {Unit("km"): 1000}


@case
def slots_and_dataclasses():
    required = [x.name for x in dataclasses.fields(Unit) if x.default is dataclasses.MISSING]
    return SLOTTED.total(), hasattr(SLOTTED, "__dict__"), Unit("km").factor(), required


class Counting(type):
    made = []

    def __new__(cls, name, bases, members, unit):
        cls.made.append((name, members["size"], unit))
        return super().__new__(cls, name, bases, members)


class Counted(metaclass=Counting, unit="m"):
    size = 3


class Plugin(abc.ABC):
    all = []

    def __init_subclass__(cls, key):
        Plugin.all.append((key, cls))

    @abc.abstractmethod
    def run(self):
        return 1


class Smooth(Plugin, key="smooth"):
    def run(self):
        return super().run() + 1


Plugin.register(range)


@case
def hooks_do_not_run_again():
    plugins = [(key, kind().run()) for key, kind in Plugin.all]
    return Counted.made, plugins, Plugin.__abstractmethods__, isinstance(range(1), Plugin)


class Positive:
    def __set_name__(self, owner, name):
        self.name = name

    def __set__(self, instance, value):
        vars(instance)[self.name] = abs(value)


class classproperty(property):
    def __get__(self, _, owner):
        return self.fget(owner)


class Sample:
    width = Positive()
    zeta, alpha = 1, 2

    class Inner:
        pass

    @functools.cached_property
    def area(self):
        return self.width**2

    @classproperty
    def title(cls):
        return cls.__name__

    @functools.singledispatchmethod
    def kind(self, value):
        return "other"

    @kind.register
    def _(self, value: int):
        return "int"


@case
def descriptors():
    sample = Sample()
    sample.width = -3
    inner = pickle.loads(pickle.dumps(Sample.Inner()))
    order = [name for name in vars(Sample) if name[0] != "_"]
    return sample.area, Sample.title, sample.kind(1), sample.kind(""), type(inner), order


T, P, Id = typing.TypeVar("T"), typing.ParamSpec("P"), typing.NewType("Id", int)


@dataclasses.dataclass
class Box(typing.Generic[T]):
    item: T
    other: typing.Optional["Box"] = None


class Pair(typing.NamedTuple):
    left: Id
    right: int = 2


class Row(typing.TypedDict, total=False):
    name: str


@typing.runtime_checkable
class Runs(typing.Protocol):
    def run(self): ...


@case
def generics(_: typing.Callable[P, T] = None):
    row = Row(name="a"), Row.__optional_keys__
    return Box[int](1), Pair(Id(1))._replace(right=3), row, isinstance(Smooth(), Runs)


@functools.singledispatch
def size(value):
    return sum(map(size, value))


size.register(int, lambda value: value)
size.register(collections.abc.Mapping, len)


@functools.cache
def fibonacci(n):
    return n if n < 2 else fibonacci(n - 1) + fibonacci(n - 2)


@contextlib.contextmanager
def rate():
    yield RATE


@case
def decorators():
    with rate() as value:
        return size([1, [2, {3: 4}]]), pickle.loads(pickle.dumps(fibonacci))(20), value


def counter():
    count = 0

    def add():
        nonlocal count
        count += 1

    return add, lambda: count


add, count = counter()


@case
def changes_stay_in_their_call():
    global CREATED
    add()
    Slotted.calls = getattr(Slotted, "calls", 0) + 1
    try:
        CREATED += 1
    except NameError:
        CREATED = 1
    return count(), Slotted.calls, CREATED


class Options(dict):
    __getattr__ = dict.__getitem__


class Bunch(dict):
    def __init__(self):
        self.__dict__ = self


class Wrapper:
    def __new__(cls, inner):
        return super().__new__(cls)

    def __init__(self, inner):
        self.inner = inner

    def __getattr__(self, name):
        return getattr(self.inner, name)


class Diverged(Exception):
    def __init__(self, step, loss):
        super().__init__(f"{step}: {loss}")
        self.step = step


BUNCH, WRAPPER, ERROR = Bunch(), Wrapper("text"), Diverged(1, 2)
# Before Python 3.11, pickle asks the instance for `__getstate__`.
OPTIONS = Options(depth=2) if sys.version_info >= (3, 11) else None


@case
def unusual_instances():
    return OPTIONS and OPTIONS.depth, vars(BUNCH) is BUNCH, WRAPPER.upper(), ERROR, ERROR.step


LIMIT = 1


@case
def variables_in_classes_and_texts():
    class Settings:
        rate = RATE

    return Settings.rate, len(pd.DataFrame({"x": [1, 2]}).query("x > @LIMIT"))


SIGNAL = np.arange(40.0).reshape(20, 2)
WINDOWS = np.lib.stride_tricks.sliding_window_view(SIGNAL[::-1, 1], 10)
TILED, HALVE = np.broadcast_to(SIGNAL[3], (4, 2)), np.vectorize(lambda x: x / 2, otypes=[float])


@case
def views():
    return WINDOWS.tolist(), WINDOWS.flags.writeable, HALVE(TILED).tolist()


def boxed(x):
    return Box(x * RATE)


@case
def pools():
    results = []
    for method in ("fork", "spawn"):
        context = multiprocessing.get_context(method)
        with concurrent.futures.ProcessPoolExecutor(1, context) as pool:
            results += pool.map(boxed, [2])
    return results


def outcome(function):
    return repr(function())


def in_fork(function, *args):
    ours, theirs = multiprocessing.Pipe()
    context = multiprocessing.get_context("fork")
    context.Process(target=lambda: theirs.send(function(*args))).start()
    theirs.close()
    return ours.recv()


DEFAULT, MISSING = Box(1), object()


def identities(value, holder, whole):
    known = [DEFAULT, MISSING, boxed, Planet.MARS, whole]
    return repr(([value is one for one in known], holder[0] is value, type(value) is Box))


def main(step):
    whole = [1]
    values = [DEFAULT, copy.copy(DEFAULT), Box(1), MISSING, object(), boxed, Planet.MARS]
    values += [whole, [1], Slotted(), Slotted()]
    holders = [[one if at % 2 else copy.copy(one)] for at, one in enumerate(values)]
    made = [Planet.MARS, Level.LOW, Sample(), Sample.Inner(), Smooth(), Unit("m"), Counted()]
    maps = [
        ParallelMap(outcome, CASES * 2),
        ParallelMap(identities, values, holders, whole, n_inputs=len(values)),
        ParallelMap(lambda value: {"value": value}, made),
    ]
    options = {"output_dir": "out", "local": True, "n_workers": 1}
    if step == "compute":
        for one in maps:
            one.compute(**options, stop_client=False)
    else:
        for function in set(CASES) - {changes_stay_in_their_call, pools}:
            function()
        for one in maps:
            one.compute(**options)
    rows = zip(values, holders, strict=True)
    wanted = [in_fork(outcome, one) for one in CASES] * 2 + [identities(*x, whole) for x in rows]
    got = [*maps[0].results, *maps[1].results]
    pairs = zip(made, maps[2].results, strict=True)
    foreign = [repr(one) for one, result in pairs if type(result["value"]) is not type(one)]
    print(json.dumps({"got": got, "wanted": wanted, "foreign": foreign}))


if __name__ == "__main__":
    main(sys.argv[1])
