"""Calls read a memory-mapped file that the kernel has open for writing."""

import numpy as np

# %% first kernel
np.arange(6.0).tofile("traces.bin")
# %%
traces = np.memmap("traces.bin", dtype="f8", mode="r+", shape=(2, 3))


def work(row, traces):
    return float(np.abs(traces[row]).sum())


inputs = [0, 1]
arguments = {"traces": traces}
# %% use
print(traces.mean())
# %% change
traces[1, 1] = 40
