"""Calls send functions and instances of the notebook to process pools."""

import multiprocessing
from concurrent.futures import ProcessPoolExecutor
from typing import NamedTuple

GAIN = 2


class Peak(NamedTuple):
    height: int


def detect(x):
    return Peak(x * GAIN)


def work(n):
    # Functions of a notebook reach only forked processes, also in a loop.
    context = multiprocessing.get_context("fork")
    with context.Pool(1) as pool:
        peaks = pool.map(detect, range(n))
    with ProcessPoolExecutor(1, mp_context=context) as executor:
        return [*peaks, executor.submit(detect, n).result()]


inputs = [1, 2]
# %% use
detect(1)
# %% change
GAIN = 3
