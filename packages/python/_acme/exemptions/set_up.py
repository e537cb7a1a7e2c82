"""The statements that seem to set up a library, but that workers do not repeat or that count less.

A name is dotted, from the library's module on and without arguments: ``logging.getLogger.setLevel``
stands for ``logging.getLogger().setLevel(…)``. ``_setters.py`` in ``acme_js`` applies the lists.
"""

from __future__ import annotations

from _acme.exemptions import one_of

_PYPLOT = "(matplotlib(.pyplot|.pylab)?|pylab)"
_ANY = r"(\w+.)+"

#: Calls get these settings in another way, mostly from ``kernel/settings.py``.
SENT_OTHERWISE = {
    "numpy": one_of("(numpy|pylab).(seterr|seterrcall|set_printoptions|printoptions)"),
    "pandas": one_of(
        "pandas.(set_option|reset_option|option_context|set_eng_float_format) pandas.options.*"
    ),
    "sklearn": one_of("sklearn(._config)?.(set_config|config_context)"),
    "xarray": one_of("xarray.set_options"),
    "mpmath": one_of("mpmath(.mp|.iv).(dps|prec|rounding|trap_complex|pretty)"),
    "torch": one_of(
        "torch.(set_default_dtype|set_float32_matmul_precision|use_deterministic_algorithms)",
        "torch(.autograd)?.(set_grad_enabled|enable_grad)",
    ),
    # The rest of its configuration is that of platforms and devices.
    "jax": one_of(
        "jax.config(.config)?.(update|parse_flags_with_absl|config_with_absl)",
        "jax(.experimental)?.(enable|disable)_x64",
    ),
    "hydra": one_of(
        "hydra.initialize(_config_dir|_config_module)?",
        "hydra.core.(global_hydra.GlobalHydra|config_store.ConfigStore|hydra_config.HydraConfig).*",
    ),
    "rcParams": one_of(
        f"{_PYPLOT}.(rcParams.*|rc|rcdefaults|rc_file|rc_file_defaults|rc_context|set_cmap|xkcd)",
        f"{_PYPLOT}.style.(use|context)",
        "seaborn.(set|set_theme|set_style|set_context|set_palette|plotting_context)",
        "seaborn.reset_(defaults|orig)",
    ),
    "standard library": one_of(
        "decimal.(getcontext.*|setcontext|localcontext) locale.setlocale",
        "sys.(setrecursionlimit|set_int_max_str_digits)",
        "warnings.(filterwarnings|simplefilter|resetwarnings|filters.*)",
    ),
    # Calls get the environment, the command line, the search path and the modules found there.
    "context": one_of(
        "os.environb?.* sys.(argv|path|modules).* site.addsitedir importlib.reload",
        "sys.(meta_path|path_hooks|path_importer_cache).*",
        "dotenv.load_dotenv (py)?rootutils.(setup_root|set_root) mne(.utils)?.set_config",
    ),
    # Each call gets a stream of its own from these.
    "global generators": one_of(
        "random.(seed|setstate) (numpy.random|pylab).(seed|set_state|set_bit_generator)",
        "torch(.random|.cuda|.mps|.xpu)?.(seed|manual_seed|set_rng_state)(_all)?",
    ),
}

