"""The settings that calls get from ``kernel/settings.py``, but that do not count for all of them.

A name is the library's, a dot, and the setting's. ``role_of`` looks one up.
"""

from __future__ import annotations

from _acme.exemptions import catches, one_of

#: For which results a setting counts. ``call_settings.py`` recognizes figures and texts.
OF_ALL, OF_FIGURES, OF_TEXTS, OF_NONE = "all", "figures", "texts", "none"

#: These decide only how a value is written as a text.
PRINT_OPTIONS = {
    "numpy": one_of("numpy.print"),
    "pandas": one_of("pandas.(display|styler).*"),
    "sklearn": one_of("sklearn.(display|print_changed_only)"),
    "mpmath": one_of("mpmath.(mp|iv).pretty"),
    "xarray": one_of(
        "xarray.display_(width|style|values_threshold|default_indexes)",
        "xarray.display_max_(rows|children|items|html_elements)",
        "xarray.display_expand_(attrs|coords|data_vars|data|groups|indexes)",
    ),
}
#: The libraries that have those, or a setter in ``PRINT_SETTERS``.
PRINTING_LIBRARIES = (*PRINT_OPTIONS, "torch", "polars", "sympy")

#: These decide only what a figure looks like.
STYLES = {
    # The others decide what `hist`, `boxplot`, `contour`, color maps and dates return.
    "matplotlib": (
        r"matplotlib\.(?!(hist\.bins|boxplot\.(whiskers|bootstrap)|contour\.(algorithm|corner_mask)"
        r"|image\.lut|date\.epoch|timezone)$).+"
    ),
    "pandas": one_of("pandas.plotting.*"),
    "xarray": one_of("xarray.cmap_(sequential|divergent) xarray.facetgrid_figsize"),
}

WITHOUT_EFFECT = {
    # These only make an operation fail or save memory, or choose among results that may occur.
    "checks": one_of("torch.(grad|deterministic)"),
    # With a lower limit, a call would fail and have no result.
    "limits": one_of("sys.(setrecursionlimit|set_int_max_str_digits)"),
    # These concern only logs.
    "logs": one_of("logging.(levels|disable) xarray.warn_(for_unclosed_files|on_unpickle)"),
    # xarray opens a file again once it has left this cache.
    "open files": one_of("xarray.file_cache_maxsize"),
    # It only keeps the numbers of variables apart.
    "ids": r"cvxpy\.next id",
    # What its resolvers give counts as part of the config that uses them.
    "hydra": one_of("hydra.run"),
}

#: A map does not stop if the settings of these cannot be read, since all are in that list.
MAY_BE_UNREADABLE = ("cvxpy", "hydra", "sys", "logging")

#: It does not count that these warnings are turned into errors, since no call can cause one.
NEVER_WARNED = {
    # IPython adds this filter to each kernel, for code that uses its completion of input.
    "IPython": one_of("IPython.core.completer.ProvisionalCompleterWarning"),
}


def role_of(library: str, setting: str) -> str:
    name = f"{library}.{setting}"
    lists = {OF_TEXTS: PRINT_OPTIONS, OF_FIGURES: STYLES, OF_NONE: WITHOUT_EFFECT}
    return next((role for role, one in lists.items() if catches(one, name)), OF_ALL)
