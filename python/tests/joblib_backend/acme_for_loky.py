"""A pytest plugin that runs joblib's own tests of its default backend, loky, with acme instead."""

import os

import joblib

import acme_js.joblib  # noqa: F401

# Some of the tests allow less time than a job needs to start. A SLURM that does not answer is not
# used.
os.environ["SLURM_CONF"] = os.devnull

#: Why tests do not apply, and their names without `test_`.
NOT_APPLICABLE = {
    "it expects the error with which loky replaces its pool": """
        multiple_generator_call_separated_gc
    """,
    "the backend decides how far it reads ahead, and has no batches to size": """
        dispatch_multiprocessing backend_batch_statistics_reset
    """,
    "they examine loky's pool or its variables": "error_capture parallel_thread_limit",
    "a call may start a pool of multiprocessing, so nothing warns of that": """
        nested_parallel_warnings[loky-multiprocessing-True]
    """,
    "they ask for loky by its name or class": """
        backend_hinting_and_constraints initializer_not_reused initializer_reused loky_reuse_workers
        nested_loop_with_exception_with_loky parallel_with_interactively_defined_functions_loky
        parallel_with_interactively_defined_bound_method_loky threadpool_limitation_in_child_context
        threadpool_limitation_in_child_loky threadpool_limitation_in_child_override
    """,
    "it sets a variable of an installed module, its own, and those are not sent": """
        globals_update_at_each_parallel_call
    """,
    "large arrays are no np.memmap in a temporary folder": """
        auto_memmap_on_arrays_from_generator memmapping_leaks
    """,
}
EXCLUDED = {f"test_{name}" for names in NOT_APPLICABLE.values() for name in names.split()}


def pytest_collection_modifyitems(items):
    joblib.parallel.DEFAULT_BACKEND = "acme"
    items[:] = filter(choose, items)
    scope = vars(items[0].module)
    # Some tests run scripts, which must register the backend too.
    for name in [one for one in scope if "_SCRIPT_TEMPLATE_" in one]:
        scope[name] = "import acme_js.joblib\n" + scope[name]
    # Their limit of a few seconds is meant for a freeze, and is too short on a busy machine.
    check = scope["check_subprocess_call"]
    scope["check_subprocess_call"] = lambda *args, **more: check(*args, **{**more, "timeout": 60})


def choose(item):
    """Puts acme in place of loky, and returns False for the tests of other backends."""
    parameters = getattr(getattr(item, "callspec", None), "params", {})
    name = "parent_backend" if "parent_backend" in parameters else "backend"
    # Registering the backend has added these cases, whose calls would have to import it.
    is_added = parameters.get("child_backend") == "acme"
    is_excluded = not EXCLUDED.isdisjoint({item.name, item.originalname})
    if is_excluded or is_added or parameters.get(name) not in ("loky", None):
        return False
    if parameters.get(name):
        parameters[name] = "acme"
    return True
