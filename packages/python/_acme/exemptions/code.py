"""The names in the user's code, and the kinds of its values, that let acme compare less."""

from __future__ import annotations

from _acme.exemptions import one_of

#: The hints and docstrings below these decorators do not count, since they only copy them or read
#: them through ``inspect``. A name starts with the module that it is imported from.
PLAIN_DECORATORS = {
    "built in": one_of(r"staticmethod classmethod property (\w+.)+(setter|deleter)"),
    "standard library": one_of(
        "functools.(cached_property|cache|lru_cache|wraps|total_ordering) abc.abstractmethod",
        "contextlib.contextmanager dataclasses.dataclass",
        "typing(_extensions)?.(overload|override|final)",
    ),
    "compilers": one_of("numba.n?jit jax.jit torch.(no_grad|inference_mode)"),
}

#: An object of these classes can only be replaced, or has no state that could affect a result.
WITHOUT_STATE = {
    "immutable": one_of(
        r"pathlib(._local)?.(Pure)?(Posix|Windows)Path decimal.Decimal fractions.Fraction",
        "datetime.(date|time|datetime|timedelta|timezone)",
    ),
    "logs and locks": one_of(
        r"logging(.handlers)?.\w*(Logger|LoggerAdapter|Handler|Formatter) _thread.(lock|RLock)"
    ),
}

#: A module's variable that these functions compute differs between any two imports, so that a
#: difference is no sign of a change by the program. It counts if the program assigns or changes it.
VOLATILE = {
    "clocks": one_of("time time_ns perf_counter monotonic now utcnow today strftime"),
    "process": one_of("uuid1 uuid4 getpid gethostname mkdtemp TemporaryDirectory"),
}

#: An import that calls only these has read no file, even if it names one that has changed.
WITHOUT_READING = {
    "paths": one_of(
        "Path PurePath join joinpath dirname basename abspath realpath normpath expanduser resolve",
        "absolute with_name with_suffix home cwd getcwd fspath",
    ),
    "values": one_of(
        "str int float bool dict list tuple set frozenset range len sorted zip enumerate min max",
        "format split strip lower upper get getenv items keys values append update setdefault",
        "SimpleNamespace dataclass namedtuple TypeVar compile",
    ),
    "outputs": one_of(
        "print mkdir makedirs write write_text getLogger basicConfig FileHandler addHandler"
    ),
}

#: An unused import of these modules does not count, since it changes nothing for other code.
QUIET_MODULES = {
    "standard library": one_of(
        "abc argparse array ast asyncio atexit base64 bisect bz2 calendar cmath codecs",
        "collections concurrent(.futures)? configparser contextlib contextvars copy csv ctypes",
        "dataclasses datetime decimal difflib enum errno filecmp fnmatch fractions functools gc",
        "getpass glob gzip hashlib heapq html importlib(.(util|metadata|resources))? inspect io",
        "itertools json locale logging(.(config|handlers))? lzma math mmap",
        "multiprocessing(.pool)? numbers operator os(.path)? pathlib pickle platform pprint queue",
        "random re secrets shelve shlex shutil signal socket sqlite3 stat statistics string struct",
        "subprocess sys tarfile tempfile textwrap threading time timeit tomllib traceback types",
        "typing unicodedata unittest(.mock)? urllib(.(parse|request))? uuid warnings weakref",
        "xml(.dom|.etree(.ElementTree)?)? zipfile zlib zoneinfo cProfile pdb",
    ),
}
