import numpy as np
from acme import ParallelMap


def pair(value):
    return np.full(2, value)


cases = [
    {"write_worker_results": "no"},
    {"single_file": "yes"},
    {"write_pickle": 1},
    {"dryrun": "no"},
    {"setup_interactive": "no"},
    {"verbose": "loud"},
    {"single_file": True, "write_pickle": True},
    {"result_shape": 2},
    {"result_shape": (2, 2)},
    {"result_shape": (None, None)},
    {"result_shape": (None, -2)},
    {"result_shape": (None, 2.5)},
    {"result_shape": (None, np.inf, np.inf)},
    {"result_shape": (None, np.inf), "write_worker_results": False},
    {"result_shape": (None, 2), "result_dtype": "decimal"},
    {"output_dir": 3},
    {"logfile": 3},
    {"logfile": "."},
    {"stop_client": "never"},
    {"setup_timeout": -1},
]
returned = {}
for options in cases:
    try:
        with ParallelMap(pair, [1, 2], **options) as pmap:
            pmap.compute()
    except (TypeError, ValueError, OSError, RuntimeError):
        returned[str(options)] = "refused"
assert len(returned) == len(cases), returned
