"""Copies the global settings of libraries, such as NumPy's error handling, to workers.

The user's Python process (the "kernel") reads the settings that differ from a library's defaults. A
worker applies them when it imports that library. Start at the table ``LIBRARIES`` at the end, which
pairs the functions that read and apply each library's settings.
"""

from __future__ import annotations

import contextlib
import functools
import sys
import warnings
from collections.abc import Callable
from typing import Any, NamedTuple

Values = dict[str, Any]


class Library(NamedTuple):
    #: Returns the settings that differ from the defaults.
    read: Callable[[Any], Values]
    apply: Callable[[Any, Values], object]


def _changed(values: Values, defaults: Values) -> Values:
    return {name: one for name, one in values.items() if one != defaults.get(name, one)}


_NUMPY_PRINTING = {
    **{"precision": 8, "threshold": 1000, "edgeitems": 3, "linewidth": 75, "suppress": False},
    **{"nanstr": "nan", "infstr": "inf", "sign": "-", "floatmode": "maxprec", "legacy": False},
    "formatter": None,
}


def _read_numpy(numpy: Any) -> Values:
    defaults = {"divide": "warn", "over": "warn", "under": "ignore", "invalid": "warn"}
    values = {**numpy.geterr(), "call": numpy.geterrcall()}
    printing = _changed(numpy.get_printoptions(), _NUMPY_PRINTING)
    return _changed({**values, "print": printing}, {**defaults, "call": None, "print": {}})


def _apply_numpy(numpy: Any, values: Values) -> None:
    numpy.set_printoptions(**values.pop("print", {}))
    numpy.seterrcall(values.pop("call", None))
    numpy.seterr(**values)


def _read_sklearn(sklearn: Any) -> Values:
    # `_global_config` has the defaults, since `set_config` changes only a thread-local copy.
    return _changed(sklearn.get_config(), sklearn._config._global_config)


def _read_pandas(pandas: Any) -> Values:
    registered = sys.modules["pandas._config.config"]._registered_options
    defaults = {name: one.defval for name, one in registered.items()}
    # Reading a deprecated option warns.
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        return _changed({name: pandas.get_option(name) for name in defaults}, defaults)


def _apply_pandas(pandas: Any, values: Values) -> None:
    for name, value in values.items():
        # Another library, which this call has not imported, may have registered the option.
        with contextlib.suppress(KeyError):
            pandas.set_option(name, value)


def _read_matplotlib(matplotlib: Any) -> Values:
    of_backend = ("backend", "interactive", "webagg.")
    names = [name for name in matplotlib.rcParams if not name.startswith(of_backend)]
    values = _changed({k: matplotlib.rcParams[k] for k in names}, matplotlib.rcParamsDefault)
    colors = values.get("image.cmap")
    # seaborn's theme names a color map that exists only once seaborn has been imported.
    if isinstance(colors, str) and colors in matplotlib.colormaps:
        if not hasattr(matplotlib.cm, colors):
            values["image.cmap"] = matplotlib.colormaps[colors]
    return values


def _read_decimal(decimal: Any) -> Values:
    context = decimal.getcontext()
    traps = {decimal.InvalidOperation, decimal.DivisionByZero, decimal.Overflow}
    defaults = {"prec": 28, "rounding": decimal.ROUND_HALF_EVEN, "Emin": -999_999, "Emax": 999_999}
    defaults.update(capitals=1, clamp=0, traps={one: one in traps for one in context.traps})
    values = {name: getattr(context, name) for name in defaults}
    return _changed({**values, "traps": dict(context.traps)}, defaults)


def _apply_decimal(decimal: Any, values: Values) -> None:
    for name, value in values.items():
        setattr(decimal.getcontext(), name, value)


def _read_logging(logging: Any) -> Values:
    loggers = logging.root.manager.loggerDict.copy()
    levels = {name: one.level for name, one in loggers.items() if getattr(one, "level", 0)}
    if logging.root.level != logging.WARNING:
        levels[""] = logging.root.level
    values = {"levels": levels, "disable": logging.root.manager.disable}
    return _changed(values, {"levels": {}, "disable": 0})