#: These change no value. Most would do harm if every worker repeated them.
WITHOUT_EFFECT = {
    # In any library, these names concern only what it prints while it works.
    "verbosity": one_of(
        f"{_ANY}(set|use)_log(ging)?_?level {_ANY}setLogLevel {_ANY}(log_?level|verbosity|verbose)",
        f"{_ANY}set_(verbose|verbosity(_debug|_info|_warning|_error)?|log_file)",
        f"{_ANY}(en|dis)able_progress_bars? rdkit.(RDLogger|rdBase).(En|Dis)ableLog",
        f"{_ANY}(en|dis)able_default_handler duckdb.(en|dis)able_profiling torch.set_warn_always",
        f"{_ANY}(logger|get_logger).(setLevel|(add|remove)(Handler|Filter)|propagate|handlers.*)",
        r"tqdm(.\w+)*.(set_lock|monitor_interval|_instances.*)",
    ),
    # Lines go to the call's log, and not to the program's handlers.
    "logs": one_of(
        "logging.(getLogger|root|config).* loguru.logger.* structlog.configure coloredlogs.install",
        "logging.(basicConfig|disable|captureWarnings|addLevelName|setLoggerClass)",
        "logging.(setLogRecordFactory|Formatter.converter|raiseExceptions)",
        "warnings.(showwarning|formatwarning) rich.(traceback|pretty).install",
        "icecream.(install|ic.*)",
    ),
    # A worker has its own share of CPUs and GPUs.
    "resources": one_of(
        f"{_ANY}(set_num_threads|setNumThreads|set_num_interop_threads|set_nthreads)",
        "torch.(cuda|xpu).(init|set_device|set_stream|set_per_process_memory_fraction)",
        r"torch.(cuda|xpu).reset_(peak|accumulated|max)_memory_(stats|allocated|cached)",
        "tensorflow.config(.experimental)?.(set_visible_devices|set_memory_growth|threading.*)",
        "resource.setrlimit os.setpriority tempfile.tempdir mne(.utils)?.set_cache_dir",
    ),
    # These choose or start other workers, which a call must not do again.
    "workers": one_of(
        "(torch.)?multiprocessing.set_(start_method|sharing_strategy|executable|forkserver_preload)",
        "joblib(.parallel)?.(parallel_config|register_parallel_backend) ray.init",
        "cloudpickle.(un)?register_pickle_by_value",
    ),
    # These concern the program's own process: its end, its terminal, its event loop, its debugging.
    "process": one_of(
        "atexit.(un)?register os.(register_at_fork|setsid|setpgrp|setpgid|set_blocking)",
        "signal.(setitimer|set_wakeup_fd) faulthandler.(enable|disable|register|unregister)",
        "gc.(enable|disable|set_threshold|set_debug) tracemalloc.reset_peak i?pdb.set_trace",
        "sys.(stdin|stdout|stderr).* (sys|threading).(settrace|setprofile|excepthook)",
        "sys.(displayhook|breakpointhook|tracebacklimit|dont_write_bytecode|setswitchinterval)",
        "asyncio.(set_event_loop(_policy)?|get_(event|running)_loop.*) nest_asyncio.apply",
        "os.set(e|re|res)?[ug]id readline.(set_completer|set_history_length|add_history)",
        "tty.(setraw|setcbreak) cgitb.enable unittest.addModuleCleanup linecache.cache.*",
    ),
    # These start or fill the record of one experiment on a server.
    "tracking": one_of(
        "wandb.(init|login|setup|define_metric|config.*|run.*|summary.*) comet_ml.(init|login)",
        "mlflow.set_(experiment|experiment_tags?|tags?|tracking_uri|registry_uri)",
        r"mlflow(.\w+)?.autolog neptune.init(_run)? sentry_sdk.(init|set_tag|set_user|set_context)",
    ),
    # These choose where the program shows things. A worker has no screen or notebook.
    "display": one_of(
        f"{_PYPLOT}.(use|switch_backend|interactive|ion|ioff|(un)?install_repl_displayhook)",
        "mne.viz.(set|use)_(3d|browser)_backend plotly.(io.renderers.*|offline.init_notebook_mode)",
        "bokeh.(io|plotting).(output_notebook|output_file|reset_output) altair.renderers.*",
        "streamlit.(set_page_config|session_state.*) sympy.init_session",
        "IPython.(get_ipython|core.interactiveshell.InteractiveShell).*",
        "(IPython.display|matplotlib_inline.backend_inline).set_matplotlib_formats",
    ),
    # These change or show a figure that the program is drawing.
    "own figure": one_of(
        f"{_PYPLOT}.(setp|clf|xscale|yscale|get_current_fig_manager.*) matplotlib.artist.setp",
        "mne.viz.(set_3d_view|set_3d_title|add_background_image) IPython.display.update_display",
    ),
    # These only sound like setters: they change their argument, or nothing.
    "others": one_of(
        "functools.update_wrapper operator.setitem builtins.setattr contextlib.nullcontext",
        "os.(set_inheritable|setxattr) numpy.set(diff|xor)1d IPython.embed",
    ),
}

#: Workers repeat these, but they decide only how a value is written as a text.
PRINT_SETTERS = {
    "torch": one_of("torch.set_printoptions"),
    "polars": one_of(
        r"polars.Config.set_(tbl_\w+|fmt_\w+|float_precision|ascii_tables|trim_decimal_zeros)",
        "polars.Config.set_(thousands|decimal)_separator",
    ),
    "sympy": one_of("sympy.init_printing"),
}

#: Workers repeat these, but they decide only what a figure of Matplotlib looks like.
STYLE_SETTERS = {
    "fonts": one_of("matplotlib.font_manager.fontManager.*"),
    "themes": one_of(
        "seaborn.set_color_codes plotnine.(theme_set|theme_update|options.*)",
        "scanpy(.settings)?.set_figure_params pandas.plotting.register_matplotlib_converters",
    ),
}

#: A function of this name that seeds a generator would give all processes the same numbers.
SEEDERS = {
    "usual names": one_of(
        "seed set_seed manual_seed set_(random|rng|global)_seed seed_(everything|all)",
        "setSeed SetSeed setRNGSeed",
    ),
}

#: Writing to a library's variable of such a name sets nothing up.
BOOKKEEPING = {
    # It holds what would otherwise be computed again.
    "caches": one_of(r"(?i:(\w*_)?(cache|memo)_*)"),
    # They concern threads and messages.
    "locks and logs": one_of(r"(?i:_*(lock|logger)) (?i:(\w*_)?warned)"),
}
