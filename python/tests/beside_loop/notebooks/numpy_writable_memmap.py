"""The map warns that writes to a memory-mapped file do not reach it."""

import numpy as np

# %% first kernel
np.arange(6.0).tofile("traces.bin")
# %%
traces = np.memmap("traces.bin", dtype="f8", mode="r+", shape=(2, 3))


def work(row, traces):
    traces[row] = np.abs(traces[row])
    return float(traces[row].sum())


inputs = [0, 1]
arguments = {"traces": traces}
expected_warning = "traces|memmap"
# %% use
print(traces.mean())
# %% change
traces[1, 1] = 40
