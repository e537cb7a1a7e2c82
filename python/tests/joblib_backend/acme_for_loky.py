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
    "large arrays are no np.memmap in a temporary folder": """
        auto_memmap_on_arrays_from_generator memmapping_leaks
    """,
}
EXCLUDED = {f"test_{name}" for names in NOT_APPLICABLE.values() for name in names.split()}


def pytest_collection_modifyitems(items):
    joblib.parallel.DEFAULT_BACKEND = "acme"
    chosen = []
    for item in items:
        parameters = getattr(getattr(item, "callspec", None), "params", {})
        if item.originalname in EXCLUDED or parameters.get("backend") not in ("loky", None):
            continue
        if parameters.get("backend"):
            parameters["backend"] = "acme"
        chosen.append(item)
    items[:] = chosen
    # Some tests run scripts, which must register the backend too.
    scope = vars(items[0].module)
    for name in [one for one in scope if "_SCRIPT_TEMPLATE_" in one]:
        scope[name] = "import acme_js.joblib\n" + scope[name]
