"""Every exemption catches a real name, and lets a near miss through."""

import unittest

from _acme.exemptions import Exemptions, accesses, catches, code, objects, set_up, settings
from _acme.indexing.outline import outline


class Lists(unittest.TestCase):
    def check(self, table: Exemptions, cases: dict[str, str]) -> None:
        """Each case has names that are caught, a bar, and near misses."""
        self.assertEqual(cases.keys(), table.keys())
        for key, text in cases.items():
            caught, misses = (one.split() for one in text.split(" | "))
            caught = [one.replace("+", " ") for one in caught]
            self.assertEqual([one for one in caught if not catches({key: table[key]}, one)], [])
            self.assertEqual([one for one in misses if catches(table, one)], [])

    def test_accesses(self) -> None:
        cases = {
            "glob": "glob | fsspec.glob globus_sdk",
            "imports": "importlib.metadata pip._vendor.pkg_resources site | pvlib.site sitetools",
        }
        self.check(accesses.SEARCHING_MODULES, cases)
        self.assertRegex("/study/.pytensor/a/", accesses.GENERATED_FOLDER)
        self.assertNotRegex("/study/triton/a/", accesses.GENERATED_FOLDER)

    def test_settings(self) -> None:
        of_texts = {
            "numpy": "numpy.print | numpy.divide",
            "pandas": "pandas.display.precision pandas.styler.format.precision | pandas.displayed",
            "sklearn": "sklearn.display | sklearn.transform_output",
            "mpmath": "mpmath.mp.pretty | mpmath.mp.prec",
            "xarray": "xarray.display_max_rows | xarray.display_units xarray.keep_attrs",
        }
        self.check(settings.PRINT_OPTIONS, of_texts)
        of_figures = {
            "matplotlib": "matplotlib.font.size | matplotlib.hist.bins matplotlib.date.epoch",
            "pandas": "pandas.plotting.backend | pandas.mode.copy_on_write",
            "xarray": "xarray.cmap_divergent | xarray.cmap",
        }
        self.check(settings.STYLES, of_figures)
        of_none = {
            "checks": "torch.grad | torch.dtype",
            "limits": "sys.setrecursionlimit | sys.byteorder",
            "logs": "logging.levels xarray.warn_for_unclosed_files | xarray.warn_level",
            "open files": "xarray.file_cache_maxsize | xarray.file_format",
            "ids": "cvxpy.next+id | cvxpy.solver",
            "hydra": "hydra.run | hydra.runs",
        }
        self.check(settings.WITHOUT_EFFECT, of_none)
        of_ipython = "IPython.core.completer.ProvisionalCompleterWarning | builtins.FutureWarning"
        self.check(settings.NEVER_WARNED, {"IPython": of_ipython})
        self.assertEqual({"hydra", "matplotlib"} & {*settings.MAY_BE_UNREADABLE}, {"hydra"})

    def test_statements_that_are_sent_otherwise(self) -> None:
        cases = {
            "numpy": "numpy.seterr | numpy.polynomial.set_default_printstyle numpy.ferry",
            "pandas": "pandas.set_option pandas.options.mode.x | pandas.options_of pandas.xoption",
            "sklearn": "sklearn.set_config | sklearn.utils.config_of",
            "xarray": "xarray.set_options | xarray.backends.options",
            "mpmath": "mpmath.mp.dps | mpmath.mp.special_values",
            "torch": "torch.set_default_dtype | torch.autograd.set_detect_anomaly",
            "jax": "jax.config.update | jax.default_matmul_precision_of",
            "hydra": "hydra.initialize | hydra.utils.set_resolver",
            "rcParams": "matplotlib.pyplot.style.use seaborn.set | matplotlib.dates.set_epoch",
            "standard library": "decimal.getcontext.prec | decimal.DefaultContext.prec",
            "context": "sys.path.insert os.environ.A | sys.pathway mne.set_config_of",
            "global generators": "numpy.random.seed torch.cuda.manual_seed_all | random.seeds",
        }
        self.check(set_up.SENT_OTHERWISE, cases)

    def test_statements_without_effect(self) -> None:
        cases = {
            "verbosity": "mne.set_log_level lib.verbose | lib.set_log_base config.log_transform",
            "logs": "logging.getLogger.setLevel loguru.logger.add | lib.logging_interval",
            "resources": "torch.cuda.set_device cv2.setNumThreads | torch.set_default_device "
            "torch.backends.cuda.enable_flash_sdp lib.set_thread_pitch",
            "workers": "joblib.parallel_config ray.init | joblib.register_compressor",
            "process": "atexit.register sys.stdout | xml.etree.ElementTree.register_namespace",
            "tracking": "wandb.init mlflow.sklearn.autolog | wandb.initial_state",
            "display": "matplotlib.use | plotly.io.templates.default matplotlib.units.registry",
            "own figure": "matplotlib.pyplot.xscale | lib.xscale",
            "others": "functools.update_wrapper numpy.setdiff1d | numpy.setbufsize",
        }
        self.check(set_up.WITHOUT_EFFECT, cases)

    def test_other_lists_of_set_up(self) -> None:
        of_texts = {
            "torch": "torch.set_printoptions | lib.set_print_speed",
            "polars": "polars.Config.set_tbl_rows | polars.Config.set_auto_structify",
            "sympy": "sympy.init_printing | sympy.init",
        }
        self.check(set_up.PRINT_SETTERS, of_texts)
        of_figures = {
            "fonts": "matplotlib.font_manager.fontManager.addfont | matplotlib.colormaps.register",
            "themes": "plotnine.theme_set | lib.set_theme lib.set_style",
        }
        self.check(set_up.STYLE_SETTERS, of_figures)
        self.check(set_up.SEEDERS, {"usual names": "set_seed seed_everything | set_seed_region"})
        bookkeeping = {
            "caches": "_cache FONT_CACHE memo | cachet memory cache_size",
            "locks and logs": "_lock _has_warned | block_size cosmology discount phase_lock",
        }
        self.check(set_up.BOOKKEEPING, bookkeeping)

    def test_code(self) -> None:
        decorators = {
            "built in": "property rate.setter | setter lib.property",
            "standard library": "functools.cache dataclasses.dataclass | cache memory.cache",
            "compilers": "numba.njit | triton.jit",
        }
        self.check(code.PLAIN_DECORATORS, decorators)
        kinds = {
            "immutable": "decimal.Decimal pathlib.PosixPath | decimal.Context datetime_tools.date",
            "logs and locks": "logging.RootLogger _thread.lock | logging_lab.Logger _thread._local",
        }
        self.check(code.WITHOUT_STATE, kinds)
        self.check(code.VOLATILE, {"clocks": "now time | timestep", "process": "uuid4 | uuid5"})
        without_reading = {
            "paths": "Path resolve | read_text exists",
            "values": "dict get | get_config loads",
            "outputs": "mkdir FileHandler | fileConfig",
        }
        self.check(code.WITHOUT_READING, without_reading)
        quiet = "shutil os.path xml.etree | readline this __future__ site logging_lab"
        self.check(code.QUIET_MODULES, {"standard library": quiet})

    def test_attributes_are_whole_names(self) -> None:
        self.assertIn("_cache", objects.CACHES["pandas.PandasObject"])
        self.assertNotIn("_cache", objects.CACHES["scipy._spbase"])
        for names, caught, missed in (
            (objects.INCIDENTAL, "__doc__", "doc"),
            (objects.TIME_COLUMNS, "mean_fit_time", "param_time"),
            (objects.PROGRESS_PARAMETERS, "n_trees", "n_estimators"),
            (objects.CALLBACK_PARAMETERS, "caller", "callback"),
        ):
            self.assertEqual((caught in names, missed in names), (True, False))

    def test_a_decorator_is_known_by_its_import(self) -> None:
        for start, counts in (("numba import njit as jit", False), ("triton import jit", True)):
            text = f"from {start}\n@jit\ndef f(x: int): pass"
            *_, part = outline(text.encode(), "a.py", {})["parts"]
            self.assertEqual(bool(part.get("isInspected")), counts)