def _apply_logging(logging: Any, values: Values) -> None:
    levels, manager = values.get("levels", {}), logging.root.manager
    logging.root.setLevel(levels.pop("", logging.root.level))

    # Set levels lazily instead of creating loggers: astropy must first set its logger class.
    def get_logger(name: str) -> Any:
        logger = type(manager).getLogger(manager, name)
        if name in levels:
            logger.setLevel(levels.pop(name))
        if any(name.startswith(f"{one}.") for one in levels):
            get_logger(name.rpartition(".")[0])
        return logger

    manager.getLogger = get_logger
    for name in levels.keys() & manager.loggerDict.keys():
        get_logger(name)
    logging.disable(values.get("disable", 0))
    # The kernel's handlers are not copied. The fallback handler writes to the call's log.
    logging.lastResort.setLevel(logging.NOTSET)


#: JAX's settings that affect numbers, with their defaults. Those of platforms and devices are not
#: among them, since a login node has other hardware than a worker.
_JAX_DEFAULTS = {
    "jax_enable_x64": False,
    "jax_explicit_x64_dtypes": 1,
    "jax_default_dtype_bits": "64",
    "jax_default_matmul_precision": None,
    "jax_allow_f16_reductions": True,
    "jax_numpy_dtype_promotion": "standard",
    "jax_numpy_rank_promotion": "allow",
    "jax_default_prng_impl": "threefry2x32",
    "jax_enable_custom_prng": False,
    "jax_legacy_prng_key": "allow",
    "jax_random_seed_offset": 0,
    "jax_high_dynamic_range_gumbel": False,
    "jax_softmax_custom_jvp": False,
    "jax_debug_nans": False,
    "jax_debug_infs": False,
    "jax_disable_jit": False,
}


def _read_jax(jax: Any) -> Values:
    defaults = {**_JAX_DEFAULTS, "jax_threefry_partitionable": jax.__version_info__ >= (0, 5)}
    values = {name: one for name, one in jax.config.values.items() if name in defaults}
    # Later versions have turned some texts into enums.
    plain = {name: getattr(one, "value", one) for name, one in values.items()}
    return {name: values[name] for name in _changed(plain, defaults)}


def _apply_jax(jax: Any, values: Values) -> None:
    for name, value in values.items():
        jax.config.update(name, value)


#: Setting `dps` sets `prec`.
_MPMATH_DEFAULTS = {"mp.prec": 53, "mp.rounding": "n", "mp.trap_complex": False, "iv.prec": 53}
_MPMATH_STYLE = {"mp.pretty": False, "iv.pretty": False}


def _read_mpmath(mpmath: Any) -> Values:
    defaults = {**_MPMATH_DEFAULTS, **_MPMATH_STYLE}
    values = {name: getattr(*_mpmath_place(mpmath, name), one) for name, one in defaults.items()}
    return _changed(values, defaults)


def _apply_mpmath(mpmath: Any, values: Values) -> None:
    for name, value in values.items():
        setattr(*_mpmath_place(mpmath, name), value)


def _mpmath_place(mpmath: Any, name: str) -> tuple[Any, str]:
    context, _, attribute = name.partition(".")
    return getattr(mpmath, context), attribute


def _read_xarray(xarray: Any) -> Values:
    return _changed(dict(xarray.get_options()), _xarray_defaults())


@functools.cache
def _xarray_defaults() -> Values:
    """Runs a new copy of the module, since ``set_options`` overwrites the defaults."""
    import importlib.util

    spec: Any = sys.modules["xarray.core.options"].__spec__
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module.OPTIONS


def _apply_xarray(xarray: Any, values: Values) -> None:
    # Setting a deprecated option warns.
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        xarray.set_options(**values)


def _read_cvxpy(_: Any) -> Values:
    """CVXPY identifies variables by number, so a call must not reuse the kernel's numbers."""
    return {"next id": sys.modules["cvxpy.lin_ops.lin_utils"].ID_COUNTER.count}


