"""Sliding windows of 150 MB over a signal of 160 kB are stored at the signal's size."""

from pathlib import Path

import numpy as np

signal = np.sin(np.arange(20_000) / 50)
windows = np.lib.stride_tricks.sliding_window_view(signal, 1000)


def work(start):
    return windows[start].max(), windows.shape


inputs = [0, 9000]
# %% check
stored = sum(file.stat().st_size for file in Path("out").rglob("*"))
assert stored < 10_000_000, f"the run folder has {stored} bytes"
# %% use
work(5)
# %% change
signal[9500] = 2
