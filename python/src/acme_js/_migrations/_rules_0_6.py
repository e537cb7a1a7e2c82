"""How earlier releases told set-up and state from other statements and values."""

from __future__ import annotations

import re
import sys
import types
from typing import Any

from _acme.exemptions.settings import OF_ALL
from acme_js._program._setters import Rules

_WITHOUT_VALUES = {
    *("matplotlib", "seaborn", "altair", "bokeh", "holoviews", "hvplot", "plotly", "plotnine"),
    *("IPython", "ipywidgets", "panel", "streamlit", "rich", "tqdm", "loguru", "structlog"),
    *("mlflow", "wandb", "comet_ml", "neptune", "coloredlogs", "sentry_sdk", "icecream"),
    *("acme_js", "joblib", "distributed", "ray", "threadpoolctl", "nest_asyncio", "cloudpickle"),
    *("dotenv", "pyrootutils", "rootutils"),
}
_OF_STANDARD_LIBRARY = {"calendar", "codecs", "csv", "mimetypes", "sqlite3"}
_SENT_OTHERWISE = re.compile(
    r"(mpmath|hydra)\b|numpy\b.*(err|random)|(jax|sklearn)\b.*(config|x64|precision|debug)"
    r"|(pandas|xarray)\b.*option|mne\b.*set_config"
    r"|torch\b.*(default_dtype|matmul_precision|deterministic_algorithms|grad|cuda\.[^.]+$)"
)
_WITHOUT_EFFECT = re.compile(
    r"(\b|_)(log(\b|_|g|level)|verbos|print|display|fig(\b|_|ure)|style|theme|progress|tbl_|fmt_"
    r"|plot|viz|warn|thread|num_?threads|device|cache|seed|rng_state|profil|sharing_strategy|start_method)"
    r"|Logger|Seed|Threads|Log(Level)?\b"
)
_NO_SETTER = re.compile(
    r"(?i)(get|is|has|show|info|print|save|dump|write|export|to|download|setdiff|setxor)"
    r"(_|\d|$)|.*_str$"
)
_NO_SETTING = re.compile(r"(?i)cache|memo|lock|count|log|warn|seen|stack|pool")
_CONSTANTS = ("pathlib", "datetime", "decimal", "fractions", "logging", "_thread")


class RulesOfIdentity(Rules):
    """What a reload had made again was a change, and IPython's own filter of warnings counted.

    The latter applies only ``with_filters``, which is for a run whose code has such a part.
    """

    knows_equal_values = False

    def __init__(self, with_filters: bool) -> None:
        self._with_filters = with_filters

    def counts_as_error(self, category: str) -> bool:
        return self._with_filters or super().counts_as_error(category)


class Rules06(RulesOfIdentity):
    def role_of(self, dotted_name: str) -> str | None:
        library = dotted_name.partition(".")[0]
        is_standard = library in sys.stdlib_module_names and library not in _OF_STANDARD_LIBRARY
        is_excused = _SENT_OTHERWISE.match(dotted_name) or _WITHOUT_EFFECT.search(dotted_name)
        return None if is_standard or is_excused or library in _WITHOUT_VALUES else OF_ALL

    def is_no_setter(self, name: str, function: types.FunctionType | None, first: Any) -> bool:
        return _NO_SETTER.match(name) is not None

    def is_bookkeeping(self, variable: str) -> bool:
        return _NO_SETTING.search(variable) is not None

    def has_no_state(self, kind: type) -> bool:
        return kind.__module__.startswith(_CONSTANTS)