def _apply_cvxpy(_: Any, values: Values) -> None:
    counter = sys.modules["cvxpy.lin_ops.lin_utils"].ID_COUNTER
    counter.count = max(counter.count, values["next id"])


def _read_torch(torch: Any) -> Values:
    is_deterministic = torch.are_deterministic_algorithms_enabled()
    only_warns = torch.is_deterministic_algorithms_warn_only_enabled()
    values = {"dtype": torch.get_default_dtype(), "grad": torch.is_grad_enabled()}
    values["deterministic"] = is_deterministic and {"mode": True, "warn_only": only_warns}
    # This raises once the precision has been set for a single backend.
    with contextlib.suppress(RuntimeError):
        values["matmul"] = torch.get_float32_matmul_precision()
    defaults = {"dtype": torch.float32, "grad": True, "deterministic": False, "matmul": "highest"}
    return _changed(values, defaults)


def _apply_torch(torch: Any, values: Values) -> None:
    setters = {
        "dtype": torch.set_default_dtype,
        "grad": torch.set_grad_enabled,
        "deterministic": lambda options: torch.use_deterministic_algorithms(**options),
        "matmul": torch.set_float32_matmul_precision,
    }
    for name, value in values.items():
        setters[name](value)


def _read_hydra(_: Any) -> Values:
    """What Hydra's resolvers read. Their values count as part of the config that uses them."""
    module = sys.modules.get("hydra.core.hydra_config")
    has_run = module is not None and module.HydraConfig.initialized()
    return {"run": module.HydraConfig.instance().cfg} if module and has_run else {}


def _apply_hydra(_: Any, values: Values) -> None:
    sys.modules["hydra.core.utils"].setup_globals()
    sys.modules["hydra.core.hydra_config"].HydraConfig.instance().cfg = values["run"]


def _read_locale(locale: Any) -> Values:
    """Python itself sets only ``LC_CTYPE``."""
    names = ("LC_COLLATE", "LC_MONETARY", "LC_NUMERIC", "LC_TIME")
    values = {name: locale.setlocale(getattr(locale, name)) for name in names}
    return {name: one for name, one in values.items() if one.partition(".")[0] != "C"}


def _apply_locale(locale: Any, values: Values) -> None:
    for name, value in values.items():
        locale.setlocale(getattr(locale, name), value)


def _read_limits(_: Any) -> Values:
    digits = getattr(sys, "get_int_max_str_digits", lambda: 4300)()
    values = {"setrecursionlimit": max(sys.getrecursionlimit(), 1000)}
    values["set_int_max_str_digits"] = digits
    return _changed(values, {"setrecursionlimit": 1000, "set_int_max_str_digits": 4300})


def _apply_limits(_: Any, values: Values) -> None:
    for setter, value in values.items():
        getattr(sys, setter)(value)


#: The supported libraries, by module name. ``exemptions/settings.py`` says which settings count.
LIBRARIES = {
    "numpy": Library(_read_numpy, _apply_numpy),
    "sklearn": Library(_read_sklearn, lambda sklearn, values: sklearn.set_config(**values)),
    "pandas": Library(_read_pandas, _apply_pandas),
    "torch": Library(_read_torch, _apply_torch),
    "jax": Library(_read_jax, _apply_jax),
    "mpmath": Library(_read_mpmath, _apply_mpmath),
    "xarray": Library(_read_xarray, _apply_xarray),
    "cvxpy": Library(_read_cvxpy, _apply_cvxpy),
    "decimal": Library(_read_decimal, _apply_decimal),
    "matplotlib": Library(_read_matplotlib, lambda module, values: module.rcParams.update(values)),
    "hydra": Library(_read_hydra, _apply_hydra),
    "locale": Library(_read_locale, _apply_locale),
    "sys": Library(_read_limits, _apply_limits),
    "logging": Library(_read_logging, _apply_logging),
}
