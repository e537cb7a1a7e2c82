import numpy as np
from acme import ParallelMap


def add(first, second, third=0):
    return first + second + third


cases = {
    "no function": (("add", [1, 2], 1), {}),
    "too few": ((add, [1, 2]), {}),
    "too many": ((add, [1, 2], 1, 2, 3), {}),
    "unknown keyword": ((add, [1, 2], 1), {"fourth": 1, "fifth": 2}),
    "no list": ((add, 1, 2), {}),
    "only a matrix": ((add, np.eye(2), 2), {}),
    "unequal lists": ((add, [1, 2], [1, 2, 3]), {}),
    "unequal keyword": ((add, [1, 2], 1), {"third": [1]}),
    "no list of that length": ((add, [1, 2], 1), {"n_inputs": 3}),
    "no calls": ((add, 1, 1), {"n_inputs": 0}),
    "half a call": ((add, 1, 1), {"n_inputs": 2.5}),
    "a word": ((add, [1, 2], 1), {"n_inputs": "all"}),
}
returned = {}
for name, (args, keywords) in cases.items():
    try:
        ParallelMap(*args, **keywords)
    except (TypeError, ValueError):
        returned[name] = "refused"
assert len(returned) == len(cases), returned
