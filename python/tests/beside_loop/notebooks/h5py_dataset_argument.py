"""All calls read from one open dataset, whose file is later corrected."""

import h5py
import numpy as np

# %% first kernel
with h5py.File("recording.h5", "w") as file:
    file.create_dataset("voltage", data=np.arange(12.0).reshape(3, 4), compression="gzip")
# %%
file = h5py.File("recording.h5", "r")


def work(channel, voltage):
    return voltage[channel].mean(), voltage.name


inputs = [0, 2]
arguments = {"voltage": file["voltage"]}
# %% use
work(1, **arguments)
# %% change
file.close()
with h5py.File("recording.h5", "r+") as file:
    file["voltage"][2, 0] = 100
arguments = {"voltage": h5py.File("recording.h5", "r")["voltage"]}
